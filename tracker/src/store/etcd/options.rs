//! The settings for a cluster, and the certificates that they name.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use decury_files::small_text::{self, TextError};
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use super::error::EtcdError;

/// Largest file with certificates, in bytes. A system's bundle has about 200 KiB.
const PEM_MAX: u64 = 4 << 20;

/// The cluster and how to reach it.
#[derive(Clone, Default)]
pub struct EtcdOptions {
    /// The members' addresses, such as `http://10.0.0.1:2379`.
    pub endpoints: Vec<String>,
    /// The name and the password, separated by a colon, if the cluster asks for them.
    pub user: Option<String>,
    /// A file with the certificates of the authorities to trust in place of the system's.
    pub ca: Option<PathBuf>,
    /// Files with the client's certificate and key.
    pub certificate: Option<(PathBuf, PathBuf)>,
}

impl std::fmt::Debug for EtcdOptions {
    /// Leaves out the password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EtcdOptions").field("endpoints", &self.endpoints).finish_non_exhaustive()
    }
}

impl EtcdOptions {
    /// Reads and checks the certificates. `ureq` would only look at them when it connects, and panic over a bad one.
    #[expect(
        deprecated,
        reason = "ring is a part of this program anyway, and aws-lc-rs would be a second such library"
    )]
    pub(super) fn tls(&self) -> Result<TlsConfig, EtcdError> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let is_plain = |url: &&String| !url.starts_with("https://");
        let roots = match &self.ca {
            Some(path) => authorities(path)?,
            None if self.endpoints.iter().all(|url| is_plain(&url)) => Vec::new(),
            None => system_authorities()?,
        };
        let own = self.certificate.as_ref().map(|(chain, key)| client_certificate(chain, key, &provider));
        let own = own.transpose()?;
        if let Some(url) = self.endpoints.iter().find(is_plain)
            && (self.ca.is_some() || own.is_some())
        {
            log::warn!("traffic with {url} is not encrypted: certificates apply only to https:// URLs");
        }
        let tls = TlsConfig::builder().unversioned_rustls_crypto_provider(provider);
        Ok(tls.root_certs(RootCerts::new_with_certs(&for_ureq(&roots))).client_cert(own).build())
    }
}

fn system_authorities() -> Result<Vec<CertificateDer<'static>>, EtcdError> {
    let found = rustls_native_certs::load_native_certs();
    found.errors.iter().for_each(|error| log::info!("skipping certificates of the system: {error}"));
    if found.certs.is_empty() { Err(EtcdError::NoAuthorities) } else { Ok(found.certs) }
}

fn authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, EtcdError> {
    let found = certificates(path)?;
    let (valid, _) = RootCertStore::empty().add_parsable_certificates(found.iter().cloned());
    if valid == 0 { Err(unusable(path, "its certificates are damaged")) } else { Ok(found) }
}

fn client_certificate(
    chain_path: &Path,
    key_path: &Path,
    provider: &CryptoProvider,
) -> Result<ClientCert, EtcdError> {
    let (chain, pem) = (certificates(chain_path)?, read(key_path)?);
    if pem.contains("BEGIN ENCRYPTED") || pem.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(unusable(key_path, "the key has a pass phrase; remove it with `openssl pkey`"));
    }
    let (Ok(key), Ok(secret)) =
        (PrivateKeyDer::from_pem_slice(pem.as_bytes()), PrivateKey::from_pem(pem.as_bytes()))
    else {
        return Err(unusable(key_path, "it has no private key in PEM form"));
    };
    match CertifiedKey::from_der(chain.clone(), key, provider) {
        Ok(_) => Ok(ClientCert::new_with_certs(&for_ureq(&chain), secret)),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err(unusable(key_path, format!("it is not the key of {}", chain_path.display())))
        }
        Err(rustls::Error::InvalidCertificate(why)) => {
            Err(unusable(chain_path, format!("it has no valid certificate of X.509 version 3: {why}")))
        }
        Err(why) => Err(unusable(key_path, why)),
    }
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, EtcdError> {
    let pem = read(path)?;
    match CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(found) if found.is_empty() => Err(unusable(path, "it has no certificate in PEM form")),
        Ok(found) => Ok(found),
        Err(_) => Err(unusable(path, "a certificate in it is cut off or damaged")),
    }
}

fn for_ureq(certificates: &[CertificateDer<'_>]) -> Vec<Certificate<'static>> {
    certificates.iter().map(|der| Certificate::from_der(der).to_owned()).collect()
}

fn read(path: &Path) -> Result<String, EtcdError> {
    let bytes = small_text::read_bytes(path, PEM_MAX).map_err(|error| unusable(path, error))?;
    match small_text::decode(&bytes) {
        Ok(text) => Ok(text),
        // PEM ignores the text around its sections, which may have any encoding.
        Err(TextError::Encoding(_)) if String::from_utf8_lossy(&bytes).contains("-----BEGIN ") => {
            Ok(String::from_utf8_lossy(&bytes).into_owned())
        }
        // A file in DER form has zero bytes too, and begins with this byte.
        Err(error @ TextError::ZeroByte(_)) if bytes.first() != Some(&0x30) => Err(unusable(path, error)),
        Err(_) => Err(unusable(path, "it is not text in PEM form; convert it with `openssl`")),
    }
}

fn unusable(path: &Path, why: impl ToString) -> EtcdError {
    EtcdError::File(path.to_owned(), why.to_string())
}
