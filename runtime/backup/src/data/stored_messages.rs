//! Counts the messages that a service has stored. They are not variables of the program, so no migration can change them.

use super::source::active_version;
use pasc_console::report::grouped;
use pasc_core::service::module::{INBOX, KEYS, MAILBOXES, WAITING};
use pasc_vm::Value;
use pasc_vm::record::contents::{Contents, Item};
use std::collections::BTreeMap;

/// The fingerprints of the frames, letters or answers in a value. In each of these records, one comes right before the body.
fn count_fingerprints(value: &Value, counts: &mut BTreeMap<u64, u64>) {
    match value {
        Value::Record(fields)
            if let [.., Value::Int(fingerprint), Value::Bytes(_)] = &fields[..] =>
        {
            *counts.entry(*fingerprint as u64).or_default() += 1
        }
        Value::Record(parts) | Value::List(parts) => {
            parts.iter().for_each(|it| count_fingerprints(it, counts))
        }
        _ => {}
    }
}

/// One phrase for each kind that the state has, such as "letters (3 × `Payout`)".
pub fn stored_messages(state: &Contents) -> Vec<String> {
    let Some(active) = active_version(state) else {
        return Vec::new();
    };
    let name = |fingerprint| match active.program.find_fingerprint(fingerprint) {
        Some(message) => format!("`{}`", active.program.message_name(message)),
        None => "a message of an earlier version".to_owned(),
    };
    let parts = state.schema.whole_parts();
    let describe = |(kind, variables): (&str, &[&str])| {
        let mut counts = BTreeMap::new();
        for part in parts
            .iter()
            .filter(|it| variables.contains(&it.name.as_str()))
        {
            for Item::Whole(value) | Item::Element(value) | Item::Entry(_, value) in
                state.items(part).flatten()
            {
                count_fingerprints(&value, &mut counts);
            }
        }
        // An answer without a message has this one.
        counts.remove(&0);
        let mut by_name = BTreeMap::<String, u64>::new();
        counts.into_iter().for_each(|(fingerprint, count)| {
            *by_name.entry(name(fingerprint)).or_default() += count
        });
        let entries = Vec::from_iter(
            by_name
                .iter()
                .map(|(name, count)| format!("{} × {name}", grouped(*count))),
        );
        (!entries.is_empty()).then(|| format!("{kind} ({})", entries.join(", ")))
    };
    let kinds: [(&str, &[&str]); 3] = [
        ("waiting messages to `self`", &[WAITING, INBOX]),
        ("letters", &[MAILBOXES]),
        ("remembered replies", &[KEYS]),
    ];
    kinds.into_iter().filter_map(describe).collect()
}
