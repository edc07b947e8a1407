//! The keys of `zoo.cfg` that become parameters of the server, with ZooKeeper's defaults.

use super::properties::Properties;
use pasc_console::exit::Failed;
use toml::{Table, Value};

const LEAST: i64 = i32::MIN as i64;
const MOST: i64 = i32::MAX as i64;
/// The server's messages must have room for several packets of this length.
const LONGEST_PACKET: i64 = 16 << 20;
const DEFAULT_TICK_MS: i64 = 3000;

const LIMITS: [(&str, &str); 2] = [("initLimit", "init_limit"), ("syncLimit", "sync_limit")];
const MILLISECONDS: [(&str, &str); 2] = [
    ("nio.sessionlessCnxnTimeout", "sessionless_timeout"),
    ("znode.container.checkIntervalMs", "cleaning"),
];
const FLAGS: [(&str, &str); 2] = [
    ("readonlymode.enabled", "read_only_mode"),
    ("enforceQuota", "enforce_quota"),
];

pub(super) fn take_parameters(properties: &mut Properties) -> Result<Table, Failed> {
    let mut params = toml::toml! {
        max_client_connections = 60
    };
    let mut set = |name: &str, value: Option<Value>| {
        params.extend(value.map(|value| (name.to_owned(), value)));
    };
    for (key, name) in LIMITS {
        let ticks = properties.number(key, LEAST..=MOST)?;
        set(name, ticks.filter(|it| *it > 0).map(Value::from));
    }
    // Like 0, a negative number means that there is no limit.
    let limit = |most: i64| Value::from(most.max(0));
    let each = properties.number("maxClientCnxns", LEAST..=MOST)?;
    set("max_client_connections", each.map(limit));
    let total = properties.lenient_number("maxCnxns", LEAST..=MOST)?;
    set("max_connections", total.map(limit));
    for (key, name) in MILLISECONDS {
        set(
            name,
            properties.lenient_number(key, 1..=MOST)?.map(duration),
        );
    }
    for (key, name) in FLAGS {
        set(
            name,
            Some(properties.lenient_flag(key).unwrap_or(false).into()),
        );
    }
    let may_reconfigure = properties.flag("reconfigEnabled")?.unwrap_or(false);
    set("reconfig_enabled", Some(may_reconfigure.into()));
    for (name, milliseconds) in timeouts(properties)? {
        set(name, Some(duration(milliseconds)));
    }
    let longest = properties.lenient_number("jute.maxbuffer", 1024..=LONGEST_PACKET)?;
    set("longest_packet", longest.map(Value::from));
    let subject = properties.text("X509AuthenticationProvider.superUser");
    set("super_subject", subject.map(Value::from));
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
