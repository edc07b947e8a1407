//! How long the syncs of the journal take. Only metrics show that, so a build without them measures nothing.

#[cfg(not(feature = "metrics"))]
pub(crate) use absent::{Histogram, sync_latency};
#[cfg(feature = "metrics")]
pub(crate) use prometheus::Histogram;

#[cfg(feature = "metrics")]
pub(crate) fn sync_latency() -> Option<Histogram> {
    const BUCKET_SECONDS: [f64; 12] = [
        0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0, 100.0,
    ];
    let options = prometheus::HistogramOpts::new(
        "pasc_sync_duration_seconds",
        "Time to write and sync a batch.",
    );
    Histogram::with_opts(options.buckets(BUCKET_SECONDS.into())).ok()
}

#[cfg(not(feature = "metrics"))]
mod absent {
    #[derive(Clone)]
    pub(crate) enum Histogram {}

    impl Histogram {
        pub(crate) fn observe(&self, _seconds: f64) {
            match *self {}
        }
    }

    pub(crate) fn sync_latency() -> Option<Histogram> {
        None
    }
}
