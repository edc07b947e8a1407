//! The keys of `zoo.cfg` that become parameters of the server, with ZooKeeper's defaults.

use super::properties::Properties;
use pasc_console::exit::Failed;
use toml::{Table, Value};

const MOST: i64 = i32::MAX as i64;
/// The server's messages must have room for several packets of this length.
const LONGEST_PACKET: i64 = 16 << 20;
const DEFAULT_TICK_MS: i64 = 3000;

/// Each key with its parameter and its least value.
const COUNTS: [(&str, &str, i64); 4] = [
    ("initLimit", "init_limit", 1),
    ("syncLimit", "sync_limit", 1),
    ("maxClientCnxns", "max_client_connections", 0),
    ("maxCnxns", "max_connections", 0),
];
const MILLISECONDS: [(&str, &str); 2] = [
    ("nio.sessionlessCnxnTimeout", "sessionless_timeout"),
    ("znode.container.checkIntervalMs", "cleaning"),
];
const FLAGS: [(&str, &str); 3] = [
    ("readonlymode.enabled", "read_only_mode"),
    ("reconfigEnabled", "reconfig_enabled"),
    ("enforceQuota", "enforce_quota"),
];

pub(super) fn take_parameters(properties: &mut Properties) -> Result<Table, Failed> {
    let mut params = toml::toml! {
        max_client_connections = 60
        portable_sessions = true
    };
    let mut set = |name: &str, value: Option<Value>| {
        params.extend(value.map(|value| (name.to_owned(), value)));
    };
    for (key, name, least) in COUNTS {
        set(name, properties.number(key, least..=MOST)?.map(Value::from));
    }
    for (key, name) in MILLISECONDS {
        set(name, properties.number(key, 1..=MOST)?.map(duration));
    }
    for (key, name) in FLAGS {
        set(name, Some(properties.flag(key)?.unwrap_or(false).into()));
    }
    for (name, milliseconds) in timeouts(properties)? {
        set(name, Some(duration(milliseconds)));
    }
    set(
        "longest_packet",
        longest_packet(properties)?.map(Value::from),
    );
    let digest = properties.text("DigestAuthenticationProvider.superDigest");
    set("super_digest", digest.map(Value::from));
    set("skip_acl", Some(skips_acl(properties).into()));
    let words = properties
        .text("4lw.commands.whitelist")
        .unwrap_or_default();
    let words = words.split(',').map(str::trim).filter(|it| !it.is_empty());
    set("whitelist", Some(words.collect::<Vec<_>>().into()));
    Ok(params)
}

fn duration(milliseconds: i64) -> Value {
    (milliseconds * 1000).into()
}

fn timeouts(properties: &mut Properties) -> Result<[(&'static str, i64); 3], Failed> {
    let tick = properties.number("tickTime", 1..=MOST)?;
    let tick = tick.unwrap_or(DEFAULT_TICK_MS);
    let mut limit = |key, ticks| {
        let given = properties.number(key, -1..=MOST)?.filter(|it| *it != -1);
        Ok::<_, Failed>(given.unwrap_or(ticks * tick).clamp(1, MOST))
    };
    let least = limit("minSessionTimeout", 2)?;
    let most = limit("maxSessionTimeout", 20)?;
    if least > most {
        let text = format!("`minSessionTimeout` is {least}, but `maxSessionTimeout` only {most}");
        return Err(properties.error(text));
    }
    Ok([
        ("tick", tick),
        ("min_session_timeout", least),
        ("max_session_timeout", most),
    ])
}

/// Java reads this number in hexadecimal too, which is how ZooKeeper's manual writes it.
fn longest_packet(properties: &mut Properties) -> Result<Option<i64>, Failed> {
    let Some(property) = properties.take("jute.maxbuffer") else {
        return Ok(None);
    };
    let number = match property.value.strip_prefix("0x") {
        Some(hex) => i64::from_str_radix(hex, 16),
        None => property.value.parse(),
    };
    match number {
        Ok(bytes @ 1024..=LONGEST_PACKET) => Ok(Some(bytes)),
        _ => Err(property.invalid(&format!("a number from 1024 to {LONGEST_PACKET}"))),
    }
}

/// Like ZooKeeper, only `yes` switches access lists off.
fn skips_acl(properties: &mut Properties) -> bool {
    let Some(property) = properties.take("skipACL") else {
        return false;
    };
    if !["yes", "no", "false"].contains(&property.value.as_str()) {
        let warning = property.describe("has no effect, because its value is not `yes`");
        properties.warnings.push(warning);
    }
    property.value == "yes"
}
