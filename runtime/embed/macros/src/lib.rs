//! Compiles a pasc program while Rust code is built. Use it through `pasc_embed::include_program!`.

#![cfg(feature = "compiler")]

use pasc_lang::SourceFile;
use proc_macro::TokenStream;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use syn::{LitByteStr, LitStr};

/// Macros are not optimised, so deeply nested programs need more stack than rustc has.
const STACK_BYTES: usize = 256 << 20;

/// The bytes of the built program, given the path of its source within the package.
#[proc_macro]
pub fn build(input: TokenStream) -> TokenStream {
    let path = syn::parse_macro_input!(input as LitStr);
    let expanded = match compile_on_large_stack(path.value()) {
        Ok(Built { bytes, files }) => {
            let bytes = LitByteStr::new(&bytes, path.span());
            let files = files.iter().map(|file| file.to_string_lossy());
            // Including the sources makes Cargo rebuild when one of them changes.
            quote::quote!({ #(const _: &[u8] = ::core::include_bytes!(#files);)* #bytes })
        }
        Err(text) => syn::Error::new(path.span(), text).to_compile_error(),
    };
    expanded.into()
}

struct Built {
    bytes: Vec<u8>,
    files: Vec<PathBuf>,
}

fn compile_on_large_stack(name: String) -> Result<Built, String> {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").ok_or("CARGO_MANIFEST_DIR is not set")?;
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    let thread = thread.spawn(move || compile(&name, &Path::new(&package).join(&name)));
    let built = thread.map_err(|error| error.to_string())?.join();
    built.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn compile(name: &str, path: &Path) -> Result<Built, String> {
    let (source, files) = read(name, path)?;
    let compiled = pasc_lang::compile(&source).map_err(|diagnostics| {
        let shown = diagnostics.iter().map(|it| pasc_lang::render(it, &source));
        format!(
            "{name} does not compile\n\n{}",
            shown.collect::<Vec<_>>().join("\n")
        )
    })?;
    // The compiler's two runs share the text, so a bit that has flipped in it would reach both.
    if read(name, path)?.0 != source {
        return Err(format!("{name} changed while it was compiled; build again"));
    }
    let mut program = compiled.program;
    source.name_files(&mut program);
    let bytes = pasc_vm::file::write(&program).map_err(|error| format!("{name}: {error}"))?;
    Ok(Built { bytes, files })
}

/// A program with its modules, and the paths of them all.
fn read(name: &str, path: &Path) -> Result<(SourceFile, Vec<PathBuf>), String> {
    let text =
        read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let mut files = vec![path.to_owned()];
    let source = SourceFile::new(name, text).with_used_files(|module| {
        let file = path.with_file_name(module);
        let is_source = module.ends_with(".pasc") && file.is_file();
        let text = is_source.then(|| read_to_string(&file))?.ok()?;
        files.push(file);
        Some(text)
    });
    Ok((source, files))
}
