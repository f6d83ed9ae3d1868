# shellcheck shell=bash
# For scripts that build another version of the code. They cannot share the target directory of the checkout, because
# cargo would replace its programs.

# Cargo uses a copy only if its version, features and profile fit. The crates of the project are left out, because
# cargo compares their sources only by time. The copy holds cargo's lock, because a build removes temporary files.
copy_built_dependencies() { # copy_built_dependencies FROM TO: directories of a profile, such as target/debug
    [[ -d $1/build && ! -d $2 ]] || return 0
    mkdir -p "$2"
    {
        flock 9
        tar --format=posix -C "$1" -c --anchored --exclude=build/{'quorate-*',node,checker,models} build |
            tar -C "$2" -x
    } 9>>"$1/.cargo-lock"
}

# With these two files as `--config`, the profile slow fits the dependencies in target/slow, but does not optimise the
# crates of the project. A profile with another name would not fit: cargo records the name of its directory.
write_profiles() { # write_profiles CHECKOUT DIR: writes profiles.toml and unoptimised.toml
    sed -n '/^\[profile\./,$p' "$1/Cargo.toml" >"$2/profiles.toml"
    printf 'profile.slow.package.%s = { opt-level = 0, codegen-units = 4 }\n' node checker models \
        quorate-{client,consistency,core,etcd,harness,lab,scheduler,systems,terminal} >"$2/unoptimised.toml"
}
