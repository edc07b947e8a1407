//! Prints each piece of advice once, although all members usually give the same.
//!
//! A problem begins with a clause that says what is wrong, which is always kept. The clauses and sentences after it explain and advise.

use std::collections::HashSet;

/// Takes the place of what has been said already.
const REFERENCE: &str = " (see above)";

/// The clauses that have been printed.
#[derive(Default)]
pub(super) struct Said(HashSet<String>);

impl Said {
    /// The problem without the clauses that have been printed before.
    pub(super) fn shorten(&mut self, problem: &str) -> String {
        let mut text = String::new();
        for (separator, clause) in clauses(problem) {
            let is_new = self.0.insert(clause.trim_end_matches('.').to_owned());
            if is_new || text.is_empty() {
                text.extend([separator, clause]);
            } else if !text.ends_with(REFERENCE) {
                text += REFERENCE;
            }
        }
        text
    }
}

/// Each clause with the separator before it. Text in backticks is never split.
fn clauses(text: &str) -> Vec<(&str, &str)> {
    let mut found = Vec::new();
    let mut separator = "";
    let mut start = 0;
    let mut is_quoted = false;
    for (index, character) in text.char_indices() {
        is_quoted ^= character == '`';
        let next = text.get(index..index + 2);
        if let Some(next @ (". " | "; ")) = next.filter(|_| !is_quoted) {
            found.push((separator, &text[start..index]));
            separator = next;
            start = index + next.len();
        }
    }
    found.push((separator, &text[start..]));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_keeps_its_first_clause_and_whatever_is_new() {
        let mut said = Said::default();
        let first = "no quorum; start the others. If they are lost, run `a; b. c`. Keep größe/n1.";
        assert_eq!(said.shorten(first), first);
        assert_eq!(said.shorten(first), "no quorum (see above)");
        assert_eq!(
            said.shorten(&first.replace("n1", "n2")),
            "no quorum (see above). Keep größe/n2."
        );
        assert_eq!(said.shorten("run `d; b. c`"), "run `d; b. c`");
    }
}
