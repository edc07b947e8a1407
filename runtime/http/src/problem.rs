//! Responses, and errors in the form of RFC 9457.

use crate::wire::Mismatch;
use hyper::StatusCode;
use hyper::header::{self, HeaderName};
use pasc_host::guard::{Damaged, Guarded};
use serde_json::{Value as Json, json};

/// A response before its headers are written.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Page {
    pub(crate) status: StatusCode,
    pub(crate) header: Option<(HeaderName, &'static str)>,
    pub(crate) body: String,
    pub(crate) is_problem: bool,
}

impl Page {
    pub(crate) fn new(status: StatusCode, body: String) -> Page {
        let header = None;
        Page {
            status,
            header,
            body,
            is_problem: false,
        }
    }
}

/// Why a request got no regular answer. Only one side's problem is passed on, so it has a checksum.
#[derive(Debug)]
pub(crate) struct Problem(Box<Guarded<Fields>>);

#[derive(Clone, PartialEq, Hash, Debug)]
struct Fields {
    status: StatusCode,
    header: Option<(HeaderName, &'static str)>,
    members: Json,
}

impl Fields {
    fn page(&self) -> Page {
        Page {
            status: self.status,
            header: self.header.clone(),
            body: format!("{}\n", self.members),
            is_problem: true,
        }
    }
}

impl Problem {
    /// `code` is for programs, and `detail` for people.
    pub(crate) fn new(status: StatusCode, code: &str, detail: impl AsRef<str>) -> Problem {
        let members = json!({
            "title": status.canonical_reason(),
            "status": status.as_u16(),
            "code": code,
            "detail": detail.as_ref(),
        });
        let header = match status {
            StatusCode::UNAUTHORIZED => Some((header::WWW_AUTHENTICATE, "Bearer")),
            StatusCode::SERVICE_UNAVAILABLE => Some((header::RETRY_AFTER, "1")),
            _ => None,
        };
        let fields = Fields {
            status,
            header,
            members,
        };
        Problem(Box::new(Guarded::new("an HTTP response", fields)))
    }

    pub(crate) fn invalid(detail: impl AsRef<str>) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "invalid", detail)
    }

    pub(crate) fn too_large(detail: impl AsRef<str>) -> Problem {
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
    }

    pub(crate) fn wrong_method(allowed: &'static str) -> Problem {
        let detail = format!("this route takes only {allowed}");
        Problem::new(StatusCode::METHOD_NOT_ALLOWED, "wrong-method", detail)
            .change(|fields| fields.header = Some((header::ALLOW, allowed)))
    }

    pub(crate) fn encoded() -> Problem {
        let detail = "Content-Encoding: send the body without one";
        Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "encoded", detail)
            .change(|fields| fields.header = Some((header::ACCEPT_ENCODING, "identity")))
    }

    pub(crate) fn unreadable() -> Problem {
        let detail =
            "pasc failed to read this request, which is a bug in pasc; the call did not run";
        Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "unreadable", detail)
    }

    pub(crate) fn busy() -> Problem {
        let detail = "the service is busy or has no quorum; the call did not run";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "busy", detail)
    }

    pub(crate) fn unanswered() -> Problem {
        let detail = "the service did not answer; the call may or may not have run, \
                      so repeat it with the same Idempotency-Key";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unanswered", detail)
    }

    pub(crate) fn with(self, name: &str, value: impl Into<Json>) -> Problem {
        let value = value.into();
        self.change(|fields| fields.members[name] = value.clone())
    }

    fn change(mut self, change: impl FnMut(&mut Fields)) -> Problem {
        // A damaged problem stays damaged, and `page` reports it.
        let _ = self.0.change(change);
        self
    }

    /// For metrics.
    pub(crate) fn status(&self) -> StatusCode {
        self.0.unchecked().status
    }

    pub(crate) fn page(&self) -> Result<Page, Damaged> {
        self.0.get().map(Fields::page)
    }
}

impl PartialEq for Problem {
    fn eq(&self, other: &Problem) -> bool {
        self.0.unchecked() == other.0.unchecked()
    }
}

/// For a problem that each side makes for itself.
impl From<Problem> for Page {
    fn from(problem: Problem) -> Page {
        problem.0.unchecked().page()
    }
}

/// This only ends the handling of the request. The damaged connection sends nothing.
impl From<Mismatch> for Problem {
    fn from(_: Mismatch) -> Problem {
        Problem::unanswered()
    }
}
