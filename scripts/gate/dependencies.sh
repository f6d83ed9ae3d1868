# shellcheck shell=bash
# For scripts that build another version of the code. They cannot share the target directory of the checkout, because
# cargo would replace its programs.

# Cargo uses a copy only if its version, features and profile fit. The crates of the project are left out, because
# cargo compares their sources only by time.
copy_built_dependencies() { # copy_built_dependencies FROM TO: directories of a profile, such as target/debug
    [[ -d $1/deps && ! -d $2 ]] || return 0
    mkdir -p "$2"
    (cd "$1" && find deps build .fingerprint -type f \
        ! -regex '[^/]*/\(lib\)?\(quorate[_-][a-z]*\|node\|checker\|models\)-.*' \
        \( -name '*.rlib' -o -name '*.rmeta' -o -name '*.so' -o ! -path 'deps/*' \) -print0) |
        tar --format=posix -C "$1" -c --null -T - | tar -C "$2" -x
}
