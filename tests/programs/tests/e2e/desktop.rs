//! A desktop session: a real message bus, and a program on it that takes notifications.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::process::Command;
use std::sync::{Arc, Mutex};

use futures_core::Stream as _;
use zbus::OwnedVariant;
use zbus::connection::Builder;
use zbus::{Connection, MessageStream};

use crate::harness::TestWorld;
use crate::process::{Process, wait_until};

type Notify = (String, u32, String, String, String, Vec<String>, BTreeMap<String, OwnedVariant>, i32);

pub(crate) struct Desktop {
    /// The value of `DBUS_SESSION_BUS_ADDRESS`.
    pub(crate) bus: String,
    shown: Arc<Mutex<Vec<String>>>,
    _daemon: Process,
}

impl Desktop {
    /// Starts a session on which no program takes notifications yet.
    pub(crate) fn bare(world: &TestWorld) -> Desktop {
        let (socket, config) = (world.data("desktop"), world.data("desktop.conf"));
        let bus = format!("unix:path={}", socket.display());
        let policy = r#"<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>"#;
        let text = format!(
            r#"<busconfig><listen>{bus}</listen><policy context="default">{policy}</policy></busconfig>"#
        );
        std::fs::write(&config, text).unwrap();
        let daemon = world.spawn("the bus", Command::new("dbus-daemon").arg("--config-file").arg(config));
        wait_until("the bus", || std::os::unix::net::UnixStream::connect(&socket).is_ok());
        Desktop { bus, shown: Arc::default(), _daemon: daemon }
    }

    /// Starts a session whose notifications can have markup.
    pub(crate) fn new(world: &TestWorld) -> Desktop {
        let desktop = Desktop::bare(world);
        desktop.serve(&["body", "body-markup"]);
        desktop
    }

    /// Takes notifications until the bus ends.
    pub(crate) fn serve(&self, capabilities: &'static [&str]) {
        let builder = Builder::address(self.bus.as_str()).name("org.freedesktop.Notifications");
        let mut calls = zbus::block_on(builder.build_message_stream()).unwrap();
        let (connection, shown) = (Connection::from(&calls), self.shown.clone());
        let serve = async move {
            while let Some(Ok(call)) =
                poll_fn(|context| Pin::<&mut MessageStream>::new(&mut calls).poll_next(context)).await
            {
                let header = call.header();
                match header.member().map(|member| member.as_str()) {
                    Some("GetCapabilities") => _ = connection.reply(&header, &capabilities).await,
                    Some("Notify") => {
                        let (_, _, _, title, body, ..): Notify = call.body().deserialize().unwrap();
                        shown.lock().unwrap().push(format!("{title}: {body}"));
                        _ = connection.reply(&header, &1_u32).await;
                    }
                    _ => {}
                }
            }
        };
        std::thread::spawn(|| zbus::block_on(serve));
    }

    /// Returns the notifications since the last call, each as `title: body`.
    pub(crate) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.shown.lock().unwrap())
    }

    /// Waits for a notification, and returns it with any that have come meanwhile.
    pub(crate) fn shows(&self) -> Vec<String> {
        wait_until("a notification", || !self.shown.lock().unwrap().is_empty());
        self.take()
    }
}
