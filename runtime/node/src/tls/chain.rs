//! The way from a certificate through its issuers to a trusted authority.
//!
//! It follows names, so it also exists where verification fails. It serves dates and explanations, and proves nothing.

use super::certificate::Certificate;
use std::time::SystemTime;

/// The TLS library follows no longer chains.
const MAX_CERTIFICATES: usize = 8;

pub(super) struct Chain<'c> {
    /// The holder's certificate and its issuers, as far as the holder has them.
    pub(super) presented: Vec<&'c Certificate>,
    /// The index of the trusted certificate that has issued the last of them.
    pub(super) authority: Option<usize>,
}

impl<'c> Chain<'c> {
    /// Of several issuers with the same name, it takes one that `has_signed`, is valid, and lasts longest.
    pub(super) fn follow(
        own: &'c Certificate,
        others: &'c [Certificate],
        trusted: &'c [Certificate],
        has_signed: impl Fn(&Certificate, &Certificate) -> bool,
    ) -> Chain<'c> {
        let (mut presented, mut last, now) = (vec![own], own, SystemTime::now());
        let authority = loop {
            let is_new = |it: &&Certificate| presented.iter().all(|old| old.der != it.der);
            let may_go_on = !last.is_self_signed() && presented.len() < MAX_CERTIFICATES;
            let others = others.iter().filter(|it| may_go_on && is_new(it));
            let trusted = trusted.iter().enumerate();
            let candidates = others
                .map(|it| (None, it))
                .chain(trusted.map(|(index, it)| (Some(index), it)));
            let issuers = candidates.filter(|(_, it)| it.subject == last.issuer);
            let best = issuers.max_by_key(|(index, it)| {
                let is_valid = (it.begins..=it.expires).contains(&now);
                (has_signed(it, last), is_valid, index.is_some(), it.expires)
            });
            match best {
                Some((None, issuer)) => last = issuer,
                Some((index, issuer)) => break index.filter(|_| has_signed(issuer, last)),
                None => break None,
            }
            presented.push(last);
        };
        Chain {
            presented,
            authority,
        }
    }
}
