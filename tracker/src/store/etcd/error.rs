//! The reasons why a request to etcd fails, read from its answers in all their forms.

use std::io;
use std::path::PathBuf;

use serde_json::Value;
use thiserror::Error;
use ureq::http::StatusCode;

/// Characters of a member's reason that are shown.
const REASON_MAX: usize = 300;

/// The reason why the cluster did not do what it was asked to. Where there are two texts, the first is the member.
#[derive(Debug, Error)]
pub enum EtcdError {
    /// A file of the options cannot be used.
    #[error("{0}: {1}")]
    File(PathBuf, String),
    /// No authority is named, and the system has none.
    #[error("this system has no certificates of authorities; name a file with --etcd-ca")]
    NoAuthorities,
    /// The system refuses a thread.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// No answer came, so it is unknown whether the request has had an effect.
    #[error("{0} does not answer: {1}")]
    Unreachable(String, String),
    /// The member runs, but has no leader or cannot reach it. The request may still have an effect.
    #[error("{0} is unavailable: {1}")]
    Unavailable(String, String),
    #[error("{0} refuses: {1}")]
    Refused(String, String),
    /// The address serves something else than etcd's JSON gateway.
    #[error(
        "{0} is not etcd's JSON gateway ({1}); name a URL of etcd's --listen-client-http-urls, or else of --listen-client-urls"
    )]
    NoGateway(String, String),
    /// The member's gateway cannot connect to the member itself.
    #[error(
        "the gateway of {0} cannot reach its own member ({1}); with --client-cert-auth, the member's certificate must allow clientAuth"
    )]
    GatewayCutOff(String, String),
    /// The tracker and the member do not accept each other's certificates.
    #[error("TLS with {0} fails: {1}; check --etcd-ca and --etcd-cert")]
    Tls(String, rustls::Error),
    /// The cluster has reached its quota. It still deletes entries.
    #[error("{0} has reached its quota; docs/operators/cluster.md says how to make room")]
    Full(String),
    /// The member does not accept the name and the password.
    #[error("{0} refuses the name or the password; check --etcd-user")]
    Password(String),
    /// The request has no token, or one that has expired or is older than a change of the cluster's users.
    #[error("{0} asks for a login ({1}); give a name and a password with --etcd-user")]
    LogIn(String, String),
    /// The user lacks a permission.
    #[error("{0} refuses: {1}; the user of --etcd-user needs readwrite on the prefix decury/")]
    Denied(String, String),
    /// The entry with the trackers' key has no key in it.
    #[error(
        "the entry decury/tracker-key is damaged; delete it, and first start a tracker that has the key in its --data"
    )]
    DamagedKey,
    /// The entry with the format has no number in it.
    #[error("the entry decury/version is damaged; delete it, and first start the newest tracker")]
    DamagedFormat,
    /// A later release has changed the cluster's keys.
    #[error(
        "the cluster's keys have format {found}, and this tracker knows only format {known}; this tracker must be updated"
    )]
    NewerFormat {
        /// The cluster's format.
        found: u32,
        /// This tracker's format.
        known: u32,
    },
}

impl EtcdError {
    /// Whether the likely cause is that too few members run.
    pub(super) fn is_outage(&self) -> bool {
        matches!(self, EtcdError::Unreachable(..) | EtcdError::Unavailable(..))
    }

    /// Whether every member gives this answer until the operator acts.
    pub(super) fn is_final(&self) -> bool {
        use EtcdError::{DamagedFormat, DamagedKey, Denied, LogIn, NewerFormat, Password};
        matches!(self, Password(_) | LogIn(..) | Denied(..) | DamagedKey | DamagedFormat | NewerFormat { .. })
    }

    /// Whether this member gives this answer until the operator acts. Another one may be set up correctly.
    pub(super) fn is_misconfiguration(&self) -> bool {
        matches!(self, EtcdError::Tls(..) | EtcdError::NoGateway(..))
    }

    /// Classifies a failure below HTTP's status codes.
    pub(super) fn of_transport(member: &str, error: &ureq::Error) -> EtcdError {
        let tls = match error {
            ureq::Error::Rustls(tls) => Some(tls),
            ureq::Error::Io(error) => error.get_ref().and_then(|inner| inner.downcast_ref()),
            _ => None,
        };
        match (tls, error) {
            (Some(rustls::Error::InvalidMessage(_)), _) => {
                EtcdError::NoGateway(member.to_owned(), "it speaks no TLS".to_owned())
            }
            (Some(tls), _) => EtcdError::Tls(member.to_owned(), tls.clone()),
            // A port that serves only gRPC greets with a frame of HTTP/2.
            (None, ureq::Error::Protocol(_)) => {
                EtcdError::NoGateway(member.to_owned(), "it speaks no HTTP/1.1".to_owned())
            }
            _ => EtcdError::Unreachable(member.to_owned(), error.to_string()),
        }
    }

    /// Classifies an answer that is not the expected one.
    ///
    /// The gateway puts etcd's reason at the top of an object, or for a stream into its field `error`, even with status
    /// 200. etcd's HTTP server and proxies send plain text.
    pub(super) fn of_answer(member: &str, status: StatusCode, body: &[u8]) -> EtcdError {
        let json: Value = serde_json::from_slice(body).unwrap_or_default();
        let failure = json.get("error").filter(|error| error.is_object()).unwrap_or(&json);
        if let Some(reason) = ["message", "error"].iter().find_map(|field| failure[field].as_str()) {
            let code = ["grpc_code", "code"].iter().find_map(|field| failure[field].as_u64());
            return match EtcdError::of_reason(member, reason) {
                // gRPC's DEADLINE_EXCEEDED and UNAVAILABLE.
                EtcdError::Refused(member, reason) if matches!(code, Some(4 | 14)) => {
                    EtcdError::Unavailable(member, reason)
                }
                // The gateway itself knows no such path.
                EtcdError::Refused(member, reason) if reason == "Not Found" => {
                    EtcdError::NoGateway(member, reason)
                }
                error => error,
            };
        }
        let text = one_line(&String::from_utf8_lossy(body));
        let reason = if text.is_empty() { status.to_string() } else { format!("{status}: {text}") };
        match status.as_u16() {
            200..400 | 404 | 415 => EtcdError::NoGateway(member.to_owned(), reason),
            502..=504 => EtcdError::Unavailable(member.to_owned(), reason),
            _ => EtcdError::Refused(member.to_owned(), reason),
        }
    }

    /// Classifies a reason in etcd's words. Its own client compares these texts too, because many share a code.
    pub(super) fn of_reason(member: &str, reason: &str) -> EtcdError {
        let has = |text| reason.contains(text);
        let (member, shown) = (member.to_owned(), one_line(reason));
        if has("database space exceeded") {
            EtcdError::Full(member)
        } else if has("authentication failed") {
            EtcdError::Password(member)
        } else if has("invalid auth token") || has("user name is empty") || has("auth store is old") {
            EtcdError::LogIn(member, shown)
        } else if has("etcdserver: permission denied") {
            EtcdError::Denied(member, shown)
        } else if reason.starts_with("connection ") && member.starts_with("https://") {
            EtcdError::GatewayCutOff(member, shown)
        } else {
            EtcdError::Refused(member, shown)
        }
    }
}

/// Makes a text from the network fit for a line of the log.
fn one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    words.flat_map(|word| " ".chars().chain(word.chars())).skip(1).take(REASON_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(status: u16, body: &str) -> EtcdError {
        EtcdError::of_answer("https://m", StatusCode::from_u16(status).unwrap(), body.as_bytes())
    }

    #[test]
    fn the_reason_is_found_in_every_form_of_an_answer() {
        for (status, body) in [
            (503, r#"{"error":"etcdserver: no leader","message":"etcdserver: no leader","code":14}"#),
            (503, r#"{"error":"etcdserver: no leader","code":14}"#),
            (503, r#"{"code":14, "message":"etcdserver: no leader"}"#),
            (503, r#"{"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: no leader"}}"#),
            (200, r#"{"error":{"code":14,"message":"etcdserver: no leader"}}"#),
        ] {
            assert_eq!(
                read(status, body).to_string(),
                "https://m is unavailable: etcdserver: no leader",
                "{body}"
            );
        }
    }

    #[test]
    fn only_an_outage_is_reported_as_one() {
        let flat = |code: u32, reason: &str| format!(r#"{{"code":{code},"message":"{reason}"}}"#);
        for (status, body, shown, is_outage) in [
            (401, flat(16, "etcdserver: invalid auth token"), "asks for a login", false),
            (400, flat(3, "etcdserver: revision of auth store is old"), "asks for a login", false),
            (400, flat(3, "etcdserver: user name is empty"), "--etcd-user", false),
            (403, flat(7, "etcdserver: permission denied"), "readwrite on the prefix decury/", false),
            (429, flat(8, "etcdserver: mvcc: database space exceeded"), "quota", false),
            (400, flat(3, "etcdserver: too many operations in txn request"), "too many operations", false),
            (503, flat(14, "connection error: desc = tls: bad certificate"), "clientAuth", false),
            (503, flat(14, "etcdserver: request timed out"), "request timed out", true),
            (400, "CommonName of client\n".to_owned(), "400 Bad Request: CommonName of client", false),
            (404, "404 page not found\n".to_owned(), "--listen-client-http-urls", false),
            (200, "<html>\r\n\x1b[2J".to_owned(), "gateway (200 OK: <html> [2J)", false),
            (404, flat(5, "Not Found"), "--listen-client-http-urls", false),
            (502, String::new(), "502 Bad Gateway", true),
        ] {
            let error = read(status, &body);
            assert!(error.to_string().contains(shown), "{error}");
            assert_eq!(error.is_outage(), is_outage, "{error}");
        }
        assert!(read(500, &"long ".repeat(1_000)).to_string().len() < 2 * REASON_MAX);
    }
}
