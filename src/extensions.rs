//! The extensions that programs can call.

#[cfg(feature = "lua")]
pub(crate) fn register() {
    pasc_simplekv::lua::register();
}

/// SimpleKV also runs without Lua, and then refuses scripts.
#[cfg(not(feature = "lua"))]
pub(crate) fn register() {
    use pasc_vm::extension::{Error, Extension};

    struct NoLua;

    impl Extension for NoLua {
        fn call(&mut self, _: &[u8], _: &mut u64) -> Result<Vec<u8>, Error> {
            Ok(
                b"F\0\0\0\0\0\0\0\0-ERR This server was built without the feature `lua`\r\n"
                    .to_vec(),
            )
        }
    }

    pasc_vm::extension::register("lua", || NoLua);
}
