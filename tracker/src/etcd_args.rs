//! The options of `tracker` for a cluster of etcd.

use std::path::PathBuf;

use clap::Args;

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

    /// File with the certificates of the authorities that the members' certificates come from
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
    let rest = text.strip_prefix("http://").or_else(|| text.strip_prefix("https://"));
    match rest.filter(|rest| !rest.is_empty()) {
        // The URL appears in the log.
        Some(rest) if rest.contains('@') => Err("expected no password here; use --etcd-user".to_owned()),
        Some(_) => Ok(text.trim_end_matches('/').to_owned()),
        None => Err("expected a URL, as in http://10.0.0.1:2379".to_owned()),
    }
}

fn user(text: &str) -> Result<String, String> {
    match text.split_once(':') {
        Some((name, _)) if !name.is_empty() => Ok(text.to_owned()),
        _ => Err("expected NAME:PASSWORD".to_owned()),
    }
}
