//! What the node's `/metrics` say about the HTTP port.

use hyper::StatusCode;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, Opts,
};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

const SECONDS: [f64; 12] = [
    0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0,
];

/// The metrics of one route, which then need no further lookup.
struct Route {
    calls: IntCounter,
    seconds: Histogram,
}

pub(crate) struct Metrics {
    calls: IntCounterVec,
    errors: IntCounterVec,
    seconds: HistogramVec,
    routes: RefCell<BTreeMap<String, Route>>,
    responses: IntCounterVec,
    /// Those with the status 200, which then need no lookup.
    successes: IntCounter,
    pub(crate) connections: IntGauge,
}

impl Metrics {
    pub(crate) fn register() -> prometheus::Result<Metrics> {
        let responses = Opts::new("pasc_http_responses_total", "HTTP responses, by status.");
        let responses = IntCounterVec::new(responses, &["code"])?;
        let errors = Opts::new(
            "pasc_http_call_errors_total",
            "Calls that got an error from pasc and no reply, by route and status.",
        );
        let seconds = HistogramOpts::new(
            "pasc_http_call_seconds",
            "The time from the headers of a call to its response, by route.",
        );
        let metrics = Metrics {
            calls: IntCounterVec::new(
                Opts::new("pasc_http_calls_total", "Calls, by route."),
                &["route"],
            )?,
            errors: IntCounterVec::new(errors, &["route", "code"])?,
            seconds: HistogramVec::new(seconds.buckets(SECONDS.into()), &["route"])?,
            routes: RefCell::default(),
            successes: responses.with_label_values(&[StatusCode::OK.as_str()]),
            responses,
            connections: IntGauge::new("pasc_http_connections", "Open HTTP connections.")?,
        };
        // These fail for a second server in one process, which then goes unreported.
        let _ = prometheus::register(Box::new(metrics.responses.clone()));
        let _ = prometheus::register(Box::new(metrics.connections.clone()));
        let _ = prometheus::register(Box::new(metrics.calls.clone()));
        let _ = prometheus::register(Box::new(metrics.errors.clone()));
        let _ = prometheus::register(Box::new(metrics.seconds.clone()));
        Ok(metrics)
    }

    /// `name` must be a route of the program, so that callers cannot add labels.
    pub(crate) fn count_call(&self, name: &str, error: Option<StatusCode>, time: Duration) {
        let mut routes = self.routes.borrow_mut();
        if !routes.contains_key(name) {
            routes.insert(
                name.to_owned(),
                Route {
                    calls: self.calls.with_label_values(&[name]),
                    seconds: self.seconds.with_label_values(&[name]),
                },
            );
        }
        let route = &routes[name];
        route.calls.inc();
        route.seconds.observe(time.as_secs_f64());
        if let Some(status) = error {
            self.errors
                .with_label_values(&[name, status.as_str()])
                .inc();
        }
    }

    pub(crate) fn count(&self, status: StatusCode) {
        match status {
            StatusCode::OK => self.successes.inc(),
            _ => self.responses.with_label_values(&[status.as_str()]).inc(),
        }
    }
}
