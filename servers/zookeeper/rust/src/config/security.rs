//! The security settings of `zoo.cfg`. TLS with PEM files becomes our own; any other setting keeps the server from starting,
//! because ignoring it could admit somebody whom ZooKeeper kept out.

use super::properties::{Properties, Property};
use pasc_console::exit::Failed;
use toml::Table;

/// A key is about security if it contains one of these, in any case. Plugins and later versions add keys, so a list of whole
/// keys would miss some.
const SIGNS: [&str; 16] = [
    "acl",
    "audit",
    "auth",
    "fips",
    "https",
    "jaas",
    "kerberos",
    "keystore",
    "password",
    "portunification",
    "sasl",
    "secur",
    "ssl",
    "superuser",
    "tls",
    "truststore",
];

/// Keys with such a sign that protect nothing, or ask for what the server does anyway.
const HARMLESS: [&str; 9] = [
    "enableEagerACLCheck",
    "netty.server.earlyDropSecureConnectionHandshakes",
    "oraclePath",
    "ssl.handshakeDetectionTimeoutMillis",
    "ssl.hostnameVerification",
    "ssl.quorum.clientAuth",
    "ssl.quorum.handshakeDetectionTimeoutMillis",
    "ssl.quorum.hostnameVerification",
    "sslQuorumReloadCertFiles",
];

/// The table `[tls]`, if the file asks for TLS between members. With `has_certificates`, ours replace ZooKeeper's.
pub(super) fn take_quorum_tls(
    properties: &mut Properties,
    has_certificates: bool,
) -> Result<Option<Table>, Failed> {
    let is_on = properties.flag("sslQuorum")? == Some(true);
    let accepts_both = properties.flag("portUnification")? == Some(true);
    if !is_on && !accepts_both {
        return Ok(None);
    }
    let mut tls = Table::new();
    if accepts_both {
        tls.insert("required".to_owned(), false.into());
    }
    for (store, keys) in [
        ("key", &["certificate", "key"][..]),
        ("trust", &["authority"]),
    ] {
        let store = format!("ssl.quorum.{store}Store");
        if has_certificates {
            let replaced = properties.take_if(|it| it.key.starts_with(&store));
            let warnings = replaced
                .iter()
                .map(|it| it.describe("has no effect, because of `--tls`"));
            properties.warnings.extend(warnings);
            continue;
        }
        let advice = "; or create certificates with `pasc cert init`, and add `--tls DIRECTORY`";
        let file = take_store(properties, &store, advice)?;
        tls.extend(
            keys.iter()
                .map(|key| ((*key).to_owned(), file.clone().into())),
        );
    }
    Ok(Some(tls))
}

/// The TLS keys of the `[[port]]` for `secureClientPort`.
pub(super) fn take_client_tls(properties: &mut Properties) -> Result<Table, Failed> {
    let policy = match properties.take("ssl.clientAuth") {
        None => "required",
        Some(property) => match property.value.to_lowercase().as_str() {
            "need" | "" => "required",
            "want" => "optional",
            "none" => "none",
            _ => return Err(property.invalid("`need`, `want` or `none`")),
        },
    };
    let key = take_store(properties, "ssl.keyStore", "")?;
    let certificate = key.clone();
    let mut port = toml::toml! {
        tls = true
        certificate = certificate
        key = key
        client_certificates = policy
    };
    if policy == "none" {
        let unused = properties.take_if(|it| it.key.starts_with("ssl.trustStore."));
        let warnings = unused.iter().map(|it| it.describe("has no effect"));
        properties.warnings.extend(warnings);
    } else {
        let authority = take_store(properties, "ssl.trustStore", "")?;
        port.insert("authority".to_owned(), authority.into());
    }
    Ok(port)
}

/// The path of a key store or trust store.
fn take_store(properties: &mut Properties, store: &str, advice: &str) -> Result<String, Failed> {
    let Some(location) = properties.take(&format!("{store}.location")) else {
        return Err(properties.error(format!("TLS needs `{store}.location`{advice}")));
    };
    let kind = properties.text(&format!("{store}.type"));
    let kind = kind.as_deref().filter(|kind| !kind.is_empty());
    let kind = kind.or(location.value.rsplit('.').next());
    if !kind.is_some_and(|kind| kind.eq_ignore_ascii_case("pem")) {
        let file = pasc_console::report::quoted(&location.value);
        let text = format!(
            "must be a PEM file. Convert it with `keytool -importkeystore -srckeystore {file} -destkeystore {store}.p12 \
             -deststoretype pkcs12` and `openssl pkcs12 -nodes -in {store}.p12 -out {store}.pem`, name that file, and set \
             `{store}.type=PEM`{advice}"
        );
        return Err(location.error(text));
    }
    // If the key is encrypted, the node says so.
    let passwords = properties.take_if(|it| it.key.starts_with(&format!("{store}.password")));
    let warnings = passwords.iter().map(|it| it.describe("has no effect"));
    properties.warnings.extend(warnings);
    Ok(location.path()?.to_string_lossy().into_owned())
}

/// Fails if one of the remaining keys is a security setting that is switched on. It names all of them, but no values.
pub(super) fn refuse_unsupported(properties: &mut Properties) -> Result<(), Failed> {
    let unsupported = properties.take_if(|it| is_about_security(&it.key) && !is_met(it));
    if unsupported.is_empty() {
        return Ok(());
    }
    let lines = unsupported
        .iter()
        .map(|it| it.describe("is not supported") + "\n  ");
    Err(Failed::usage(format!(
        "{}The server does not start rather than ignore a security setting. Remove each one that you can do without",
        lines.collect::<String>()
    )))
}

fn is_about_security(key: &str) -> bool {
    let lower = key.to_lowercase();
    SIGNS.iter().any(|sign| lower.contains(sign)) && !HARMLESS.contains(&key)
}

/// Whether the server behaves as the setting asks.
fn is_met(Property { key, value, .. }: &Property) -> bool {
    let value = value.to_lowercase();
    match key.replace("ssl.quorum.", "ssl.").as_str() {
        "DigestAuthenticationProvider.enabled" => value == "true",
        "DigestAuthenticationProvider.digestAlg" => value.replace('-', "") == "sha1",
        "ssl.authProvider" => value == "x509",
        // The server accepts TLS 1.2 and 1.3.
        "ssl.protocol" | "ssl.enabledProtocols" => value.contains("tlsv1.2"),
        _ if key.starts_with("authProvider.") => ["digest", "ip", "x509"].iter().any(|scheme| {
            value == format!("org.apache.zookeeper.server.auth.{scheme}authenticationprovider")
        }),
        _ => ["", "false", "no"].contains(&value.as_str()),
    }
}
