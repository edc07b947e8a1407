//! The HTTP port of a replicated program.

use super::{Plan, check_is_local};
use nix::sys::resource::{Resource, getrlimit};
use pasc_console::exit::Failed;
use pasc_host::cluster_file::Http;
use pasc_host::config::ClientCertificates;
use pasc_host::members::numbered;
use pasc_http::{Settings, Sites};
use pasc_node::PortTls;
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use pasc_vm::program::marks::Marks;
use std::net::SocketAddr;

/// What a node needs to serve HTTP.
pub struct HttpPort {
    pub(crate) settings: Settings,
    pub(crate) tls: Option<PortTls>,
}

impl Plan {
    /// Checks `[http]` against the programs.
    pub fn check_http(&self) -> Result<(), Failed> {
        let http = self.config.http.as_ref();
        http.map_or(Ok(()), |http| self.served_kind(http).map(drop))
    }

    /// Fails if a node's file of tokens or its directory of certificates is missing.
    pub fn check_files(&self, node: usize) -> Result<(), Failed> {
        let tokens = self.config.http.as_ref().and_then(|it| it.tokens.as_ref());
        let tokens = tokens.map(|path| self.expand(node, path));
        let authority = self.node_tls(node)?.and_then(|tls| tls.files.authority);
        tokens.into_iter().chain(authority).try_for_each(|path| {
            std::fs::metadata(&path)
                .map(drop)
                .map_err(|error| Failed::read(path.display(), &error))
        })
    }

    /// The HTTP port of a node, if it has one.
    pub fn http_port(&self, node: usize) -> Result<Option<HttpPort>, Failed> {
        let Some(http) = &self.config.http else {
            return Ok(None);
        };
        let served = self.served_kind(http)?;
        let Some((member, kind)) = self.on(node).find(|(member, _)| member.kind == served) else {
            return Ok(None);
        };
        let listen = self.resolve_own(&numbered(&http.listen, member.number))?;
        let mut settings = Settings::new(listen, &kind.name, member.number);
        settings.tokens = http.tokens.as_ref().map(|path| self.expand(node, path));
        settings.expose = http.expose.clone();
        settings.keeps_records = !http.decimals_and_dates_as_text;
        settings.sites = Sites::new(&http.allowed_hosts, &http.allowed_origins)
            .map_err(|why| self.error(why))?;
        if http.client_certificates == ClientCertificates::None {
            settings.workers = Marks::of(&self.programs[served])
                .mailboxes
                .into_keys()
                .collect();
        }
        if http.expose.is_none() {
            name_hidden_routes(&self.programs[served]);
        }
        // The node raises its limit to the hard one, and needs descriptors for its log and its links.
        if let Ok((_, files)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let half = usize::try_from(files / 2).unwrap_or(usize::MAX);
            settings.most_connections = settings.most_connections.min(half);
        }
        let tls = self.port_tls(node, &http.port());
        Ok(Some(HttpPort { settings, tls }))
    }

    fn served_kind(&self, http: &Http) -> Result<usize, Failed> {
        let error = |text: &str| self.error(format!("[http]: {text}"));
        let kinds = (0..self.programs.len()).filter(|&kind| {
            let name = &self.config.process[kind].name;
            pasc_core::service::is_replicated(&self.programs[kind])
                && http.process.as_ref().is_none_or(|it| it == name)
        });
        let kind = match (&Vec::from_iter(kinds)[..], &http.process) {
            ([kind], _) => *kind,
            ([], Some(name)) => {
                return Err(error(&format!("there is no replicated process `{name}`")));
            }
            ([], None) => return Err(error("no process has `replicated = true`")),
            _ => {
                return Err(error(
                    "several processes are replicated; choose one with `process`",
                ));
            }
        };
        Sites::new(&http.allowed_hosts, &http.allowed_origins).map_err(|why| error(&why))?;
        let checked = check_exposed(
            &self.programs[kind],
            http.expose.as_deref().unwrap_or_default(),
        );
        checked.map_err(|why| error(&format!("`expose`: {why}")))?;
        Ok(kind)
    }
}

impl HttpPort {
    /// Refuses a port that other machines could reach without TLS, or without a credential.
    pub fn check_is_protected(&self) -> Result<(), Failed> {
        let Settings { listen, tokens, .. } = &self.settings;
        match &self.tls {
            _ if check_is_local(*listen).is_ok() => {}
            None => check_http_is_local(*listen)?,
            Some(tls)
                if tokens.is_none() && tls.client_certificates != ClientCertificates::Required =>
            {
                return Err(Failed::usage(format!(
                    "anyone who reaches {listen} could call the service; add `--token-file` or `--client-certificates`, or allow it with `--insecure`"
                )));
            }
            Some(_) => {}
        }
        Ok(())
    }
}

fn name_hidden_routes(program: &Program) {
    let routes = pasc_core::service::routes(program).into_iter();
    for route in routes.filter(|it| pasc_core::service::is_for_self(program, *it)) {
        let name = program.message_name(route);
        log::info!(
            "`{name}` is no route, because the program sends it only to itself; if callers need it, list all routes with `--expose`"
        );
    }
}

/// Refuses plain HTTP on an address that other machines can reach.
pub fn check_http_is_local(listen: SocketAddr) -> Result<(), Failed> {
    check_is_local(listen).map_err(|_| {
        Failed::usage(format!(
            "{listen} can be reached from other machines, but HTTP is not encrypted; \
             add `--client-tls` (in a cluster file, `http.tls`), or allow it with `--insecure`"
        ))
    })
}

/// Checks that callers can send each of these messages. The error is a sentence.
pub fn check_exposed(program: &Program, names: &[String]) -> Result<(), String> {
    let routes = pasc_core::service::routes(program).into_iter();
    let routes = Vec::from_iter(routes.map(|message| program.message_name(message)));
    match names.iter().find(|name| !routes.contains(name)) {
        Some(name) => {
            let hint = did_you_mean(name, routes.iter().map(String::as_str));
            Err(format!(
                "the program has no handler for a message `{name}` from callers{hint}"
            ))
        }
        None => Ok(()),
    }
}
