//! Answers for editors: what is at a place in the source, and what could be written there.
