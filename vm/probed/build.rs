//! Says that the machine is compiled for fault injection.

#[allow(
    clippy::disallowed_macros,
    reason = "a build script prints its instructions to cargo"
)]
fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(pasc_threaded, pasc_probe)");
    println!("cargo::rustc-check-cfg=cfg(pasc_without, values(any()))");
    println!("cargo::rustc-cfg=pasc_probe");
}
