//! What was stored or written with a release keeps working. `README.md` says how the files here were made.

#[path = "f4d0b75/api.rs"]
mod api;
mod embedded;
mod files;
mod host;
mod nodes;
mod paths;
mod projects;
