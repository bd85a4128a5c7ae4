//! TLS to the NATS server, with one thread that writes and one that reads.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use super::Outcome;
use crate::hosts::HUB;

/// One direction of a connection. It holds the shared state only while it computes.
pub(super) struct Half {
    tls: Arc<Mutex<ClientConnection>>,
    socket: TcpStream,
    records: Vec<u8>,
}

/// Writes the server's certificate and key into a directory, and returns their paths.
pub(crate) fn make_certificate(directory: &Path) -> Result<[PathBuf; 2], String> {
    let [certificate, key] = ["certificate.pem", "key.pem"].map(|name| directory.join(name));
    let mut openssl = Command::new("openssl");
    openssl.args("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench".split(' '));
    openssl.args(["-addext", "basicConstraints=CA:FALSE", "-addext", &format!("subjectAltName=IP:{HUB}")]);
    let ended = openssl.arg("-out").arg(&certificate).arg("-keyout").arg(&key).output();
    match ended.map_err(|why| format!("openssl cannot be started: {why}"))? {
        ended if ended.status.success() => Ok([certificate, key]),
        ended => Err(String::from_utf8_lossy(&ended.stderr).into_owned()),
    }
}

/// Shakes hands with the server that has this certificate. Returns the halves for reading and for writing.
#[expect(deprecated, reason = "ring is a part of this program anyway")]
pub(super) fn connect(mut socket: TcpStream, certificate: &Path) -> Outcome<(Half, Half)> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate)?)?;
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let mut tls = ClientConnection::new(Arc::new(config), HUB.try_into()?)?;
    while tls.is_handshaking() || tls.wants_write() {
        tls.complete_io(&mut socket)?;
    }
    let tls = Arc::new(Mutex::new(tls));
    let reader = Half { tls: tls.clone(), socket: socket.try_clone()?, records: vec![0; 64 << 10] };
    Ok((reader, Half { tls, socket, records: Vec::new() }))
}

fn lock(tls: &Mutex<ClientConnection>) -> MutexGuard<'_, ClientConnection> {
    tls.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Read for Half {
    /// Needs room for all that one read of the socket can bring.
    fn read(&mut self, plain: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled == 0 {
            let len = self.socket.read(&mut self.records)?;
            if len == 0 {
                break;
            }
            let (mut records, mut tls) = (&self.records[..len], lock(&self.tls));
            while !records.is_empty() {
                tls.read_tls(&mut records)?;
                let ready = tls.process_new_packets().map_err(io::Error::other)?.plaintext_bytes_to_read();
                tls.reader()
                    .read_exact(plain.get_mut(filled..filled + ready).ok_or(io::ErrorKind::OutOfMemory)?)?;
                filled += ready;
            }
        }
        Ok(filled)
    }
}

impl Write for Half {
    fn write(&mut self, plain: &[u8]) -> io::Result<usize> {
        let mut tls = lock(&self.tls);
        let taken = tls.writer().write(plain)?;
        self.records.clear();
        while tls.wants_write() {
            tls.write_tls(&mut self.records)?;
        }
        drop(tls);
        self.socket.write_all(&self.records)?;
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
