//! Compiles Lua so that all its work is counted; see `src/lua/sandbox/meter.rs`.

#[cfg(feature = "lua")]
const FLAGS: &[&str] = &[
    // Calls `__sanitizer_cov_trace_pc` in every basic block.
    "-fsanitize-coverage=trace-pc",
    // Lua's checks for overflow, as in `unpack`, rely on this.
    "-fwrapv",
    "-fno-strict-aliasing",
    // The checked `longjmp` does not expect a stack of our own.
    "-U_FORTIFY_SOURCE",
    // Relative to this directory.
    "-include metered.h",
];

#[cfg(feature = "lua")]
#[expect(
    unsafe_code,
    reason = "`lua-src` takes flags only from the environment"
)]
fn compile_lua() {
    use std::env;

    println!("cargo::rerun-if-changed=metered.h");
    let flags = env::var("CFLAGS").unwrap_or_default() + " " + &FLAGS.join(" ");
    // SAFETY: there is no other thread yet.
    unsafe { env::set_var("CFLAGS", flags) };
    let mut build = lua_src::Build::new();
    let artifacts = build.opt_level("2").debug(false).build(lua_src::Lua51);
    artifacts.print_cargo_metadata();
}

fn main() {
    #[cfg(feature = "lua")]
    if std::env::var_os("CARGO_CFG_UNIX").is_some() {
        compile_lua();
    }
}
