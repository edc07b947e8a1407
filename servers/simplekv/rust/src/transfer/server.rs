//! A connection to Redis or SimpleKV.

use pasc_console::exit::Failed;
use redis::{Client, Cmd, Connection, FromRedisValue, Value, cmd};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const REPLY_TIMEOUT: Duration = Duration::from_secs(300);
const KEYS_PER_SCAN: usize = 500;

/// A running server.
pub struct Server {
    /// Its address, without the password.
    pub(crate) name: String,
    connection: Connection,
    /// The fields of INFO when it was connected to.
    info: BTreeMap<String, String>,
}

impl Server {
    /// Connects to `HOST:PORT` or a URL such as `rediss://:PASSWORD@HOST:PORT`.
    pub fn connect(address: &str) -> Result<Server, Failed> {
        let scheme = if address.contains("://") {
            ""
        } else {
            "redis://"
        };
        let client = Client::open(format!("{scheme}{address}")).map_err(|_| {
            Failed::usage("an address is HOST:PORT, or a URL such as redis://:PASSWORD@HOST:PORT; encode `#`, `/` and `?` in a password as %23, %2F and %3F")
        })?;
        let settings = client.get_connection_info();
        let name = settings.addr().to_string();
        if settings.redis_settings().db() != 0
            || settings.redis_settings().protocol().supports_resp3()
        {
            return Err(Failed::usage(format!(
                "{name}: end the URL after the port; all databases are copied"
            )));
        }
        let connect = || {
            let connection = client.get_connection_with_timeout(CONNECT_TIMEOUT)?;
            connection.set_read_timeout(Some(REPLY_TIMEOUT))?;
            connection
                .set_write_timeout(Some(REPLY_TIMEOUT))
                .map(|()| connection)
        };
        let connection = connect().map_err(|error| {
            match address.starts_with("rediss:") && error.is_timeout() {
                true => Failed::file(
                    &name,
                    "no answer over TLS; if the server does not use TLS, write `redis://`",
                ),
                false => Failed::file(&name, error),
            }
        })?;
        let mut server = Server {
            name,
            connection,
            info: BTreeMap::new(),
        };
        server.read_info()?;
        Ok(server)
    }

    pub(crate) fn read_info(&mut self) -> Result<(), Failed> {
        let text: String = self.ask(&cmd("INFO"))?;
        let fields = text.lines().filter_map(|line| line.split_once(':'));
        self.info = fields
            .map(|(name, value)| (name.into(), value.into()))
            .collect();
        Ok(())
    }

    pub(crate) fn field(&self, name: &str) -> &str {
        self.info.get(name).map_or("", String::as_str)
    }

    /// Whether it is SimpleKV rather than Redis.
    pub fn is_simplekv(&self) -> bool {
        self.field("server_name") == "simplekv"
    }

    /// What tells it from the other nodes that keep keys, under whichever address. `None` if it keeps none.
    pub(crate) fn holder(&self) -> Option<String> {
        let name = if self.is_simplekv() {
            "owner"
        } else {
            "run_id"
        };
        self.info.get(name).cloned().or_else(|| {
            (self.field("nodes_to_scan").parse().unwrap_or(1) == 1).then(|| self.name.clone())
        })
    }

    /// A command such as SCAN, for the keys that this node has.
    pub(crate) fn on_all_keys(&self, name: &str) -> Cmd {
        let has_share = self.field("nodes_to_scan").parse().unwrap_or(1) > 1;
        let mut command = Cmd::new();
        command.arg(has_share.then_some("LOCAL")).arg(name);
        command
    }

    /// A figure such as `keys` for each database that has keys.
    pub(crate) fn databases(&self, figure: &str) -> BTreeMap<u32, usize> {
        let parse = |(name, figures): (&String, &String)| {
            let count = figures
                .split(',')
                .find_map(|it| it.strip_prefix(figure)?.strip_prefix('='));
            Some((name.strip_prefix("db")?.parse().ok()?, count?.parse().ok()?))
        };
        self.info.iter().filter_map(parse).collect()
    }

    pub(crate) fn failure(&self, problem: impl Display) -> Failed {
        Failed::file(&self.name, problem)
    }

    pub(crate) fn ask<T: FromRedisValue>(&mut self, command: &Cmd) -> Result<T, Failed> {
        command
            .query(&mut self.connection)
            .map_err(|error| self.failure(error))
    }

    /// Sends commands together. The server's errors are among the replies.
    pub(crate) fn ask_all(
        &mut self,
        commands: impl IntoIterator<Item = Cmd>,
    ) -> Result<Vec<Value>, Failed> {
        let packed = Vec::from_iter(commands.into_iter().map(|it| it.get_packed_command()));
        if packed.is_empty() {
            return Ok(Vec::new());
        }
        let sent = self.connection.send_packed_command(&packed.concat());
        let replies = sent.and_then(|()| {
            packed
                .iter()
                .map(|_| self.connection.recv_response())
                .collect()
        });
        replies.map_err(|error| self.failure(error))
    }

    pub(crate) fn parse<T: FromRedisValue>(&self, reply: Value) -> Result<T, Failed> {
        let reply = reply.extract_error().map_err(|error| self.failure(error))?;
        redis::from_redis_value(reply).map_err(|error| self.failure(error))
    }

    /// Returns false if there is no such database.
    pub(crate) fn select(&mut self, database: u32) -> Result<bool, Failed> {
        Ok(self.ask_all([cmd("SELECT").arg(database).clone()])? == [Value::Okay])
    }

    /// The server's date, in milliseconds since 1970.
    pub(crate) fn date_ms(&mut self) -> Result<i64, Failed> {
        let (seconds, microseconds): (i64, i64) = self.ask(&cmd("TIME"))?;
        Ok(seconds * 1000 + microseconds / 1000)
    }

    /// Visits all keys of the selected database, some at a time. A key can come more than once.
    pub(crate) fn scan(
        &mut self,
        mut visit: impl FnMut(&mut Server, Vec<Vec<u8>>) -> Result<(), Failed>,
    ) -> Result<(), Failed> {
        let mut cursor = 0u64;
        loop {
            let keys;
            (cursor, keys) = self.ask(
                self.on_all_keys("SCAN")
                    .arg(cursor)
                    .arg("COUNT")
                    .arg(KEYS_PER_SCAN),
            )?;
            visit(self, keys)?;
            if cursor == 0 {
                return Ok(());
            }
        }
    }
}
