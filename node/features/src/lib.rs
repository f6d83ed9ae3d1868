//! Aligns the features of dependencies. This crate has no code.
//!
//! `cargo install` resolves the features of each package separately. If two packages differ in one
//! feature of `libc`, cargo builds `libc` twice, and also every crate that depends on it. So each
//! package with a program depends on this crate, whose manifest lists the features of all of them.
//!
//! `scripts/install.sh` fails if a crate of the project is built twice. To find the cause, compare
//! the output of `cargo tree -p PACKAGE -e no-dev -f '{p} {f}'` for two packages.
