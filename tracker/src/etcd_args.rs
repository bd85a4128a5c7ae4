//! The options of `tracker` for a cluster of etcd.

use std::path::PathBuf;

use clap::Args;
use decury::base::address::check_host;
use decury_files::small_text;
use ureq::http::Uri;

use crate::store::etcd::EtcdOptions;

/// The cluster that several trackers share.
#[derive(Debug, Args)]
#[command(next_help_heading = "Several trackers on one etcd cluster")]
pub(crate) struct EtcdArgs {
    /// Addresses of the cluster's members, the nearest first. Accounts and mailboxes are then in the cluster
    #[arg(long, value_name = "URL", env = "DECURY_TRACKER_ETCD", value_delimiter = ',', value_parser = url)]
    etcd: Vec<String>,

    /// Name and password for the cluster. Others on this machine can see the arguments of a program, so prefer the
    /// environment or the configuration file
    #[arg(long, value_name = "NAME:PASSWORD", env = "DECURY_TRACKER_ETCD_USER", hide_env_values = true, requires = "etcd", value_parser = user)]
    etcd_user: Option<String>,

    /// File with the certificates of the authorities that the members' certificates come from [default: the system's authorities]
    #[arg(long, value_name = "FILE", env = "DECURY_TRACKER_ETCD_CA", requires = "etcd")]
    etcd_ca: Option<PathBuf>,

    /// File with this tracker's certificate for the cluster
    #[arg(long, value_name = "FILE", env = "DECURY_TRACKER_ETCD_CERT", requires = "etcd_key")]
    etcd_cert: Option<PathBuf>,

    /// File with the key of that certificate
    #[arg(long, value_name = "FILE", env = "DECURY_TRACKER_ETCD_KEY", requires = "etcd_cert")]
    etcd_key: Option<PathBuf>,
}

impl EtcdArgs {
    /// Returns the cluster, if one is named.
    pub(crate) fn options(self) -> Option<EtcdOptions> {
        let EtcdArgs { etcd: endpoints, etcd_user: user, etcd_ca: ca, etcd_cert, etcd_key } = self;
        (!endpoints.is_empty()).then(|| EtcdOptions {
            endpoints,
            user,
            ca,
            certificate: etcd_cert.zip(etcd_key),
        })
    }
}

fn url(text: &str) -> Result<String, String> {
    // The URL appears in the log.
    if text.contains('@') {
        return Err("expected no password here; use --etcd-user".to_owned());
    }
    let is_complete = |url: &Uri| {
        // An authority that is longer than its host has a port.
        let has_port = url.authority().is_some_and(|authority| authority.as_str() != authority.host());
        matches!(url.scheme_str(), Some("http" | "https"))
            && url.host().is_some_and(|host| !host.is_empty() && check_host(host).is_ok())
            && (!has_port || url.port().is_some())
            && url.query().is_none()
    };
    match small_text::trim(text).parse().ok().filter(is_complete) {
        Some(url) => Ok(url.to_string().trim_end_matches('/').to_owned()),
        None => Err("expected a URL, as in http://10.0.0.1:2379".to_owned()),
    }
}

fn user(text: &str) -> Result<String, String> {
    match text.split_once(':') {
        Some((name, _)) if !name.is_empty() => Ok(text.to_owned()),
        _ => Err("expected NAME:PASSWORD".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_read_as_people_type_it_or_refused() {
        for (typed, meant) in [
            ("http://10.0.0.1:2379", Some("http://10.0.0.1:2379")),
            (" https://etcd.example:2379/\r", Some("https://etcd.example:2379")),
            ("HTTPS://[::1]:2379", Some("https://[::1]:2379")),
            ("https://proxy.example/etcd/", Some("https://proxy.example/etcd")),
            ("10.0.0.1:2379", None),
            ("unix://etcd", None),
            ("http://", None),
            ("http://:2379", None),
            ("http://10.0.0.1:237900", None),
            ("http://10.0.0.1:2379 http://10.0.0.2:2379", None),
            ("http://10.0.0.1:2379/?a", None),
        ] {
            assert_eq!(url(typed).ok().as_deref(), meant, "{typed}");
        }
    }
}
