//! Turns the service's answers into responses.

use crate::catalog::Catalog;
use crate::problem::{Page, Problem};
use hyper::StatusCode;
use pasc_core::service::calls::{Answer, Mail, Outcome};
use pasc_traces::numbers;

/// The response to a call.
pub(crate) fn reply(catalog: &Catalog, answer: &Answer, quotes_integers: bool) -> Page {
    if answer.outcome != Outcome::Replied {
        return without_reply(answer);
    }
    let mut body = String::with_capacity(answer.body.len() + 128);
    match catalog.write(answer.fingerprint, answer.body, quotes_integers, &mut body) {
        Some(()) => Page::new(catalog.status(answer.fingerprint), body + "\n"),
        None => {
            let detail =
                "the call ran, but its reply belongs to a version of the program that is gone";
            Problem::new(StatusCode::GONE, "reply-gone", detail).into()
        }
    }
}

fn without_reply(answer: &Answer) -> Page {
    let problem = match answer.outcome {
        Outcome::Replied | Outcome::Silent | Outcome::Unhandled => {
            return Page::new(StatusCode::NO_CONTENT, String::new());
        }
        Outcome::Failed => runtime_error(&String::from_utf8_lossy(answer.body)),
        Outcome::Refused => Problem::invalid("body: the message is too large for the program"),
        Outcome::KeyReused => {
            let detail = "Idempotency-Key: a different call has already used this key";
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "key-reused", detail)
        }
        Outcome::Outdated | Outcome::Busy => Problem::busy(),
        Outcome::Full if !answer.body.is_empty() => {
            let detail = format!(
                "too many messages are waiting for `{}`, so the call changed nothing; try again later",
                String::from_utf8_lossy(answer.body)
            );
            Problem::new(StatusCode::INSUFFICIENT_STORAGE, "mailbox-full", detail)
        }
        Outcome::Full => {
            let detail = "the service has no room left; the call did not run";
            Problem::new(StatusCode::INSUFFICIENT_STORAGE, "full", detail)
        }
    };
    problem.into()
}

/// `text` has three lines: the code, the place and the cause.
fn runtime_error(text: &str) -> Problem {
    let mut lines = text.splitn(3, '\n');
    let [code, place, cause] = [(); 3].map(|()| lines.next().unwrap_or_default());
    let mut parts = place.rsplitn(3, ':');
    let [column, line] = [(); 2].map(|()| parts.next().and_then(|it| it.parse::<u32>().ok()));
    // Callers have no business with the server's directories.
    let file = parts.next().and_then(|path| path.rsplit('/').next());
    let problem = |place: &str| {
        let detail = format!("the handler failed{place}, and changed nothing: {cause}");
        Problem::new(StatusCode::UNPROCESSABLE_ENTITY, code, detail)
    };
    match (file, line, column) {
        (Some(file), Some(line), Some(column)) => problem(&format!(" at {file}:{line}:{column}"))
            .with("file", file)
            .with("line", line)
            .with("column", column),
        _ => problem(""),
    }
}

fn mail<'a>(answer: &Answer<'a>) -> Option<Mail<'a>> {
    Mail::parse(answer.body).filter(|_| answer.outcome == Outcome::Replied)
}

/// Whether the mailbox has nothing new.
pub(crate) fn is_empty_mailbox(answer: &Answer) -> bool {
    mail(answer).is_some_and(|mail| mail.letters.is_empty() && !mail.has_gap)
}

/// The response to a read of the mailbox. A letter whose type is no longer known counts as dropped.
pub(crate) fn mailbox(
    catalog: &Catalog,
    answer: &Answer,
    after: u64,
    quotes_integers: bool,
) -> Page {
    let Some(Mail { letters, has_gap }) = mail(answer) else {
        return Problem::busy().into();
    };
    let last = letters.last().map_or(after, |letter| letter.cursor);
    let (cursor, is_restored) = Mail::with_cursor(answer.body)
        .and_then(|it| it.1)
        .unwrap_or((last, false));
    let restored = if is_restored {
        ", \"restored\": true"
    } else {
        ""
    };
    let readable = letters.iter().filter_map(|letter| {
        let mut text = format!(
            "{{\"cursor\": {}, \"message\": ",
            numbers::to_text(letter.cursor)
        );
        catalog.write_converted(letter.fingerprint, letter.body, quotes_integers, &mut text)?;
        Some(text + "}")
    });
    let readable = Vec::from_iter(readable);
    let (dropped, letters) = (
        has_gap || readable.len() < letters.len(),
        readable.join(", "),
    );
    let cursor = numbers::to_text(cursor);
    let body = format!(
        "{{\"letters\": [{letters}], \"cursor\": {cursor}, \"dropped\": {dropped}{restored}}}\n"
    );
    Page::new(StatusCode::OK, body)
}

/// The response to an acknowledgement.
pub(crate) fn acknowledgement(answer: &Answer) -> Page {
    match answer.outcome {
        Outcome::Silent => Page::new(StatusCode::NO_CONTENT, String::new()),
        Outcome::Outdated => {
            let detail = "through: this cursor is unknown, or from before a restore, so nothing was removed; read the mailbox again";
            Problem::new(StatusCode::CONFLICT, "stale-cursor", detail).into()
        }
        Outcome::Refused => Problem::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "busy",
            "letters can be acknowledged once all members run this release of pasc",
        )
        .into(),
        _ => Problem::busy().into(),
    }
}
