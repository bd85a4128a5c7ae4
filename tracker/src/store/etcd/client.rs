//! Requests to an etcd cluster over HTTP, each to one of its members.

use std::io::{BufRead as _, BufReader, Read as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use ureq::http::StatusCode;
use ureq::{Agent, Body, BodyReader};

use super::error::EtcdError;
use super::messages::{LogIn, Streamed, Token, Watch, WatchAnswer};
use super::options::EtcdOptions;

/// Time for an answer, after which the next member is asked. An election takes about as long.
const ANSWER_WITHIN: Duration = Duration::from_millis(1_000);
/// Time for the check of a password, which is slow on purpose.
const LOG_IN_WITHIN: Duration = Duration::from_secs(3);
/// Time after which a silent stream is opened again, in case its member's machine is gone.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(3);
/// Largest answer, or line of a stream, in bytes.
const ANSWER_MAX: u64 = 16 << 20;
/// Bytes of a refusal that are read.
const REFUSAL_MAX: u64 = 16 << 10;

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
    login: EtcdLogin,
}

/// The state of the login at the current member.
#[derive(Clone, Debug)]
enum EtcdLogin {
    Due,
    /// There is no user, or the cluster has not enabled authentication yet.
    Needless,
    Done(String),
}

/// The open stream of a watch.
pub(super) struct WatchStream {
    member: String,
    lines: BufReader<BodyReader<'static>>,
}

impl EtcdClient {
    /// Creates a client that has no connection yet. It begins with the first member.
    pub(super) fn new(options: EtcdOptions) -> Result<EtcdClient, EtcdError> {
        let agent = Agent::config_builder()
            .http_status_as_error(false)
            .proxy(None)
            .max_redirects(0)
            .timeout_resolve(Some(SILENCE_MAX))
            .timeout_connect(Some(ANSWER_WITHIN))
            .tls_config(options.tls()?)
            .build()
            .into();
        Ok(EtcdClient { agent, options, current: 0, next: Arc::default(), login: EtcdLogin::Due })
    }

    /// The number of members that it knows.
    pub(super) fn members(&self) -> usize {
        self.options.endpoints.len()
    }

    /// Turns to the next member.
    pub(super) fn next_member(&mut self) {
        let next = (self.current + 1) % self.members().max(1);
        // A clone may have left this member already.
        _ = self.next.compare_exchange(self.current, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// Whether this client or a clone has turned away from the member of the last request.
    pub(super) fn has_left_member(&self) -> bool {
        self.next.load(Ordering::Relaxed) != self.current
    }

    /// Sends a request and returns the answer. After a failure, the next request goes to the next member.
    pub(super) fn ask<A: DeserializeOwned>(
        &mut self,
        path: &str,
        question: &impl Serialize,
    ) -> Result<A, EtcdError> {
        self.ask_within(ANSWER_WITHIN, path, question)
    }

    /// Like [`EtcdClient::ask`], for a request that takes the member longer.
    pub(super) fn ask_within<A: DeserializeOwned>(
        &mut self,
        within: Duration,
        path: &str,
        question: &impl Serialize,
    ) -> Result<A, EtcdError> {
        let answer = self.logged_in(|client| client.call(within, path, question));
        // The quota is that of all members.
        if !matches!(answer, Ok(_) | Err(EtcdError::Full(_))) {
            self.next_member();
        }
        answer
    }

    /// Begins a watch. Also returns its first answer, with which the member has accepted it.
    pub(super) fn watch(&mut self, watch: &Watch) -> Result<(WatchStream, WatchAnswer), EtcdError> {
        self.logged_in(|client| {
            // Even a stream begins at once. A member that hangs still accepts connections, but sends nothing.
            let body = client.send("/v3/watch", watch, ANSWER_WITHIN, None)?;
            let mut stream =
                WatchStream { member: client.member().to_owned(), lines: BufReader::new(body.into_reader()) };
            let first = stream.next_answer()?;
            Ok((stream, first))
        })
    }

    /// Makes a request with a token. If the member no longer accepts that, logs in and repeats the request at once.
    fn logged_in<T>(
        &mut self,
        request: impl Fn(&EtcdClient) -> Result<T, EtcdError>,
    ) -> Result<T, EtcdError> {
        if self.has_left_member() {
            // A token may be known to one member only.
            (self.current, self.login) = (self.next.load(Ordering::Relaxed), EtcdLogin::Due);
        }
        // Each change of the cluster's users or roles outdates a token, and operators make several in a row.
        let mut repeats = 2;
        loop {
            if matches!(self.login, EtcdLogin::Due) {
                self.login = self.log_in()?;
            }
            match request(self) {
                Err(EtcdError::LogIn(member, reason)) if self.options.user.is_some() => {
                    self.login = EtcdLogin::Due;
                    if repeats == 0 {
                        return Err(EtcdError::Refused(member, reason));
                    }
                    log::debug!("logging in again at {member}: {reason}");
                    repeats -= 1;
                }
                result => return result,
            }
        }
    }

    fn log_in(&self) -> Result<EtcdLogin, EtcdError> {
        let Some((name, password)) = self.options.user.as_ref().and_then(|user| user.split_once(':')) else {
            return Ok(EtcdLogin::Needless);
        };
        match self.call(LOG_IN_WITHIN, "/v3/auth/authenticate", &LogIn { name, password }) {
            Ok(Token { token }) => Ok(EtcdLogin::Done(token)),
            Err(EtcdError::Refused(member, reason)) if reason.contains("authentication is not enabled") => {
                log::info!("{member} asks for no password yet");
                Ok(EtcdLogin::Needless)
            }
            Err(error) => Err(error),
        }
    }

    fn call<A: DeserializeOwned>(
        &self,
        within: Duration,
        path: &str,
        question: &impl Serialize,
    ) -> Result<A, EtcdError> {
        let mut body = self.send(path, question, within, Some(within))?;
        let bytes = body.with_config().limit(ANSWER_MAX).read_to_vec();
        decode(self.member(), &bytes.map_err(|error| EtcdError::of_transport(self.member(), &error))?)
    }

    /// Sends a request whose answer must begin, and possibly end, within these times.
    fn send(
        &self,
        path: &str,
        question: &impl Serialize,
        begins_within: Duration,
        ends_within: Option<Duration>,
    ) -> Result<Body, EtcdError> {
        let bytes = serde_json::to_vec(question).unwrap_or_default();
        // A member without a leader refuses, so that the next one is asked.
        let request = self.agent.post(format!("{}{path}", self.member()));
        let mut request = request.header("grpc-metadata-hasleader", "true");
        if let EtcdLogin::Done(token) = &self.login {
            request = request.header("authorization", token);
        }
        let request = request.config().timeout_global(ends_within).timeout_recv_response(Some(begins_within));
        let request = request.timeout_per_read(Some(ends_within.unwrap_or(SILENCE_MAX))).build();
        let response = request.send(&bytes[..]);
        let (parts, body) =
            response.map_err(|error| EtcdError::of_transport(self.member(), &error))?.into_parts();
        if parts.status == StatusCode::OK {
            return Ok(body);
        }
        let mut refusal = Vec::new();
        // If the rest is lost, the status still says something.
        _ = body.into_reader().take(REFUSAL_MAX).read_to_end(&mut refusal);
        Err(EtcdError::of_answer(self.member(), parts.status, &refusal))
    }

    fn member(&self) -> &str {
        self.options.endpoints.get(self.current).map_or("", String::as_str)
    }
}

impl WatchStream {
    /// Waits for the next answer. A watch that is cancelled for another reason than compaction is an error.
    pub(super) fn next_answer(&mut self) -> Result<WatchAnswer, EtcdError> {
        let broken = |why: String| EtcdError::Unreachable(self.member.clone(), why);
        let mut line = Vec::new();
        let read = self.lines.by_ref().take(ANSWER_MAX).read_until(b'\n', &mut line);
        match read.map_err(|error| broken(error.to_string()))? as u64 {
            0 => return Err(broken("the stream has ended".to_owned())),
            ANSWER_MAX => return Err(broken(format!("an answer exceeds {ANSWER_MAX} bytes"))),
            _ => {}
        }
        let Streamed::<WatchAnswer> { result } = decode(&self.member, &line)?;
        if result.canceled && !result.is_compacted() {
            return Err(EtcdError::of_reason(&self.member, &result.cancel_reason));
        }
        Ok(result)
    }
}

fn decode<A: DeserializeOwned>(member: &str, answer: &[u8]) -> Result<A, EtcdError> {
    serde_json::from_slice(answer).map_err(|_| match answer.starts_with(br#"{"error""#) {
        true => EtcdError::of_answer(member, StatusCode::OK, answer),
        // The answer may contain entries, so it stays out of the log.
        false => EtcdError::NoGateway(member.to_owned(), "its answer has another form".to_owned()),
    })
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
