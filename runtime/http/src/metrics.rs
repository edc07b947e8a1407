//! What the node's `/metrics` say about the HTTP port.

use hyper::StatusCode;
use prometheus::{IntCounter, IntCounterVec, IntGauge, Opts};

pub(crate) struct Metrics {
    responses: IntCounterVec,
    /// Those with the status 200, which then need no lookup.
    successes: IntCounter,
    pub(crate) connections: IntGauge,
}

impl Metrics {
    pub(crate) fn register() -> prometheus::Result<Metrics> {
        let responses = Opts::new("pasc_http_responses_total", "HTTP responses, by status.");
        let responses = IntCounterVec::new(responses, &["code"])?;
        let metrics = Metrics {
            successes: responses.with_label_values(&[StatusCode::OK.as_str()]),
            responses,
            connections: IntGauge::new("pasc_http_connections", "Open HTTP connections.")?,
        };
        // These fail for a second server in one process, which then goes unreported.
        let _ = prometheus::register(Box::new(metrics.responses.clone()));
        let _ = prometheus::register(Box::new(metrics.connections.clone()));
        Ok(metrics)
    }

    pub(crate) fn count(&self, status: StatusCode) {
        match status {
            StatusCode::OK => self.successes.inc(),
            _ => self.responses.with_label_values(&[status.as_str()]).inc(),
        }
    }
}
