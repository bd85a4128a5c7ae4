//! The certificate for phones. It is made once and kept, because a browser remembers its user's consent for one certificate.

use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;

use decury_files::private_file;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair};
use rustls::ServerConfig;

use super::certificate::Certificate;

/// The file with the certificate and its key, among the visitors. No visitor's name has a `%`.
const FILE: &str = "%certificate.pem";

/// Deletes the certificate in a directory. Returns whether there was one.
pub(super) fn delete(directory: &Path) -> io::Result<bool> {
    match std::fs::remove_file(directory.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        result => result.map(|()| true),
    }
}

/// Returns the certificate in a directory, and makes one if there is none or it is damaged.
pub(super) fn open(directory: &Path) -> io::Result<Arc<ServerConfig>> {
    let path = directory.join(FILE);
    match Certificate::read(&path, &path) {
        Ok(certificate) => return Ok(certificate.config()),
        Err(why) => log::info!("making a self-signed certificate: {why}"),
    }
    let text = generate().map_err(io::Error::other)?;
    private_file::create_dir_all(directory)?;
    private_file::replace(&path, |file, _| file.write_all(text.as_bytes()))?;
    Ok(Certificate::read(&path, &path).map_err(io::Error::other)?.config())
}

/// No browser trusts the certificate anyway, so it names no address, which may change, and never expires.
fn generate() -> Result<String, rcgen::Error> {
    let key = KeyPair::generate()?;
    let mut parameters = CertificateParams::new(["decury.invalid".to_owned()])?;
    parameters.distinguished_name.push(DnType::CommonName, "Decury");
    parameters.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
    Ok(parameters.self_signed(&key)?.pem() + &key.serialize_pem())
}
