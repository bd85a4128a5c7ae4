//! Binds sockets to addresses. `[::]` stands for both IP families.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

use crate::base::logging;

/// Binds a non-blocking socket after `prepare` has set its options.
///
/// `[::]` means every address of this machine. If the system has no IPv6, or no dual-stack sockets, it means every
/// IPv4 address.
pub fn bind(addr: SocketAddr, kind: Type, prepare: impl Fn(&Socket) -> io::Result<()>) -> io::Result<Socket> {
    let is_everything = addr.is_ipv6() && addr.ip().is_unspecified();
    let bound = bind_one(addr, kind, is_everything, &prepare);
    match bound {
        Err(error) if is_everything && error.kind() != io::ErrorKind::AddrInUse => {
            logging::info!("no IPv6 on this computer: {error}");
            bind_one((Ipv4Addr::UNSPECIFIED, addr.port()).into(), kind, false, &prepare)
        }
        bound => bound,
    }
}

fn bind_one(
    addr: SocketAddr,
    kind: Type,
    is_dual: bool,
    prepare: &impl Fn(&Socket) -> io::Result<()>,
) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(addr), kind, None)?;
    socket.set_nonblocking(true)?;
    if is_dual {
        socket.set_only_v6(false)?;
    }
    prepare(&socket)?;
    socket.bind(&addr.into())?;
    Ok(socket)
}
