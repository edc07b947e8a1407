//! A minimal editor that talks to `pasc lsp`. In the texts that it opens, `‸` marks the cursor.

use crate::common::{command, folder};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Stdio};

pub(super) struct Editor {
    pub(super) folder: PathBuf,
    /// The messages that the server has asked to show.
    pub(super) shown: Vec<String>,
    server: Child,
    output: BufReader<ChildStdout>,
    /// The number of the last request or version.
    counter: i64,
    /// The last diagnostics for each URI.
    published: BTreeMap<String, Value>,
}

impl Editor {
    /// Starts a server in a new project, without initialising it.
    pub(super) fn spawn(name: &str) -> Editor {
        let folder = folder(&format!("lsp_{name}"))
            .canonicalize()
            .unwrap()
            .join("my prøject #1");
        std::fs::create_dir_all(folder.join(".git")).unwrap();
        let mut command = command(&["lsp"]);
        command.env("XDG_CACHE_HOME", folder.join("cache"));
        let mut server = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        Editor {
            folder,
            output: BufReader::new(server.stdout.take().unwrap()),
            server,
            shown: Vec::new(),
            counter: 0,
            published: BTreeMap::new(),
        }
    }

    pub(super) fn start(name: &str) -> Editor {
        let mut editor = Editor::spawn(name);
        editor.request("initialize", json!({ "capabilities": {} }));
        editor.notify("initialized", json!({}));
        editor
    }

    pub(super) fn save(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    pub(super) fn uri(&self, name: &str) -> String {
        let escape = |byte: u8| match byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
            true => char::from(byte).to_string(),
            false => format!("%{byte:02X}"),
        };
        let path: String = self
            .folder
            .join(name)
            .to_str()
            .unwrap()
            .bytes()
            .map(escape)
            .collect();
        format!("file://{path}")
    }

    pub(super) fn send_raw(&mut self, bytes: &[u8]) {
        self.server
            .stdin
            .as_mut()
            .unwrap()
            .write_all(bytes)
            .unwrap();
    }

    pub(super) fn send(&mut self, body: &str) {
        self.send_raw(format!("Content-Length: {}\r\n\r\n{body}", body.len()).as_bytes());
    }

    pub(super) fn notify(&mut self, method: &str, params: Value) {
        self.send(&json!({ "jsonrpc": "2.0", "method": method, "params": params }).to_string());
    }

    /// Returns the whole response.
    pub(super) fn request(&mut self, method: &str, params: Value) -> Value {
        self.counter += 1;
        self.send(
            &json!({ "jsonrpc": "2.0", "id": self.counter, "method": method, "params": params })
                .to_string(),
        );
        self.response()
    }

    pub(super) fn response(&mut self) -> Value {
        std::iter::repeat_with(|| self.receive())
            .find(|message| message.get("id").is_some())
            .unwrap()
    }

    fn receive(&mut self) -> Value {
        let mut header = String::new();
        while !header.ends_with("\r\n\r\n") {
            assert!(
                self.output.read_line(&mut header).unwrap() > 0,
                "the server has ended"
            );
        }
        let mut body = vec![0; header["Content-Length:".len()..].trim().parse().unwrap()];
        self.output.read_exact(&mut body).unwrap();
        let message: Value = serde_json::from_slice(&body).unwrap();
        assert!(!message.to_string().contains("a bug in pasc"), "{message}");
        if message["method"] == "window/showMessage" {
            self.shown
                .push(message["params"]["message"].as_str().unwrap().to_owned());
        }
        if message["method"] == "textDocument/publishDiagnostics" {
            let params = &message["params"];
            self.published
                .insert(params["uri"].as_str().unwrap().to_owned(), params.clone());
        }
        message
    }

    /// Opens a file, or replaces its text. Returns the parameters of a request at the cursor.
    pub(super) fn open(&mut self, name: &str, marked: &str) -> Value {
        self.counter += 1;
        let (uri, text) = (self.uri(name), marked.replace('‸', ""));
        let document =
            json!({ "uri": uri, "languageId": "pasc", "version": self.counter, "text": text });
        self.notify("textDocument/didOpen", json!({ "textDocument": document }));
        let before = marked.split('‸').next().unwrap();
        let (line, column) = (
            before.matches('\n').count(),
            before.rsplit('\n').next().unwrap(),
        );
        json!({ "textDocument": { "uri": uri }, "position": { "line": line, "character": column.encode_utf16().count() } })
    }

    /// Opens a file, and returns the result of a request at its cursor.
    pub(super) fn ask(&mut self, method: &str, name: &str, marked: &str) -> Value {
        let place = self.open(name, marked);
        let mut response = self.request(&format!("textDocument/{method}"), place);
        assert_eq!(response.get("error"), None, "{marked}");
        response["result"].take()
    }

    /// The diagnostics of each file that has some, once the server has checked all changes so far.
    pub(super) fn diagnostics(&mut self) -> Vec<String> {
        self.open("empty.pasc", "");
        let (uri, version) = (self.uri("empty.pasc"), self.counter);
        while self
            .published
            .get(&uri)
            .is_none_or(|params| params["version"] != version)
        {
            self.receive();
        }
        // The rest of that check's results come before the next response.
        self.request("none", Value::Null);
        let folder = self.uri("");
        let lines = self.published.iter().flat_map(|(uri, params)| {
            let name = uri.strip_prefix(&folder).unwrap_or(uri);
            let list = params["diagnostics"].as_array().unwrap().iter();
            list.map(move |it| {
                format!(
                    "{name}:{} {}",
                    range(&it["range"]),
                    it["code"].as_str().unwrap()
                )
            })
        });
        lines.collect()
    }

    /// Closes the server's input, and returns its exit code.
    pub(super) fn exit_code(mut self) -> Option<i32> {
        self.server.wait().unwrap().code()
    }
}

impl Drop for Editor {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

/// A range within one line, as `LINE:START-END`.
pub(super) fn range(range: &Value) -> String {
    let (start, end) = (&range["start"], &range["end"]);
    format!(
        "{}:{}-{}",
        start["line"], start["character"], end["character"]
    )
}
