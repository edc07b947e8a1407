//! Stops a build for Windows with one clear error, before the code for Unix can cause many, and notes whether the build is optimised.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(pasc_unoptimised)");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=pasc_unoptimised");
    }
    if std::env::var_os("CARGO_CFG_UNIX").is_none() {
        println!(
            "cargo::error=pasc needs Linux or macOS. On Windows, build and run it in WSL: \
             https://learn.microsoft.com/windows/wsl/install"
        );
    }
}
