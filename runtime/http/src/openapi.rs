//! The OpenAPI 3.1 document of a program.

use crate::catalog::Catalog;
use crate::schemas::{Schemas, integer, object, reference};
use pasc_core::service::{Version, is_reserved, sent_messages};
use pasc_vm::Program;
use pasc_vm::program::marks::Marks;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const MAX_KEY_BYTES: usize = 255;
pub(crate) const MAX_WAIT_SECONDS: u64 = 60;
const PROBLEM_TYPE: &str = "application/problem+json";
const INTEGERS: &str = "Write integers without a point or an exponent, or as strings. With the header `Pasc-Integers: string`, messages and this document have them as strings.";

pub(crate) fn document(catalog: &Catalog, has_tokens: bool, quotes_integers: bool) -> Json {
    let Version {
        id, name, program, ..
    } = &catalog.active;
    let mut schemas = Schemas::new(program, catalog.dialect(quotes_integers));
    let marks = Marks::of(program);
    let mut paths = json!({});
    for (name, message) in &catalog.routes {
        let body = program.message_record(*message).map(|ty| {
            if marks.open.contains(name) {
                schemas.of_open(ty)
            } else {
                schemas.of(ty)
            }
        });
        paths[format!("/{name}")]["post"] = call(name, &body.unwrap_or_default());
    }
    paths["/mailbox"]["get"] = mailbox();
    paths["/mailbox"]["delete"] = acknowledgement();
    for (status, replies) in add_replies(program, &marks, &mut schemas) {
        let response = response_with(status, replies, &mut schemas);
        for (name, _) in &catalog.routes {
            paths[format!("/{name}")]["post"]["responses"][status.to_string()] = response.clone();
        }
    }
    schemas.add("pasc.Problem", problem());
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": name, "version": id.to_string(), "description": INTEGERS },
        "paths": paths,
        "components": { "schemas": schemas.components },
    });
    if !marks.internal.is_empty() {
        document["x-pasc-internal-messages"] = json!(marks.internal);
    }
    if has_tokens {
        document["components"]["securitySchemes"] =
            json!({ "token": { "type": "http", "scheme": "bearer" } });
        document["security"] = json!([{ "token": [] }]);
    }
    document
}

fn content(schema: &Json) -> Json {
    json!({ "application/json": { "schema": schema } })
}

fn problems() -> Json {
    json!({
        "description": "A problem; `code` says which.",
        "content": { PROBLEM_TYPE: { "schema": reference("pasc.Problem") } },
    })
}

/// The response for a status that the program gives to these replies. The server may use the same status for a problem, and most
/// generators read only the first media type. So the schema of that one also admits a problem.
fn response_with(status: u16, mut replies: Vec<Json>, schemas: &mut Schemas) -> Json {
    let may_be_problem = status >= 400;
    replies.extend(may_be_problem.then(|| reference("pasc.Problem")));
    let schema = match <[Json; 1]>::try_from(replies) {
        Ok([reply]) => reply,
        Err(choices) => {
            let name = format!("pasc.Status{status}");
            reference(&schemas.add(&name, json!({ "oneOf": choices })))
        }
    };
    let mut content = content(&schema);
    if may_be_problem {
        content[PROBLEM_TYPE] = json!({ "schema": reference("pasc.Problem") });
    }
    json!({ "description": "A reply to which the program gives this status.", "content": content })
}

fn call(name: &str, body: &Json) -> Json {
    json!({
        "operationId": name,
        "parameters": [{
            "name": "Idempotency-Key",
            "in": "header",
            "description": "A call that is repeated with the same key runs once.",
            "schema": { "type": "string", "minLength": 1, "maxLength": MAX_KEY_BYTES },
        }],
        "requestBody": { "required": true, "content": content(body) },
        "responses": {
            "200": { "description": "The reply.", "content": content(&reference("pasc.Reply")) },
            "204": { "description": "The call ran, and there is no reply." },
            "default": problems(),
        },
    })
}

fn mailbox() -> Json {
    let parameter = |name, description, most: i64| {
        let schema = json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": most, "default": 0 });
        json!({ "name": name, "in": "query", "description": description, "schema": schema })
    };
    json!({
        "operationId": "readMailbox",
        "parameters": [
            parameter("after", "The `cursor` of the last response.", i64::MAX),
            parameter("wait", "How many seconds to wait for a message.", MAX_WAIT_SECONDS as i64),
        ],
        "responses": {
            "200": { "description": "Further messages to the caller.", "content": content(&reference("pasc.Mailbox")) },
            "default": problems(),
        },
    })
}

fn acknowledgement() -> Json {
    let schema = json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": i64::MAX });
    json!({
        "operationId": "acknowledgeLetters",
        "parameters": [{ "name": "through", "in": "query", "required": true, "description": "The `cursor` of the last letter to remove.", "schema": schema }],
        "responses": { "204": { "description": "The letters are removed." }, "default": problems() },
    })
}

/// Adds `pasc.Reply`, which is any message that the program sends, and `pasc.Mailbox`. Returns the replies for each status but 200.
fn add_replies(
    program: &Program,
    marks: &Marks,
    schemas: &mut Schemas,
) -> BTreeMap<u16, Vec<Json>> {
    let (mut choices, mut mapping, mut by_status) =
        (Vec::new(), Map::new(), BTreeMap::<_, Vec<_>>::new());
    let is_shown = |name: &str, is_to_self| {
        !(is_reserved(name) || is_to_self && marks.internal.contains(name))
    };
    let sent = sent_messages(program)
        .into_iter()
        .filter(|it| is_shown(&program.message_name(it.0), it.1));
    for message in BTreeSet::from_iter(sent.map(|it| it.0)) {
        let name = program.message_name(message);
        let body = program.message_record(message).map(|ty| schemas.of(ty));
        let reply = object(json!({ "type": { "type": "string", "enum": [name] }, "body": body }));
        let choice = reference(&schemas.add(&format!("pasc.Reply.{name}"), reply));
        if let Some(status) = marks.statuses.get(&name).filter(|it| **it != 200) {
            by_status.entry(*status).or_default().push(choice.clone());
        }
        mapping.insert(name, choice["$ref"].clone());
        choices.push(choice);
    }
    let reply = match choices.is_empty() {
        true => json!({ "type": "object" }),
        false => {
            json!({ "oneOf": choices, "discriminator": { "propertyName": "type", "mapping": mapping } })
        }
    };
    schemas.add("pasc.Reply", reply);
    let letter = json!({ "cursor": integer(), "message": reference("pasc.Reply") });
    schemas.add("pasc.Letter", object(letter));
    let mut mailbox = object(json!({
        "letters": { "type": "array", "items": reference("pasc.Letter") },
        "cursor": integer(),
        "dropped": { "type": "boolean", "description": "Whether letters were lost before these." },
    }));
    mailbox["properties"]["restored"] =
        json!({ "type": "boolean", "description": "Present if `after` is from before a restore." });
    schemas.add("pasc.Mailbox", mailbox);
    by_status
}

fn problem() -> Json {
    let (text, number) = (json!({ "type": "string" }), json!({ "type": "integer" }));
    json!({
        "type": "object",
        "properties": {
            "title": text, "status": number, "code": text, "detail": text,
            "file": text, "line": number, "column": number,
        },
        "required": ["title", "status", "code", "detail"],
    })
}
