//! What was stored or written with a release keeps working. `README.md` says how the files here were made.

mod embedded;
mod files;
mod jobs;
mod nodes;
mod projects;
