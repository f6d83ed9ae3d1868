//! Uses every public item of 6e8fbaa. If this does not compile, a program of a user
//! does not either: change the library, never this file. Written by scripts/pin-api.py.
#![allow(unused, deprecated, mismatched_lifetime_syntaxes, clippy::all)]
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)] struct Any;
use quorate_terminal::printable as _;
use quorate_terminal::printable::is_unprintable as _;
fn f1(a0: char) -> bool { quorate_terminal::printable::is_unprintable(a0) }
use quorate_terminal::printable::printable as _;
fn f2(a0: &str) -> std::borrow::Cow<'_, str> { quorate_terminal::printable::printable(a0) }
use quorate_terminal::stdio as _;
use quorate_terminal::stdio::Stdout as _;
fn f3() -> quorate_terminal::stdio::Stdout { <quorate_terminal::stdio::Stdout>::lock() }
fn f4(it: quorate_terminal::stdio::Stdout) -> impl std::io::Write { it }
use quorate_terminal::stdio::print as _;
fn f5(a0: impl std::fmt::Display) -> std::io::Result<()> { quorate_terminal::stdio::print(a0) }
use quorate_terminal::stdio::print_error as _;
fn f6(a0: impl std::fmt::Display) { quorate_terminal::stdio::print_error(a0) }
use quorate_terminal::Stop as _;
fn f7<'it>(a0: &'it quorate_terminal::Stop) -> u8 { <quorate_terminal::Stop>::code(a0) }
fn f8<'it>(a0: &'it quorate_terminal::Stop) -> std::process::ExitCode { <quorate_terminal::Stop>::report(a0) }
fn f9(it: quorate_terminal::Stop) -> impl std::marker::Send + std::marker::Sync + std::fmt::Debug + std::convert::From<clap::Error> + std::fmt::Display { it }
use quorate_terminal::counted as _;
fn f10(a0: u64, a1: &str) -> std::string::String { quorate_terminal::counted(a0, a1) }
use quorate_terminal::quoted as _;
fn f11(a0: &str) -> std::string::String { quorate_terminal::quoted(a0) }
use quorate_terminal::BAD_ARGUMENTS as _;
const _: u8 = quorate_terminal::BAD_ARGUMENTS;
