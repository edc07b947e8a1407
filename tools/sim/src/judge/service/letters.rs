//! No letter leaves a reliable mailbox before some worker has read it, and the letters are those that the program alone sends.

use super::ServiceJudge;
use crate::check::history::Wrong;
use crate::judge::{Answered, Context, Ruling, violation};
use pasc_core::service::calls::Mail;
use std::collections::HashSet;

/// The letters that were read: their mailbox, their index in it, and the point at which they were sent.
#[derive(Default)]
pub(super) struct Letters(HashSet<(String, usize, usize)>);

impl ServiceJudge<'_> {
    pub(super) fn judge_letters(
        &mut self,
        context: &mut Context,
        node: usize,
        owner: &str,
        answered: &Answered,
    ) -> Ruling {
        let (Some(origin), Some(mail)) = (&answered.origin, Mail::parse(answered.answer.body))
        else {
            return Ok(());
        };
        self.reader
            .follow(&self.history, origin.point, self.service)
            .map_err(|flaw| self.explain_flaw(flaw))?;
        let Some(sent) = self.reader.letters.get(owner) else {
            return Ok(());
        };
        let identity = |index: usize| (owner.to_owned(), index, sent[index].point);
        let is_unread = |index: &usize| !self.letters.0.contains(&identity(*index));
        let unread = (0..sent.len()).find(is_unread).unwrap_or(sent.len());
        let is_read_from = |start: &usize| {
            if mail.letters.is_empty() {
                // A read that went through the log may have come before the last letters of its entry.
                return sent
                    .get(*start)
                    .is_none_or(|next| next.point == origin.point);
            }
            let expected = sent[*start..].iter().take(mail.letters.len());
            let given = mail.letters.iter();
            expected
                .map(|letter| (letter.fingerprint, &letter.body[..]))
                .eq(given.map(|letter| (letter.fingerprint, letter.body)))
        };
        let Some(start) = (0..=unread).rev().find(is_read_from) else {
            let text = format!(
                "on {}, the mailbox of `{owner}` lacks letter {}, which nobody has read, or has a wrong one",
                context.name(node),
                unread + 1
            );
            return Err(violation(Wrong::Kept, text));
        };
        for index in start..start + mail.letters.len() {
            if self.letters.0.insert(identity(index)) {
                context.count("letters");
            }
        }
        Ok(())
    }
}
