//! Generates the parser from `src/syntax/grammar.lalrpop`, and again only when that file changes.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    lalrpop::Configuration::new()
        .use_cargo_dir_conventions()
        .emit_rerun_directives(true)
        .process()
}
