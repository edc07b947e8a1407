//! Where the frames for each address go.
//!
//! A receiver refuses a frame that is not addressed to it, so a damaged route can only lose messages. The audit keeps that
//! from going on unnoticed.

use pasc_host::guard::{Damaged, checksum};
use std::collections::HashMap;

/// Where a frame goes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Route {
    Host,
    Process(usize),
    Link(usize),
    Client(usize),
    Guest(usize),
    /// Another thread of this process, such as an HTTP server.
    Front,
}

#[derive(Default)]
pub struct Routes {
    table: HashMap<Vec<u8>, Route>,
    /// The checksums of all entries, combined with XOR.
    checksum: u64,
}

impl Routes {
    pub fn get(&self, address: &[u8]) -> Option<Route> {
        self.table.get(address).copied()
    }

    pub fn insert(&mut self, address: &[u8], route: Route) {
        self.remove(address);
        self.checksum ^= checksum(&(address, route));
        self.table.insert(address.to_vec(), route);
    }

    pub fn remove(&mut self, address: &[u8]) {
        if let Some(route) = self.table.remove(address) {
            self.checksum ^= checksum(&(address, route));
        }
    }

    /// Looks every address up, which also checks the table's index. Returns how many there are.
    pub(crate) fn audit(&self) -> Result<usize, Damaged> {
        let entries = self
            .table
            .keys()
            .filter_map(|address| self.table.get_key_value(address));
        match entries.fold(0, |sum, entry| sum ^ checksum(&entry)) == self.checksum {
            true => Ok(self.table.len()),
            false => Err(Damaged("a route")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_route_is_noticed_even_after_it_was_removed() {
        let mut routes = Routes::default();
        routes.insert(b"a", Route::Client(4));
        routes.insert(b"a", Route::Link(0));
        assert_eq!(routes.audit(), Ok(1));
        routes.table.insert(b"a".to_vec(), Route::Link(1));
        assert!(routes.audit().is_err());
        routes.remove(b"a");
        assert!(routes.audit().is_err());
    }
}
