//! The certificate of `--web-cert`: reads it, follows its renewals, and says why browsers would refuse it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use decury_files::{pipe, small_text};
use jiff::Timestamp;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, RootCertStore, ServerConfig};
use thiserror::Error;

/// The largest file with certificates or a key, in bytes.
pub const FILE_MAX: u64 = 256 * 1024;

/// The reason why the page cannot be served over HTTPS.
#[derive(Debug, Error)]
pub enum BadCertificate {
    #[error("cannot read {}: {}", .0.display(), .1)]
    Unreadable(PathBuf, small_text::TextError),
    #[error("{} is binary, such as DER or PKCS #12; convert it to PEM format", .0.display())]
    Binary(PathBuf),
    #[error("{} has no certificate in PEM format", .0.display())]
    NoCertificate(PathBuf),
    #[error("{} has no private key in PEM format", .0.display())]
    NoKey(PathBuf),
    #[error("{} is damaged or incomplete", .0.display())]
    Damaged(PathBuf),
    #[error("the key in {} has a pass phrase; `openssl pkey` writes a copy without one", .0.display())]
    Encrypted(PathBuf),
    #[error(
        "the certificate in {} is not X.509 version 3, or has an unsupported extension; create one with a subjectAltName",
        .0.display()
    )]
    UnsupportedCertificate(PathBuf),
    #[error(
        "the key in {} is damaged or unsupported; use ECDSA with P-256 or P-384, or RSA with 2048 to 4096 bits",
        .0.display()
    )]
    UnsupportedKey(PathBuf),
    #[error("the key in {} does not belong to the first certificate in {}", .key.display(), .chain.display())]
    Mismatch { chain: PathBuf, key: PathBuf },
}

/// A chain of certificates with its key, and the files that they come from.
#[derive(Clone, Debug)]
pub struct Certificate {
    chain_path: PathBuf,
    key_path: PathBuf,
    /// Whether both are regular files. A pipe can be read only once.
    is_renewable: bool,
    chain: Vec<CertificateDer<'static>>,
    config: Arc<ServerConfig>,
    /// The number of checks in a row at which the files were unusable.
    failures: u32,
    /// What the user was last told about the period of validity.
    warning: Option<String>,
}

impl Certificate {
    /// Reads two files in PEM format.
    pub fn read(chain_path: &Path, key_path: &Path) -> Result<Certificate, BadCertificate> {
        let chain = read_chain(chain_path)?;
        let config = configure(chain.clone(), read_key(key_path)?).map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                BadCertificate::Mismatch { chain: chain_path.into(), key: key_path.into() }
            }
            rustls::Error::InvalidCertificate(CertificateError::BadEncoding) => {
                BadCertificate::Damaged(chain_path.into())
            }
            rustls::Error::InvalidCertificate(_) => BadCertificate::UnsupportedCertificate(chain_path.into()),
            _ => BadCertificate::UnsupportedKey(key_path.into()),
        })?;
        Ok(Certificate {
            chain_path: chain_path.into(),
            key_path: key_path.into(),
            is_renewable: !pipe::is_pipe(chain_path) && !pipe::is_pipe(key_path),
            chain,
            config: Arc::new(config),
            failures: 0,
            warning: None,
        })
    }

    pub(super) fn config(&self) -> Arc<ServerConfig> {
        self.config.clone()
    }

    /// Takes over a renewed certificate, and checks the dates. Returns the news for the user.
    pub(super) fn check(&mut self, unix_us: u64) -> Vec<String> {
        let mut news = Vec::new();
        match self.renewal() {
            Ok(None) => self.failures = 0,
            Ok(Some(renewed)) => {
                *self = renewed;
                news.push(format!("the page now uses the new certificate in {}", self.chain_path.display()));
            }
            Err(error) => {
                self.failures = self.failures.saturating_add(1);
                // A renewal writes one file after the other, so one failure means nothing.
                if self.failures == 2 {
                    news.push(format!("{error}; the page keeps its previous certificate"));
                }
            }
        }
        let warning = self.check_dates(UnixTime::since_unix_epoch(Duration::from_micros(unix_us)));
        if warning != self.warning {
            news.extend(warning.clone());
            self.warning = warning;
        }
        news
    }

    fn renewal(&self) -> Result<Option<Certificate>, BadCertificate> {
        if !self.is_renewable || read_chain(&self.chain_path)? == self.chain {
            return Ok(None);
        }
        Certificate::read(&self.chain_path, &self.key_path).map(Some)
    }

    fn check_dates(&self, now: UnixTime) -> Option<String> {
        let own = ParsedCertificate::try_from(self.chain.first()?).ok()?;
        // rustls checks the dates before it looks for an issuer, so this needs no roots.
        let verdict = verify_server_cert_signed_by_trust_anchor(&own, &RootCertStore::empty(), &[], now, &[]);
        let Err(rustls::Error::InvalidCertificate(error)) = verdict else { return None };
        let fault = match error {
            CertificateError::ExpiredContext { not_after, .. } => format!("expired on {}", date(not_after)?),
            CertificateError::Expired => "has expired".to_owned(),
            CertificateError::NotValidYetContext { not_before, .. } => {
                format!("is not valid before {}", date(not_before)?)
            }
            _ => return None,
        };
        let path = self.chain_path.display();
        Some(format!(
            "the certificate in {path} {fault}, so browsers refuse the page; renew it, or correct this computer's clock"
        ))
    }
}

fn date(time: UnixTime) -> Option<String> {
    let time = Timestamp::from_second(time.as_secs().cast_signed()).ok()?;
    Some(time.strftime("%Y-%m-%d at %H:%M UTC").to_string())
}

#[expect(deprecated, reason = "ring is a part of this program anyway")]
fn configure(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ServerConfig, rustls::Error> {
    let builder = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    builder.with_safe_default_protocol_versions()?.with_no_client_auth().with_single_cert(chain, key)
}

/// Returns a file's text without indentation, which PEM does not allow.
fn read_text(path: &Path) -> Result<String, BadCertificate> {
    /// The first byte of anything in DER.
    const SEQUENCE: u8 = 0x30;
    let bytes = small_text::read_bytes(path, FILE_MAX)
        .map_err(|error| BadCertificate::Unreadable(path.into(), error))?;
    match small_text::decode(&bytes) {
        Ok(text) => Ok(Vec::from_iter(text.lines().map(small_text::trim)).join("\n")),
        Err(_) if bytes.first() == Some(&SEQUENCE) => Err(BadCertificate::Binary(path.into())),
        Err(error) => Err(BadCertificate::Unreadable(path.into(), error)),
    }
}

fn read_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, BadCertificate> {
    match CertificateDer::pem_slice_iter(read_text(path)?.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(chain) if chain.is_empty() => Err(BadCertificate::NoCertificate(path.into())),
        Ok(chain) => Ok(chain),
        Err(_) => Err(BadCertificate::Damaged(path.into())),
    }
}

fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, BadCertificate> {
    let text = read_text(path)?;
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
        _ if text.contains("ENCRYPTED") => BadCertificate::Encrypted(path.into()),
        pem::Error::NoItemsFound => BadCertificate::NoKey(path.into()),
        _ => BadCertificate::Damaged(path.into()),
    })
}
