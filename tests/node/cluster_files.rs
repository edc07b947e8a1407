//! The schema of cluster files, its errors, and its reference page.

use crate::common::{content, file, folder, pasc};
use pasc_host::cluster_file::parse;
use std::collections::{BTreeMap, BTreeSet};

const SMALLEST: &str = "name = 'a'\n[[process]]\nname = 'a'\nprogram = 'a.pasc'\n";

fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The keys that an error offers in place of an unknown one.
fn offered<'e>(error: &'e str, unknown: &str) -> Vec<&'e str> {
    let rest = error.split_once(&format!("unknown field `{unknown}`"));
    let list = rest.and_then(|(_, rest)| rest.split(" in `").next());
    quoted(list.unwrap_or_default()).collect()
}

/// The path of every key, with the headers that open its table. A key is a table if it refuses an unknown key inside it.
fn schema_keys() -> BTreeMap<String, String> {
    let mut keys = BTreeMap::new();
    let mut tables = vec![(String::new(), String::new())];
    while let Some((prefix, headers)) = tables.pop() {
        let error = parse(format!("{headers}unknown = 1").parse().unwrap()).unwrap_err();
        for key in offered(&error, "unknown") {
            let path = format!("{prefix}{key}");
            tables.push((format!("{path}."), format!("{headers}[{path}]\n")));
            tables.push((format!("{path}."), format!("{headers}[[{path}]]\n")));
            keys.entry(path).or_insert(headers.clone());
        }
    }
    assert!(keys.contains_key("clients.operation.weight"), "{keys:?}");
    keys
}

/// The tables that headings name, and the keys in the first column below them.
fn documented_keys() -> BTreeSet<String> {
    let mut keys = BTreeSet::new();
    let (mut prefix, mut lists_keys) = (String::new(), false);
    for line in content("docs/reference/cluster-files.md").lines() {
        if line.starts_with('#')
            && let Some(header) = quoted(line).next()
        {
            let table = header.trim_matches(['[', ']']);
            keys.insert(table.to_owned());
            prefix = format!("{table}.");
        }
        match line.split('|').nth(1) {
            None => lists_keys = false,
            Some(" key ") => lists_keys = true,
            Some(cell) if lists_keys => keys.extend(quoted(cell).map(|key| prefix.clone() + key)),
            Some(_) => {}
        }
    }
    keys
}

#[test]
fn the_reference_page_has_exactly_the_keys_of_the_schema() {
    let known: BTreeSet<_> = schema_keys().into_keys().collect();
    let documented = documented_keys();
    let (missing, extra) = (&known - &documented, &documented - &known);
    assert!(missing.is_empty(), "the page lacks {missing:?}");
    assert!(extra.is_empty(), "the schema lacks {extra:?}");
}

#[test]
#[ignore = "second tier: slow"]
fn the_error_for_any_misspelt_key_offers_the_right_one() {
    let folder = folder("cluster_files_misspelt");
    for (path, headers) in schema_keys() {
        let key = path.rsplit('.').next().unwrap();
        let cluster = file(&folder, "a.toml", format!("{headers}{key}x = 1"));
        let ran = pasc(&["check", &cluster]);
        let is_offered = offered(&ran.err, &format!("{key}x")).contains(&key);
        assert!(ran.code == 2 && is_offered, "{path}: {}", ran.err);
    }
}

#[test]
fn a_wrong_setting_is_refused_with_its_key() {
    let folder = folder("cluster_files_settings");
    let cluster = file(&folder, "a.toml", format!("{SMALLEST}replicated = true"));
    for (setting, expected) in [
        ("optimise=1", "in `optimise`"),
        ("directory_per_file=1", "in `directory_per_file`"),
        ("process.a.replicated=1", "in `process.replicated`"),
        ("faults.crashes=x", "in `faults.crashes`"),
        ("faults.power_cuts=x", "in `faults.power_cuts`"),
        ("extends=b.toml", "cannot change `extends`"),
        ("process.a-paxos.replicated=true", "cannot be `replicated`"),
    ] {
        let ran = pasc(&["sim", &cluster, "--set", setting]);
        assert!(ran.code == 2 && ran.err.contains(expected), "{}", ran.err);
    }
}

#[test]
fn fault_counts_are_read_and_limited() {
    let faults = |text: &str| {
        let config = parse(format!("faults = {text}\n{SMALLEST}").parse().unwrap())?;
        config.check().map(|()| config.faults)
    };
    for none in ["{}", "[]"] {
        assert_eq!(faults(none).unwrap().power_cuts.ends(), [0, 0]);
    }
    for key in [
        "power_cuts",
        "damaged_disks",
        "restarts",
        "disk_errors",
        "full_disks",
        "memory_shortages",
        "interruptions",
    ] {
        let read = faults(&format!("{{ {key} = [0, 2], pauses = 3 }}")).unwrap();
        assert_eq!(read.pauses.ends(), [3, 3]);
        let written = toml::Table::try_from(&read).unwrap();
        assert_eq!(written[key].to_string(), "[0, 2]");
        for wrong in ["100001", "[2, 1]"] {
            let error = faults(&format!("{{ {key} = {wrong} }}")).unwrap_err();
            assert!(error.contains(&format!("`faults.{key}`")), "{error}");
        }
    }
}
