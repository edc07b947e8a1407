//! What a script can change about its libraries. Each script starts with the defaults.

#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    /// `redis.setresp(3)` was called.
    pub(crate) is_resp3: bool,
    /// Where the error was raised that ends the script.
    pub(crate) error_line: Option<i32>,
    /// For `math.random`.
    pub(crate) random_state: u64,

    // The options of `cjson` with the same names.
    pub(crate) encode_max_depth: i32,
    pub(crate) decode_max_depth: i32,
    pub(crate) encode_number_precision: i32,
    pub(crate) encode_invalid_numbers: bool,
    pub(crate) decode_invalid_numbers: bool,
    /// Whether a list with many gaps becomes an object, instead of an error.
    pub(crate) encode_sparse_array: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            is_resp3: false,
            error_line: None,
            random_state: 0,
            encode_max_depth: 1000,
            decode_max_depth: 1000,
            encode_number_precision: 14,
            encode_invalid_numbers: false,
            decode_invalid_numbers: true,
            encode_sparse_array: false,
        }
    }
}
