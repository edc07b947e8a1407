//! Stops a build for Windows with one clear error, before the code for Unix can cause many.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("CARGO_CFG_UNIX").is_none() {
        println!(
            "cargo::error=pasc needs Linux or macOS. On Windows, build and run it in WSL: \
             https://learn.microsoft.com/windows/wsl/install"
        );
    }
}
