//! Source text with changes: diagnostics, or a program that the verifier accepts and every mode runs
//! alike.

use super::corpus::{self, Corpus};
use super::dice::Dice;
use super::modes::in_all;
use super::tally::Tally;
use super::{mutate, programs, tokens};
use pasc_lang::SourceFile;
use pasc_vm::verify::Verified;

/// Compiling takes much longer than handling a message.
const MORE_MESSAGES: usize = 20;

/// A changed text.
pub(crate) fn case(corpus: &Corpus, dice: &mut Dice, tally: &mut Tally) {
    let mut text = corpus.text(dice).to_owned();
    for _ in 0..=dice.below(2) {
        match dice.below(4) {
            0 => mutate::text(&mut text, corpus.text(dice), dice),
            1 => tokens::insert(&mut text, corpus.text(dice), dice),
            _ => tokens::mutate(&mut text, dice),
        }
    }
    run(text, dice, tally);
}

/// Compiles a text and, if it is a program, lets it handle messages. Returns whether it is one.
pub(crate) fn run(text: String, dice: &mut Dice, tally: &mut Tally) -> bool {
    let source = SourceFile::new("mutant.pasc", text);
    let compiled = match pasc_lang::compile_with(&source, pasc_lang::Options::with_tests) {
        Ok(compiled) => compiled,
        Err(diagnostics) => {
            tally.count("sources refused");
            assert!(diagnostics.iter().any(pasc_lang::Diagnostic::is_error));
            for diagnostic in &diagnostics {
                assert!(diagnostic.span.end as usize <= source.text.len());
                pasc_lang::render(diagnostic, &source);
            }
            return false;
        }
    };
    tally.count("sources compiled");
    let program = Verified::new(&compiled.program).expect("what the compiler makes is verified");
    let mut case = programs::case(program, dice, false);
    let more = (0..MORE_MESSAGES).map(|_| corpus::frame(&compiled.program, dice));
    case.inputs.extend(more);
    let _ = in_all(&case, tally);
    true
}
