//! Compiles a pasc program while Rust code is built. Use it through `pasc_embed::include_program!`.
//!
//! This crate is internal to pasc, and has no stable API.

#![cfg(feature = "compiler")]

use pasc_embed_source::{Built, build_file};
use proc_macro::TokenStream;
use std::path::Path;
use syn::{LitByteStr, LitStr};

/// The bytes of the built program, given the path of its source within the package.
#[proc_macro]
pub fn build(input: TokenStream) -> TokenStream {
    let path = syn::parse_macro_input!(input as LitStr);
    let expanded = match compile(&path.value()) {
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

fn compile(name: &str) -> Result<Built, String> {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").ok_or("CARGO_MANIFEST_DIR is not set")?;
    build_file(name, &Path::new(&package).join(name))
}
