//! Describes the version that a member offers part by part, so that `pasc status` can say how two members differ.

use crate::service::offered_version;
use pasc_host::compact::Origin;
use pasc_vm::limits::Limits;
use pasc_vm::upgrade::{forces_rollback, unforced_identity};

/// The last part. It differs whenever any other does.
pub const OFFER_ID: &str = "the build of pasc";

/// The name of each part, and a value to compare.
pub fn describe_offer(origin: &Origin) -> Vec<(String, u64)> {
    let Some(version) = offered_version(origin) else {
        return Vec::new();
    };
    let mut parts = vec![
        (
            "the option `--force-rollback`".to_owned(),
            forces_rollback(&version.program).into(),
        ),
        ("the release of pasc".to_owned(), version.revision as u64),
        (
            "the program".to_owned(),
            unforced_identity(&version.program) >> 16,
        ),
        (
            "the service's name".to_owned(),
            crc32fast::hash(version.name.as_bytes()).into(),
        ),
    ];
    for (name, value) in &version.params {
        // A parameter can be a secret, so only a few bits of its hash leave the node.
        let hash = crc32fast::hash(&postcard::to_vec(value).unwrap_or_default()) as u16;
        parts.push((format!("the parameter `{name}`"), hash.into()));
    }
    for (name, default, ..) in Limits::TABLE {
        let value = version.limits.get(name).filter(|it| it != default);
        parts.extend(value.map(|it| (format!("the limit `{name}`"), it)));
    }
    parts.push((OFFER_ID.to_owned(), version.id));
    parts
}
