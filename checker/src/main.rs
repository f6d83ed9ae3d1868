//! The program `checker`.

fn main() -> std::process::ExitCode {
    checker::main()
}
