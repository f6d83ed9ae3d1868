//! Uses the new public items of 100dbf3. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
fn f39() { let _: quorate_client::client::Cause = <quorate_client::client::Cause>::OVERLOADED; }
