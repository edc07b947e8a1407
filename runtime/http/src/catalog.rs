//! The routes and types of the service's program, with which requests become messages.

use crate::problem::Problem;
use hyper::StatusCode;
use pasc_core::service::{RecordForms, Version, calls};
use pasc_traces::near::did_you_mean;
use pasc_traces::notation::write::Dialect;
use pasc_traces::{brief, json};
use pasc_vm::Program;
use pasc_vm::program::MessageId;
use pasc_vm::program::marks::Marks;
use pasc_vm::types::{Type, TypeId};
use pasc_vm::versions::converter;
use serde_json::Value as Json;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};

/// A message can be much larger than its JSON, because of defaults and short numbers.
const MAX_MESSAGE_BYTES: usize = 4 << 20;

/// The ids of versions are odd, so a call with this one never runs.
const NO_VERSION: u64 = 2;

/// What a caller has asked for.
#[derive(Clone, Copy)]
pub(crate) struct Request<'r> {
    pub(crate) route: &'r str,
    pub(crate) caller: &'r str,
    pub(crate) key: &'r [u8],
    pub(crate) body: &'r [u8],
}

pub(crate) struct Catalog {
    pub(crate) active: Version,
    /// Stored replies and letters may have their types.
    earlier: Vec<Version>,
    pub(crate) routes: Vec<(String, MessageId)>,
    /// The routes whose bodies come from other systems.
    open: BTreeSet<String>,
    /// By fingerprint, as the latest version with that message has it.
    statuses: BTreeMap<u64, StatusCode>,
    dialect: Dialect,
}

impl Catalog {
    /// Reads the answer to [`calls::DESCRIBE`].
    pub(crate) fn read(
        body: &[u8],
        expose: Option<&[String]>,
        keeps_records: bool,
    ) -> Option<Catalog> {
        let versions = calls::versions(body)?;
        let records = if keeps_records {
            RecordForms::of(&versions)
        } else {
            RecordForms::default()
        };
        let mut versions = versions.into_iter();
        let active = versions.next()?;
        let routes = pasc_core::service::routes(&active.program).into_iter();
        let routes = routes.map(|message| (active.program.message_name(message), message));
        let routes = routes.filter(|(name, message)| match expose {
            Some(names) => names.contains(name),
            None => !pasc_core::service::is_for_self(&active.program, *message),
        });
        let earlier = Vec::from_iter(versions);
        let marks = Marks::of(&active.program);
        Some(Catalog {
            dialect: Dialect {
                quotes_integers: false,
                decimals_are_records: records.decimals,
                dates_are_records: records.dates,
            },
            routes: routes.collect(),
            open: marks.open,
            statuses: earlier
                .iter()
                .rev()
                .chain([&active])
                .flat_map(|it| statuses(&it.program))
                .collect(),
            earlier,
            active,
        })
    }

    pub(crate) fn dialect(&self, quotes_integers: bool) -> Dialect {
        Dialect {
            quotes_integers,
            ..self.dialect
        }
    }

    fn versions(&self) -> impl Iterator<Item = &Version> {
        [&self.active].into_iter().chain(&self.earlier)
    }

    pub(crate) fn status(&self, fingerprint: u64) -> StatusCode {
        self.statuses
            .get(&fingerprint)
            .copied()
            .unwrap_or(StatusCode::OK)
    }

    pub(crate) fn knows(&self, version: u64) -> bool {
        self.versions().any(|it| it.id == version)
    }

    pub(crate) fn route(&self, name: &str) -> Result<TypeId, Problem> {
        let found = self.routes.iter().find(|route| route.0 == name);
        let record = found.and_then(|route| self.active.program.message_record(route.1));
        record.ok_or_else(|| {
            let hint = did_you_mean(name, self.routes.iter().map(|route| route.0.as_str()));
            let name = brief(name);
            let detail = format!("/openapi.json lists the routes, and `/{name}` is not one{hint}");
            Problem::new(StatusCode::NOT_FOUND, "no-route", detail)
        })
    }

    /// The call for a request, still without an id.
    pub(crate) fn parse(&self, request: Request) -> Result<calls::Call, Problem> {
        let program = &self.active.program;
        let record = self.route(request.route)?;
        let text = str::from_utf8(request.body).map_err(|error| {
            Problem::invalid(format!(
                "body: byte {} is not UTF-8",
                error.valid_up_to() + 1
            ))
        })?;
        let text = if text.is_empty() { "{}" } else { text };
        let encode = if self.open.contains(request.route) {
            json::encode_open_request
        } else {
            json::encode_request
        };
        let body = encode(program, record, text).map_err(Problem::invalid)?;
        if body.len() > MAX_MESSAGE_BYTES {
            let detail = format!("body: as a message, it has more than {MAX_MESSAGE_BYTES} bytes");
            return Err(Problem::too_large(detail));
        }
        Ok(calls::Call {
            id: 0,
            version: self.active.id,
            caller: request.caller.to_owned(),
            key: request.key.to_vec(),
            fingerprint: program.types.fingerprint(record),
            body,
            checksum: match request.key {
                [] => 0,
                // A field that an open message skips may hold what `parse` refuses, such as a repeated key.
                _ => checksum(
                    request.route,
                    json::parse(text).unwrap_or_else(|_| text.into()),
                ),
            },
        })
    }

    /// A call that only looks its key up, for a request that an earlier version of the program may have accepted.
    pub(crate) fn repetition(&self, request: Request) -> Option<calls::Call> {
        let is_hidden = self
            .active
            .program
            .find_message(request.route)
            .is_some_and(|it| pasc_core::service::routes(&self.active.program).contains(&it))
            && self.route(request.route).is_err();
        if request.key.is_empty() || self.earlier.is_empty() || is_hidden {
            return None;
        }
        let body = json::parse(if request.body.is_empty() {
            "{}"
        } else {
            str::from_utf8(request.body).ok()?
        })
        .ok()?;
        Some(calls::Call {
            id: 0,
            version: NO_VERSION,
            caller: request.caller.to_owned(),
            key: request.key.to_vec(),
            checksum: checksum(request.route, body),
            fingerprint: 0,
            body: Vec::new(),
        })
    }

    /// Like [`Catalog::write`], but in the active version's form of the message if that can hold it.
    pub(crate) fn write_converted(
        &self,
        fingerprint: u64,
        body: &[u8],
        quotes_integers: bool,
        out: &mut String,
    ) -> Option<()> {
        let (active, (program, record)) = (&self.active.program, self.find(fingerprint)?);
        match active
            .find_fingerprint(fingerprint)
            .is_none()
            .then(|| converter(program, record, active, false))
        {
            Some(Ok((message, convert))) if let Some(body) = convert(body) => self.write(
                active.types.fingerprint(active.message_record(message)?),
                &body,
                quotes_integers,
                out,
            ),
            _ => self.write(fingerprint, body, quotes_integers, out),
        }
    }

    fn find(&self, fingerprint: u64) -> Option<(&Program, TypeId)> {
        self.versions()
            .map(|it| &it.program)
            .find_map(|it| Some((it, it.message_record(it.find_fingerprint(fingerprint)?)?)))
    }

    /// Appends `{"type": …, "body": …}`; `None` if no known version has this message.
    pub(crate) fn write(
        &self,
        fingerprint: u64,
        body: &[u8],
        quotes_integers: bool,
        out: &mut String,
    ) -> Option<()> {
        let (program, record) = self.find(fingerprint)?;
        let Type::Record { name, .. } = program.types.get(record)? else {
            return None;
        };
        out.push_str("{\"type\": ");
        json::quote(name, out);
        out.push_str(", \"body\": ");
        json::write_body(
            json::Style::Http(self.dialect(quotes_integers)),
            &program.types,
            record,
            body,
            out,
        )?;
        out.push('}');
        Some(())
    }
}

fn statuses(program: &Program) -> impl Iterator<Item = (u64, StatusCode)> {
    let marked = Marks::of(program).statuses;
    program.messages.iter().map(move |it| {
        let status = marked
            .get(&program.types.name(it.record))
            .and_then(|it| StatusCode::from_u16(*it).ok());
        (
            program.types.fingerprint(it.record),
            status.unwrap_or(StatusCode::OK),
        )
    })
}

/// The service stores this with a key, so it must not depend on the program's version, on spaces or on the order of fields.
fn checksum(route: &str, mut body: Json) -> u64 {
    body.sort_all_objects();
    let text = serde_json::to_vec(&body).unwrap_or_default();
    let hash = Sha256::new_with_prefix(route)
        .chain_update(" ")
        .chain_update(text)
        .finalize();
    u64::from_le_bytes(std::array::from_fn(|index| hash[index]))
}
