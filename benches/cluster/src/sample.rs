//! The results of a measurement.

use serde_json::{Value, json};

pub struct Sample {
    pub per_second: f64,
    /// The median.
    pub latency_ms: f64,
    /// Processor time of all servers per operation, without the clients.
    pub cpu_us: f64,
}

impl Sample {
    /// The format that `benches/plots` reads.
    pub fn json(&self, group: &str, system: &str, clients: usize) -> Value {
        json!({
            "group": group,
            "system": system,
            "x": clients,
            "per_second": self.per_second,
            "latency_ms": self.latency_ms,
            "cpu_us": self.cpu_us,
        })
    }
}

/// The middle of the values.
pub fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}
