//! The server under test: one that already runs, or one that the campaign starts and restarts.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

/// Dropping it kills the server, if the campaign started it.
pub(super) struct Server<'c> {
    /// The shell command that starts the server; `None` if somebody else started it.
    command: Option<&'c str>,
    child: Option<Child>,
    pub(super) pid: i32,
    /// The last line that the server wrote to stderr.
    last_line: Arc<Mutex<String>>,
}

impl<'c> Server<'c> {
    /// A server that `command` starts, or else the running process `pid`.
    pub(super) fn new(command: Option<&'c str>, pid: i32) -> Server<'c> {
        Server {
            command,
            child: None,
            pid,
            last_line: Arc::default(),
        }
    }

    pub(super) fn can_restart(&self) -> bool {
        self.command.is_some()
    }

    /// Starts or restarts the server, if it has a command.
    pub(super) fn start(&mut self) -> Result<(), String> {
        let Some(command) = self.command else {
            return Ok(());
        };
        self.stop();
        // The process under test must be the server, not the shell around it.
        let script = match command.contains("exec ") {
            true => command.to_owned(),
            false => format!("exec {command}"),
        };
        let mut child = Command::new("sh")
            .args(["-c", &script])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| format!("{command}: {error}"))?;
        if let Some(stderr) = child.stderr.take() {
            let last = self.last_line.clone();
            std::thread::spawn(move || {
                for line in BufReader::new(stderr).split(b'\n').map_while(Result::ok) {
                    *last.lock().unwrap_or_else(PoisonError::into_inner) =
                        String::from_utf8_lossy(&line).into_owned();
                }
            });
        }
        self.pid = child.id().cast_signed();
        self.child = Some(child);
        Ok(())
    }

    pub(super) fn stop(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    pub(super) fn has_exited(&mut self) -> bool {
        match &mut self.child {
            Some(child) => !matches!(child.try_wait(), Ok(None)),
            None => !std::path::Path::new(&format!("/proc/{}", self.pid)).exists(),
        }
    }

    /// Adds the server's last message to the description of a problem.
    pub(super) fn explain(&self, problem: &str) -> String {
        match self.last_line.lock() {
            Ok(line) if !line.is_empty() => format!("{problem}; its last message was: {line}"),
            _ => problem.to_owned(),
        }
    }
}

impl Drop for Server<'_> {
    fn drop(&mut self) {
        self.stop();
    }
}
