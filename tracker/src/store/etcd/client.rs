//! Requests to an etcd cluster over HTTP, each to one of its members.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};
use ureq::{Agent, Body, http};

use super::messages::{Failure, LogIn, Token};

/// Time for an answer, after which the next member is asked. An election takes about as long.
const ANSWER_WITHIN: Duration = Duration::from_millis(1_000);
/// Time after which a silent stream is opened again, in case its member's machine is gone.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(3);
/// Largest answer, in bytes. etcd's own limit for a page of entries is lower.
const ANSWER_MAX: u64 = 16 << 20;

/// The cluster and how to reach it.
#[derive(Clone, Default)]
pub struct EtcdOptions {
    /// The members' addresses, such as `http://10.0.0.1:2379`.
    pub endpoints: Vec<String>,
    /// The name and the password, separated by a colon, if the cluster asks for them.
    pub user: Option<String>,
    /// A file with the certificates of the authorities to trust.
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

/// The reason why the cluster did not do what it was asked to.
#[derive(Debug, Error)]
pub enum EtcdError {
    /// A file of the options cannot be used.
    #[error("cannot use {0}: {1}")]
    File(PathBuf, String),
    /// No answer came, so it is unknown whether the request has had an effect.
    #[error("{0} does not answer: {1}")]
    Unreachable(String, String),
    /// The member refuses.
    #[error("{0} refuses: {1}")]
    Refused(String, String),
    /// The cluster has reached its quota. It still deletes entries.
    #[error("{0} has reached its quota; docs/cluster.md says how to make room")]
    Full(String),
    /// The member does not accept the name and the password.
    #[error("{0} refuses the name or the password; check --etcd-user")]
    Password(String),
    /// The entry with the trackers' key has no key in it.
    #[error(
        "the entry decury/tracker-key is damaged; delete it, and first start a tracker that has the key in its --data"
    )]
    DamagedKey,
}

/// A client of one cluster.
///
/// Its clones change the member together. Only a write shows that a member lags, and the watch must then leave it too.
#[derive(Clone, Debug)]
pub(super) struct EtcdClient {
    agent: Agent,
    options: EtcdOptions,
    /// The member to ask, as a position among the endpoints.
    current: usize,
    /// The member to ask next. It differs from `current` after a failure here or in a clone.
    next: Arc<AtomicUsize>,
    token: Option<String>,
}

impl EtcdClient {
    /// Creates a client that has no connection yet. It begins with the first member.
    pub(super) fn new(options: EtcdOptions) -> Result<EtcdClient, EtcdError> {
        let agent = Agent::config_builder()
            .http_status_as_error(false)
            .proxy(None)
            .timeout_connect(Some(ANSWER_WITHIN))
            .tls_config(tls(&options)?)
            .build()
            .into();
        Ok(EtcdClient { agent, options, current: 0, next: Arc::default(), token: None })
    }

    /// Turns to the next member.
    pub(super) fn next_member(&mut self) {
        let next = (self.current + 1) % self.options.endpoints.len().max(1);
        // A clone may have left this member already.
        _ = self.next.compare_exchange(self.current, next, Ordering::Relaxed, Ordering::Relaxed);
        // The token may have expired.
        self.token = None;
    }

    /// Sends a request and returns the answer. After a failure, the next request goes to the next member.
    pub(super) fn ask<A: DeserializeOwned>(
        &mut self,
        path: &str,
        question: &impl Serialize,
    ) -> Result<A, EtcdError> {
        let answer = self.post(path, question, Some(ANSWER_WITHIN)).and_then(|body| self.read(body));
        answer.inspect_err(|_| self.next_member())
    }

    /// Sends a request whose answers come one by one, and passes them on.
    ///
    /// Returns when `handle` returns false, the stream ends, or a clone has left the member.
    pub(super) fn stream<A: DeserializeOwned>(
        &mut self,
        path: &str,
        question: &impl Serialize,
        mut handle: impl FnMut(A) -> bool,
    ) -> Result<(), EtcdError> {
        let body = self.post(path, question, None)?;
        for line in BufReader::new(body.into_reader()).lines() {
            let line = line.map_err(|error| self.unreachable(error))?;
            let answer = serde_json::from_str(&line).map_err(|error| self.unreachable(error))?;
            if !handle(answer) || self.next.load(Ordering::Relaxed) != self.current {
                break;
            }
        }
        Ok(())
    }

    fn post(
        &mut self,
        path: &str,
        question: &impl Serialize,
        within: Option<Duration>,
    ) -> Result<Body, EtcdError> {
        let next = self.next.load(Ordering::Relaxed);
        if next != self.current {
            // A token may be known to one member only.
            (self.current, self.token) = (next, None);
        }
        if self.token.is_none()
            && let Some((name, password)) = self.options.user.as_ref().and_then(|user| user.split_once(':'))
        {
            let body = self.send("/v3/auth/authenticate", &LogIn { name, password }, Some(ANSWER_WITHIN))?;
            let Token { token } = self.read(body)?;
            self.token = Some(token);
        }
        self.send(path, question, within)
    }

    fn send(
        &self,
        path: &str,
        question: &impl Serialize,
        within: Option<Duration>,
    ) -> Result<Body, EtcdError> {
        let bytes = serde_json::to_vec(question).unwrap_or_default();
        // A member without a leader refuses, so that the next one is asked.
        let request = self.agent.post(format!("{}{path}", self.endpoint()));
        let mut request = request.header("grpc-metadata-hasleader", "true");
        if let Some(token) = &self.token {
            request = request.header("authorization", token);
        }
        // Even a stream begins at once. A member that hangs still accepts connections, but sends nothing.
        let request = request.config().timeout_global(within).timeout_recv_response(Some(ANSWER_WITHIN));
        let request = request.timeout_per_read(Some(SILENCE_MAX)).build();
        let response = request.send(&bytes[..]).map_err(|error| self.unreachable(error))?;
        let (parts, mut body) = response.into_parts();
        if parts.status == http::StatusCode::OK {
            return Ok(body);
        }
        let bytes = body.read_to_vec().unwrap_or_default();
        let failure: Failure = serde_json::from_slice(&bytes).unwrap_or_default();
        if failure.message.contains("database space exceeded") {
            return Err(EtcdError::Full(self.endpoint().to_owned()));
        }
        if failure.message.contains("authentication failed") {
            return Err(EtcdError::Password(self.endpoint().to_owned()));
        }
        Err(EtcdError::Refused(self.endpoint().to_owned(), format!("{} ({})", failure.message, parts.status)))
    }

    fn read<A: DeserializeOwned>(&self, mut body: Body) -> Result<A, EtcdError> {
        let bytes = body.with_config().limit(ANSWER_MAX).read_to_vec();
        let bytes = bytes.map_err(|error| self.unreachable(error))?;
        serde_json::from_slice(&bytes).map_err(|error| self.unreachable(error))
    }

    fn endpoint(&self) -> &str {
        self.options.endpoints.get(self.current).map_or("", String::as_str)
    }

    fn unreachable(&self, error: impl ToString) -> EtcdError {
        EtcdError::Unreachable(self.endpoint().to_owned(), error.to_string())
    }
}

#[expect(
    deprecated,
    reason = "ring is a part of this program anyway, and aws-lc-rs would be a second such library"
)]
fn tls(options: &EtcdOptions) -> Result<TlsConfig, EtcdError> {
    let mut tls = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()));
    if let Some(path) = &options.ca {
        tls = tls.root_certs(RootCerts::new_with_certs(&certificates(path)?));
    }
    if let Some((certificate, key)) = &options.certificate {
        let secret = PrivateKey::from_pem(&read(key)?);
        let secret = secret.map_err(|error| EtcdError::File(key.clone(), error.to_string()))?;
        tls = tls.client_cert(Some(ClientCert::new_with_certs(&certificates(certificate)?, secret)));
    }
    Ok(tls.build())
}

fn certificates(path: &PathBuf) -> Result<Vec<Certificate<'static>>, EtcdError> {
    let pem = read(path)?;
    let items = ureq::tls::parse_pem(&pem);
    let unusable = |why: String| EtcdError::File(path.clone(), why);
    let mut found = Vec::new();
    for item in items {
        if let ureq::tls::PemItem::Certificate(certificate) =
            item.map_err(|error| unusable(error.to_string()))?
        {
            found.push(certificate);
        }
    }
    if found.is_empty() { Err(unusable("it has no certificate".to_owned())) } else { Ok(found) }
}

fn read(path: &PathBuf) -> Result<Vec<u8>, EtcdError> {
    std::fs::read(path).map_err(|error| EtcdError::File(path.clone(), error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clones_leave_a_member_together_and_only_once() {
        // No connection to port 0 succeeds.
        let endpoints = (1..=3).map(|n| format!("http://127.0.0.{n}:0")).collect();
        let mut writer = EtcdClient::new(EtcdOptions { endpoints, ..EtcdOptions::default() }).unwrap();
        let mut watcher = writer.clone();
        let asked = |client: &mut EtcdClient| match client.ask::<()>("/", &()) {
            Err(EtcdError::Unreachable(member, _)) => member,
            other => panic!("{other:?}"),
        };
        assert_eq!(asked(&mut writer), "http://127.0.0.1:0");
        assert_eq!(asked(&mut writer), "http://127.0.0.2:0");
        watcher.next_member();
        assert_eq!(asked(&mut watcher), "http://127.0.0.3:0");
    }
}
