//! The life cycle of the server, and what it does for each message.

use crate::lsp::diagnostics::Diagnostics;
use crate::lsp::queries::Queries;
use crate::lsp::text::Text;
use crate::lsp::workspace::{Document, Workspace};
use crate::lsp::{fixes, references, symbols, uri};
use lsp_server::{ErrorCode, Message, Notification, Request, Response};
use lsp_types::notification::{self, Notification as _};
use lsp_types::request::{self, Request as _};
use lsp_types::{
    CompletionOptions, DidChangeTextDocumentParams, DidCloseTextDocumentParams,
    DidOpenTextDocumentParams, DocumentSymbolParams, InitializeResult, MessageType, OneOf,
    RenameOptions, ServerCapabilities, ServerInfo, ShowMessageParams, SignatureHelpOptions,
    TextDocumentIdentifier, TextDocumentSyncKind, TextDocumentSyncOptions, WorkspaceSymbolParams,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Starting,
    Running,
    ShutDown,
}

/// Why a message was refused.
type Refusal = (ErrorCode, String);

/// What the editor has said about itself.
#[derive(Default)]
struct Client {
    folders: Vec<PathBuf>,
    shows_symbol_trees: bool,
}

impl Client {
    fn new(params: &Value) -> Client {
        let folders = params["workspaceFolders"].as_array().into_iter().flatten();
        let uris = folders
            .map(|folder| &folder["uri"])
            .chain([&params["rootUri"]]);
        let symbols = &params["capabilities"]["textDocument"]["documentSymbol"];
        Client {
            folders: uris
                .filter_map(|it| uri::to_path(&it.as_str()?.parse().ok()?))
                .collect(),
            shows_symbol_trees: symbols["hierarchicalDocumentSymbolSupport"] == true,
        }
    }
}

pub(crate) struct Server<'a, W> {
    output: W,
    manual: &'a str,
    phase: Phase,
    has_exited: bool,
    needs_check: bool,
    client: Client,
    /// What to show the user along with the next response.
    warning: Option<String>,
    workspace: Workspace,
    diagnostics: Diagnostics,
}

impl<'a, W: Write> Server<'a, W> {
    pub(crate) fn new(output: W, manual: &'a str) -> Self {
        Server {
            output,
            manual,
            phase: Phase::Starting,
            has_exited: false,
            needs_check: false,
            client: Client::default(),
            warning: None,
            workspace: Workspace::default(),
            diagnostics: Diagnostics::default(),
        }
    }

    pub(crate) fn has_exited(&self) -> bool {
        self.has_exited
    }

    pub(crate) fn is_shut_down(&self) -> bool {
        self.phase == Phase::ShutDown
    }

    /// Whether a file may have changed since the last [`Server::check`].
    pub(crate) fn needs_check(&self) -> bool {
        self.needs_check && self.phase == Phase::Running
    }

    /// Publishes the diagnostics that have changed.
    pub(crate) fn check(&mut self) -> io::Result<()> {
        self.needs_check = false;
        match guarded(|| Ok(self.diagnostics.update(&mut self.workspace))) {
            Ok(updates) => updates
                .into_iter()
                .try_for_each(|update| self.notify::<notification::PublishDiagnostics>(update)),
            Err((_, message)) => self.log(message),
        }
    }

    /// Handles the body of one message.
    pub(crate) fn receive(&mut self, body: &[u8]) -> io::Result<()> {
        let json: Value = match serde_json::from_slice(body) {
            Ok(json) => json,
            Err(error) => {
                return self.refuse(Value::Null, (ErrorCode::ParseError, error.to_string()));
            }
        };
        let id = json.get("id").cloned();
        match (serde_json::from_value(json), id) {
            (Ok(Message::Request(Request { id, method, params })), _) => {
                let response = match guarded(|| self.answer(&method, params)) {
                    Ok(result) => Response::new_ok(id, result),
                    Err((code, message)) => Response::new_err(id, code as i32, message),
                };
                if let Some(message) = self.warning.take() {
                    let typ = MessageType::WARNING;
                    self.notify::<notification::ShowMessage>(ShowMessageParams { typ, message })?;
                }
                Message::Response(response).write(&mut self.output)
            }
            (Ok(Message::Notification(Notification { method, params })), None) => {
                match guarded(|| self.note(&method, params)) {
                    Ok(()) => Ok(()),
                    Err((_, message)) => self.log(format!("{method}: {message}")),
                }
            }
            (Ok(Message::Response(_)), _) => Ok(()),
            (_, id) => {
                let message = "this is not a request or notification".to_owned();
                self.refuse(id.unwrap_or_default(), (ErrorCode::InvalidRequest, message))
            }
        }
    }

    fn answer(&mut self, method: &str, params: Value) -> Result<Value, Refusal> {
        let refuse = |code, message: &str| Err((code, message.to_owned()));
        let failed = |message| (ErrorCode::RequestFailed, message);
        let mut queries = Queries {
            workspace: &mut self.workspace,
            manual: self.manual,
        };
        Ok(match (self.phase, method) {
            (Phase::Starting, request::Initialize::METHOD) => {
                self.phase = Phase::Running;
                self.client = Client::new(&params);
                json!(initialize_result())
            }
            (Phase::Starting, _) => {
                return refuse(ErrorCode::ServerNotInitialized, "send `initialize` first");
            }
            (Phase::ShutDown, _) => {
                return refuse(ErrorCode::InvalidRequest, "the server has shut down");
            }
            (_, request::Initialize::METHOD) => {
                return refuse(ErrorCode::InvalidRequest, "the server is already running");
            }
            (_, request::Shutdown::METHOD) => {
                self.phase = Phase::ShutDown;
                Value::Null
            }
            (_, request::HoverRequest::METHOD) => json!(queries.hover(&parse(params)?)),
            (_, request::GotoDefinition::METHOD) => json!(queries.definition(&parse(params)?)),
            (_, request::Completion::METHOD) => json!(queries.completion(&parse(params)?)),
            (_, request::SignatureHelpRequest::METHOD) => json!(queries.signature(&parse(params)?)),
            (_, request::CodeActionRequest::METHOD) => {
                json!(fixes::quick_fixes(&mut self.workspace, &parse(params)?))
            }
            (_, request::Formatting::METHOD) => {
                // The layout is fixed, so the editor's options do not matter.
                let document = params.get("textDocument").cloned().unwrap_or_default();
                json!(queries.formatting(&parse::<TextDocumentIdentifier>(document)?.uri))
            }
            (_, request::References::METHOD) => {
                json!(references::references(&mut self.workspace, &parse(params)?))
            }
            (_, request::PrepareRenameRequest::METHOD) => {
                let range = references::prepare_rename(&mut self.workspace, &parse(params)?);
                json!(range.map_err(failed)?)
            }
            (_, request::Rename::METHOD) => {
                let renamed = references::rename(&mut self.workspace, &parse(params)?);
                let (edit, warning) = renamed.map_err(failed)?;
                self.warning = warning;
                json!(edit)
            }
            (_, request::DocumentSymbolRequest::METHOD) => {
                let uri = parse::<DocumentSymbolParams>(params)?.text_document.uri;
                let document = self.workspace.document(&uri);
                json!(document.map(|it| symbols::of_document(&it, self.client.shows_symbol_trees)))
            }
            (_, request::WorkspaceSymbolRequest::METHOD) => {
                let query = parse::<WorkspaceSymbolParams>(params)?.query;
                json!(symbols::search(
                    &mut self.workspace,
                    &self.client.folders,
                    &query
                ))
            }
            _ => {
                return refuse(
                    ErrorCode::MethodNotFound,
                    &format!("`{method}` is not supported"),
                );
            }
        })
    }

    fn note(&mut self, method: &str, params: Value) -> Result<(), Refusal> {
        match method {
            notification::Exit::METHOD => self.has_exited = true,
            _ if self.phase != Phase::Running => return Ok(()),
            notification::DidOpenTextDocument::METHOD => {
                let opened = parse::<DidOpenTextDocumentParams>(params)?.text_document;
                self.workspace.open(Document::new(
                    opened.uri,
                    Text::new(&opened.text),
                    Some(opened.version),
                ));
            }
            notification::DidChangeTextDocument::METHOD => self.change(parse(params)?)?,
            notification::DidCloseTextDocument::METHOD => {
                self.workspace.close(
                    &parse::<DidCloseTextDocumentParams>(params)?
                        .text_document
                        .uri,
                );
            }
            notification::DidSaveTextDocument::METHOD
            | notification::DidChangeWatchedFiles::METHOD => {}
            _ => return Ok(()),
        }
        self.needs_check = true;
        Ok(())
    }

    fn change(&mut self, params: DidChangeTextDocumentParams) -> Result<(), Refusal> {
        let changed = params.text_document;
        let old = self
            .workspace
            .document(&changed.uri)
            .filter(|it| it.version.is_some());
        let old = old.ok_or((ErrorCode::InvalidParams, "the file is not open".to_owned()))?;
        let mut text = old.text.clone();
        for change in params.content_changes {
            text = match change.range {
                Some(range) => text.edited(range, &change.text),
                None => Text::new(&change.text),
            };
        }
        self.workspace
            .open(Document::new(changed.uri, text, Some(changed.version)));
        Ok(())
    }

    fn notify<N: notification::Notification>(&mut self, params: N::Params) -> io::Result<()> {
        Message::Notification(Notification::new(N::METHOD.to_owned(), params))
            .write(&mut self.output)
    }

    fn log(&mut self, message: String) -> io::Result<()> {
        let typ = MessageType::ERROR;
        self.notify::<notification::LogMessage>(lsp_types::LogMessageParams { typ, message })
    }

    /// Answers a message that has no valid ID, which a [`Response`] cannot express.
    fn refuse(&mut self, id: Value, (code, message): Refusal) -> io::Result<()> {
        let error = json!({ "code": code as i32, "message": message });
        let body = json!({ "jsonrpc": "2.0", "id": id, "error": error }).to_string();
        write!(self.output, "Content-Length: {}\r\n\r\n{body}", body.len())?;
        self.output.flush()
    }
}

fn initialize_result() -> InitializeResult {
    let sync = TextDocumentSyncOptions {
        open_close: Some(true),
        change: Some(TextDocumentSyncKind::FULL),
        save: Some(true.into()),
        ..TextDocumentSyncOptions::default()
    };
    InitializeResult {
        capabilities: ServerCapabilities {
            text_document_sync: Some(sync.into()),
            hover_provider: Some(true.into()),
            definition_provider: Some(OneOf::Left(true)),
            references_provider: Some(OneOf::Left(true)),
            rename_provider: Some(OneOf::Right(RenameOptions {
                prepare_provider: Some(true),
                work_done_progress_options: Default::default(),
            })),
            document_symbol_provider: Some(OneOf::Left(true)),
            workspace_symbol_provider: Some(OneOf::Left(true)),
            document_formatting_provider: Some(OneOf::Left(true)),
            completion_provider: Some(CompletionOptions {
                trigger_characters: Some(vec![".".to_owned()]),
                ..CompletionOptions::default()
            }),
            signature_help_provider: Some(SignatureHelpOptions {
                trigger_characters: Some(vec!["(".to_owned(), ",".to_owned()]),
                ..SignatureHelpOptions::default()
            }),
            code_action_provider: Some(true.into()),
            ..ServerCapabilities::default()
        },
        server_info: Some(ServerInfo {
            name: "pasc".to_owned(),
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        }),
    }
}

fn parse<T: DeserializeOwned>(params: Value) -> Result<T, Refusal> {
    serde_json::from_value(params).map_err(|error| (ErrorCode::InvalidParams, error.to_string()))
}

/// Turns a panic into an error, so that a bug in one answer does not cost the user all others.
fn guarded<T>(work: impl FnOnce() -> Result<T, Refusal>) -> Result<T, Refusal> {
    let bug = |_| {
        Err((
            ErrorCode::InternalError,
            "this is a bug in pasc; stderr has the details".to_owned(),
        ))
    };
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(bug)
}
