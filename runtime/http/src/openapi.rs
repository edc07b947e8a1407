//! The OpenAPI 3.1 document of a program.

use crate::catalog::Catalog;
use crate::routes::{MOST_KEY_BYTES, MOST_WAIT_SECONDS};
use crate::schemas::{Schemas, integer, object, reference};
use pasc_host::replica::{Version, is_reserved};
use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Kind, Word};
use pasc_vm::program::MessageId;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeSet;

pub(crate) fn document(catalog: &Catalog, has_tokens: bool) -> Json {
    let Version {
        id, name, program, ..
    } = &catalog.active;
    let mut schemas = Schemas::new(program);
    let mut paths = json!({});
    for (name, message) in &catalog.routes {
        let body = program.message_record(*message).map(|ty| schemas.of(ty));
        paths[format!("/{name}")]["post"] = call(name, &body.unwrap_or_default());
    }
    paths["/mailbox"]["get"] = mailbox();
    add_replies(program, &mut schemas);
    schemas.add("pasc.Problem", problem());
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": name, "version": id.to_string(), "description": "Write integers without a point or an exponent." },
        "paths": paths,
        "components": { "schemas": schemas.components },
    });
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
        "content": { "application/problem+json": { "schema": reference("pasc.Problem") } },
    })
}

fn call(name: &str, body: &Json) -> Json {
    json!({
        "operationId": name,
        "parameters": [{
            "name": "Idempotency-Key",
            "in": "header",
            "description": "A call that is repeated with the same key runs once.",
            "schema": { "type": "string", "minLength": 1, "maxLength": MOST_KEY_BYTES },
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
            parameter("wait", "How many seconds to wait for a message.", MOST_WAIT_SECONDS as i64),
        ],
        "responses": {
            "200": { "description": "Further messages to the caller.", "content": content(&reference("pasc.Mailbox")) },
            "default": problems(),
        },
    })
}

/// Adds `pasc.Reply`, which is any message that the program sends, and `pasc.Mailbox`.
fn add_replies(program: &Program, schemas: &mut Schemas) {
    let (mut choices, mut mapping) = (Vec::new(), Map::new());
    for message in sent_messages(program) {
        let name = program.message_name(message);
        let body = program.message_record(message).map(|ty| schemas.of(ty));
        let reply = object(json!({ "type": { "type": "string", "enum": [name] }, "body": body }));
        let choice = reference(&schemas.add(&format!("pasc.Reply.{name}"), reply));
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
    let mailbox = object(json!({
        "letters": { "type": "array", "items": reference("pasc.Letter") },
        "cursor": integer(),
        "dropped": { "type": "boolean", "description": "Whether letters were lost before these." },
    }));
    schemas.add("pasc.Mailbox", mailbox);
}

fn sent_messages(program: &Program) -> BTreeSet<MessageId> {
    let (mut sent, mut code) = (BTreeSet::new(), program.code.iter());
    while let Some(word) = code.next() {
        match Instruction::decode(Word(*word)) {
            Some(Instruction::Send { message, .. }) => _ = sent.insert(message),
            // A signature follows, which may look like an instruction.
            Some(last) if last.opcode().kind() == Kind::End => _ = code.next(),
            _ => {}
        }
    }
    sent.retain(|message| !is_reserved(&program.message_name(*message)));
    sent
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
