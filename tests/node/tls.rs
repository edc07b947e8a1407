//! TLS between nodes, for administration and on client ports.
