//! The status of a node as Prometheus metrics.

use super::report::Status;
use crate::hardware::HardwareStatus;
use crate::tally::Count;
use pasc_core::node::ProcessStatus;
use pasc_vm::Value;
use prometheus::TextEncoder;
use prometheus::core::Collector;
use prometheus::proto::{Counter, Gauge, LabelPair, Metric, MetricFamily, MetricType};
use std::collections::BTreeMap;

pub(super) fn render(status: &Status) -> prometheus::Result<String> {
    let mut out = Families::default();
    out.add_node(status);
    out.add_causes(status);
    out.add_hardware(&status.hardware);
    for link in status.links.iter().filter(|it| !it.outside) {
        for (name, help, value) in [
            (
                "link_connected",
                "Whether the link to a node is up.",
                link.connected.into(),
            ),
            (
                "link_encrypted",
                "Whether the link to a node is up and uses TLS.",
                link.encrypted.into(),
            ),
            (
                "link_busy",
                "Whether a node says that it is busy.",
                link.busy.into(),
            ),
            (
                "link_waiting_bytes",
                "Bytes not yet sent to a node.",
                link.waiting_bytes,
            ),
            (
                "link_lost_total",
                "Messages to a node that were dropped or never acknowledged.",
                link.lost,
            ),
        ] {
            out.add(name, help, &[("node", &link.node)], value as f64);
        }
    }
    for (file, expires) in &status.certificates_expire {
        let (name, help) = (
            "certificate_expiry_timestamp_seconds",
            "When the first certificate in use from a file expires.",
        );
        out.add(name, help, &[("file", file)], *expires as f64);
    }
    for (index, process) in status.processes.iter().enumerate() {
        out.add_process(process, status.restarts.earlier.runtime_errors(index));
        for (name, value) in &process.fields {
            out.add_field(&process.address, name, value);
        }
    }
    let latency = status.sync_latency.iter().flat_map(Collector::collect);
    // Servers beside the node, such as the one for HTTP, register theirs with the library.
    let collected = latency.chain(prometheus::gather());
    let families: Vec<_> = out.0.into_values().chain(collected).collect();
    TextEncoder::new().encode_to_string(&families)
}

#[derive(Default)]
struct Families(BTreeMap<String, MetricFamily>);

impl Families {
    fn add_node(&mut self, status: &Status) {
        let restarts = status.restarts;
        let earlier = |count| restarts.earlier.get(count);
        for (name, help, value) in [
            ("ready", "Whether the node can serve.", status.ready.into()),
            (
                "uptime_seconds",
                "Time since the last start or restart.",
                status.uptime_seconds,
            ),
            ("clients", "Open client connections.", status.clients),
            ("syncs_total", "Batches synced to disk.", status.syncs),
            ("copies_total", "States copied from peers.", status.copies),
            (
                "failed_copies_total",
                "Attempts to copy a state that failed.",
                status.failed_copies,
            ),
            (
                "alarms_total",
                "Alarms raised by programs.",
                earlier(Count::Alarms) + status.alarms,
            ),
            (
                "refused_links_total",
                "Links refused for a wrong identity.",
                earlier(Count::RefusedLinks) + status.refused_links,
            ),
            (
                "tls_refusals_total",
                "Connections and messages refused because of TLS.",
                earlier(Count::TlsRefusals) + status.tls_refusals,
            ),
            (
                "refused_connections_total",
                "Connections over the file limit.",
                status.refused_connections,
            ),
        ] {
            self.add(name, help, &[], value as f64);
        }
        self.add(
            "clock_offset_seconds",
            "Wall time minus elapsed time.",
            &[],
            status.clock_offset_seconds,
        );
        for (cause, count) in [
            ("trap", restarts.trap),
            ("hang", restarts.hang),
            ("crash", restarts.crash),
            ("memory", restarts.memory),
            ("bug", restarts.bug),
        ] {
            self.add(
                "restarts_total",
                "Automatic restarts.",
                &[("cause", cause)],
                count as f64,
            );
        }
        for (place, count) in [
            (
                "memory",
                restarts.trap + earlier(Count::MemoryFaults) + status.hardware.faults,
            ),
            ("disk", earlier(Count::DiskRepairs) + status.disk_repairs),
            ("replica", earlier(Count::Divergences) + status.divergences),
        ] {
            self.add(
                "corruptions_total",
                "Detected corruption.",
                &[("place", place)],
                count as f64,
            );
        }
    }

    /// Each cause of trouble has a metric of its own.
    fn add_causes(&mut self, status: &Status) {
        let earlier = |count| status.restarts.earlier.get(count);
        for (name, help, value) in [
            (
                "hardware_faulty",
                "Whether hardware faults have reached their limit.",
                status.hardware.faulty.into(),
            ),
            (
                "disk_stalled",
                "Whether writes are waiting for the disk.",
                status.disk_stalled.into(),
            ),
            (
                "disk_full",
                "Whether the disk is so full that the log uses its reserve.",
                status.disk_full.into(),
            ),
            (
                "memory_refusals_total",
                "Allocations and threads that were refused.",
                (earlier(Count::MemoryRefusals) + status.memory_refusals) as f64,
            ),
            (
                "busy_seconds_total",
                "Time in which the node was too busy to answer.",
                status.busy_seconds,
            ),
            (
                "environment_errors_total",
                "Names that did not resolve, and connections that could not be accepted.",
                (earlier(Count::EnvironmentErrors) + status.environment_errors) as f64,
            ),
        ] {
            self.add(name, help, &[], value);
        }
    }

    fn add_hardware(&mut self, hardware: &HardwareStatus) {
        for (part, seconds) in &hardware.scrubbed {
            let (name, help) = (
                "last_scrub_timestamp_seconds",
                "When the last complete check ended.",
            );
            self.add(name, help, &[("part", part)], *seconds as f64);
        }
        for repaired in &hardware.repairs {
            let copy = repaired.copy.to_string();
            let labels = [
                ("process", &*repaired.process),
                ("variable", &repaired.variable),
                ("copy", &copy),
            ];
            self.add(
                "repairs_total",
                "Repairs of the state.",
                &labels,
                repaired.count as f64,
            );
            let help = "The bit of its word that was repaired last.";
            self.add("last_repaired_bit", help, &labels, repaired.last_bit.into());
        }
        for (lane, core) in ["A", "B"]
            .into_iter()
            .zip(hardware.cores.into_iter().flatten())
        {
            self.add(
                "lane_core",
                "The processor of a lane.",
                &[("lane", lane)],
                core as f64,
            );
        }
    }

    fn add_process(&mut self, process: &ProcessStatus, earlier_errors: u64) {
        let own = ("process", process.address.as_str());
        for (outcome, count) in [
            ("handled", process.handled),
            ("unhandled", process.unhandled),
            ("refused", process.refused),
            ("failed", process.failed),
        ] {
            self.add(
                "inputs_total",
                "Inputs of a process.",
                &[own, ("outcome", outcome)],
                count as f64,
            );
        }
        self.add(
            "outputs_total",
            "Outputs of a process.",
            &[own],
            process.sent as f64,
        );
        self.add(
            "runtime_errors_total",
            "Handlers that failed.",
            &[own],
            (earlier_errors + process.failed) as f64,
        );
    }

    /// Adds a field of a reply to `Observe`, if it is a number or a map of numbers.
    fn add_field(&mut self, process: &str, field: &str, value: &Value) {
        let name = format!("program_{field}");
        let help = format!("The field `{field}` of the reply to `Observe`.");
        let own = ("process", process);
        match value {
            Value::Int(number) | Value::Duration(number) => {
                self.add(&name, &help, &[own], *number as f64)
            }
            Value::Float(number) => self.add(&name, &help, &[own], number.get()),
            Value::Bool(is) => self.add(&name, &help, &[own], f64::from(*is)),
            Value::Map(entries) => {
                for (key, value) in entries {
                    let key = match key {
                        Value::Text(key) | Value::Address(key) => key.clone(),
                        Value::Int(key) => key.to_string(),
                        _ => continue,
                    };
                    let number = match value {
                        Value::Int(number) => *number as f64,
                        Value::Float(number) => number.get(),
                        _ => continue,
                    };
                    self.add(&name, &help, &[own, ("key", &key)], number);
                }
            }
            _ => {}
        }
    }

    /// Adds a sample: a counter if its name ends in `_total`, otherwise a gauge.
    fn add(&mut self, name: &str, help: &str, labels: &[(&str, &str)], value: f64) {
        let family = self.0.entry(name.to_owned()).or_default();
        family.set_name(format!("pasc_{name}"));
        family.set_help(help.to_owned());
        let labels = labels.iter().map(|&(name, value)| {
            let mut label = LabelPair::default();
            label.set_name(name.to_owned());
            label.set_value(value.to_owned());
            label
        });
        let mut metric = Metric::from_label(labels.collect());
        if name.ends_with("_total") {
            let mut counter = Counter::default();
            counter.set_value(value);
            metric.set_counter(counter);
            family.set_field_type(MetricType::COUNTER);
        } else {
            let mut gauge = Gauge::default();
            gauge.set_value(value);
            metric.set_gauge(gauge);
            family.set_field_type(MetricType::GAUGE);
        }
        family.mut_metric().push(metric);
    }
}
