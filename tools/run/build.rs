//! Embeds the pages that `pasc explain` shows. `packaging/crates` gives the published crate a copy of them.

use std::error::Error;
use std::path::Path;

fn main() -> Result<(), Box<dyn Error>> {
    let folder = if Path::new("errors").is_dir() {
        "errors"
    } else {
        "../../docs/errors"
    };
    println!("cargo::rerun-if-changed={folder}");
    let mut rows = Vec::new();
    for entry in Path::new(folder).canonicalize()?.read_dir()? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if let Some(code) = name.strip_suffix(".md") {
            rows.push(format!("({code:?}, include_str!({path:?})),\n"));
        }
    }
    rows.sort();
    let table = format!("static PAGES: &[(&str, &str)] = &[\n{}];\n", rows.concat());
    let out = Path::new(&std::env::var("OUT_DIR")?).join("pages.rs");
    Ok(std::fs::write(out, table)?)
}
