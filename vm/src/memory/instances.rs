//! A lane's instances of the extensions that its program has called.

use crate::extension::{Extension, instantiate};
use std::sync::Mutex;

#[derive(Default)]
pub(crate) struct Instances {
    /// Never locked; the mutex only lets a process be `Sync`.
    by_name: Mutex<Vec<(String, Box<dyn Extension>)>>,
    /// Whether the current message has called any.
    is_used: bool,
}

impl Instances {
    /// The next call is the first of a message.
    #[inline(always)]
    pub(crate) fn end_message(&mut self) {
        self.is_used = false;
    }

    /// The instance with this name, unless the host has no such extension.
    pub(crate) fn get(&mut self, name: &str) -> Option<&mut dyn Extension> {
        let by_name = self.by_name.get_mut().ok()?;
        if !std::mem::replace(&mut self.is_used, true) {
            by_name.iter_mut().for_each(|(_, it)| it.reset());
        }
        let known = by_name.iter().position(|(it, _)| it == name);
        let index = known.unwrap_or(by_name.len());
        if known.is_none() {
            by_name.push((name.to_owned(), instantiate(name)?));
        }
        Some(by_name.get_mut(index)?.1.as_mut())
    }
}

/// Lanes are cloned between messages, when a new instance is as good as a used one.
#[cfg(pasc_probe)]
impl Clone for Instances {
    fn clone(&self) -> Instances {
        Instances::default()
    }
}

impl std::fmt::Debug for Instances {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Instances")
    }
}
