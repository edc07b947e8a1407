//! Which names are also known outside the source, so that renaming them affects saved state, other nodes or settings.

use std::collections::{BTreeMap, BTreeSet};

use super::symbol::Kind;
use crate::resolve::Files;
use crate::syntax::ast::{self, Event, ItemKind};

/// Where a name, or the type that declares it, is known.
#[derive(Clone, Copy, Default)]
pub(super) struct Exposure {
    is_stored: bool,
    is_sent: bool,
    is_setting: bool,
}

impl Exposure {
    pub(super) const STORED: Exposure = Exposure {
        is_stored: true,
        is_sent: false,
        is_setting: false,
    };
    pub(super) const SETTING: Exposure = Exposure {
        is_stored: false,
        is_sent: false,
        is_setting: true,
    };

    /// What a user has to know who renames a declaration of this kind.
    pub(super) fn warnings(self, kind: Kind, name: &str) -> impl Iterator<Item = String> {
        let stored = match kind {
            Kind::State => Some(format!(
                "Saved state knows `{name}` by its name. To upgrade a server, add `drop {name}` and copy the value in `on upgrade`."
            )),
            Kind::Timer => Some(format!(
                "Saved state knows the timer `{name}` by its name. To upgrade a server, add `drop timer {name}` and set the timer again in `on upgrade`."
            )),
            Kind::Field | Kind::Variant => Some(format!(
                "Saved state knows `{name}` by its name. To upgrade a server, convert the old values in `on upgrade`."
            )),
            // An upgrade does not compare the names of types.
            _ => None,
        };
        let sent = match kind {
            Kind::Record | Kind::Enum => format!(
                "`{name}` is part of a message, whose fingerprint on the wire changes with this name."
            ),
            _ => format!(
                "Messages on the wire know `{name}` by its name. Other nodes, hosts, clients and traces that use the old name no longer match."
            ),
        };
        let setting = format!(
            "Cluster files and `--param` know `{name}` by its name, so rename it there too."
        );
        let is_type = matches!(kind, Kind::Record | Kind::Enum | Kind::Message);
        let warnings = [
            stored.filter(|_| self.is_stored),
            self.is_sent.then_some(sent),
            (self.is_setting && !is_type).then_some(setting),
        ];
        warnings.into_iter().flatten()
    }
}

/// The names of the types that the state, the messages and the parameters of a program can contain.
pub(super) struct Exposures<'a> {
    stored: BTreeSet<&'a str>,
    sent: BTreeSet<&'a str>,
    settings: BTreeSet<&'a str>,
}

impl<'a> Exposures<'a> {
    pub(super) fn new(files: &'a Files, types: &BTreeMap<&'a str, &'a ItemKind>) -> Self {
        let (mut stored, mut sent, mut settings) = (Vec::new(), Vec::new(), Vec::new());
        let mut messages = Vec::new();
        for item in files.parts.iter().flat_map(|part| &part.program.items) {
            match &item.kind {
                ItemKind::State(variables) => stored.extend(variables.iter().map(|it| &it.ty)),
                ItemKind::Timer(timer) => stored.extend(&timer.key),
                ItemKind::Handler(ast::Handler {
                    event: Event::Upgrade(_, old),
                    ..
                }) => stored.extend(old),
                ItemKind::Migration(migration) => stored.extend(&migration.old),
                ItemKind::Message(message) => {
                    messages.push(&*message.name.text);
                    sent.extend(message.fields.iter().map(|it| &it.ty));
                }
                ItemKind::Param(param) => settings.push(&param.ty),
                _ => {}
            }
        }
        let [stored, mut sent, settings] = [stored, sent, settings].map(|it| reached(it, types));
        sent.extend(messages);
        Exposures {
            stored,
            sent,
            settings,
        }
    }

    pub(super) fn of(&self, ty: &str) -> Exposure {
        Exposure {
            is_stored: self.stored.contains(ty),
            is_sent: self.sent.contains(ty),
            is_setting: self.settings.contains(ty),
        }
    }
}

fn reached<'a>(
    mut wanted: Vec<&'a ast::Type>,
    types: &BTreeMap<&'a str, &'a ItemKind>,
) -> BTreeSet<&'a str> {
    let mut names = BTreeSet::new();
    while let Some(ty) = wanted.pop() {
        wanted.extend(&ty.arguments);
        let name = ty.name.text.as_str();
        match types.get(name).filter(|_| names.insert(name)) {
            Some(ItemKind::Record(it) | ItemKind::Message(it)) => {
                wanted.extend(it.fields.iter().map(|field| &field.ty));
            }
            Some(ItemKind::Alias(it)) => wanted.push(&it.ty),
            Some(ItemKind::Enum(it)) => wanted.extend(it.variants.iter().flat_map(|it| &it.fields)),
            _ => {}
        }
    }
    names
}
