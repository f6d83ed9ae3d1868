# shellcheck shell=bash
# Selects the slow checks that a change may affect, for `slow.sh --changed`. Each check names the areas that it tests.

changed_areas=(all)

area_of() { # area_of FILE: prints checker, models, docs or all
    case $1 in
    # A manifest can change the features of any library. The models and the deployments also check histories.
    */Cargo.toml | checker/consistency/*) echo all ;;
    checker/*) echo checker ;;
    models/*) echo models ;;
    docs/* | README.md) echo docs ;;
    # This includes the areas `node` and `scripts`, on which all others depend.
    *) echo all ;;
    esac
}

changed_files() { # changed_files COMMIT: prints the files that differ from it, and the sources that read such a page
    local file
    { git diff --name-only --no-renames "$1" -- && git ls-files --others --exclude-standard; } |
        while IFS= read -r file; do
            echo "$file"
            [[ $file != docs/* ]] || git grep -lF "../$file" -- '*.rs' || true
        done
}

select_changes() { # select_changes COMMIT
    local file areas
    areas=$(changed_files "$1" | while IFS= read -r file; do area_of "$file"; done | sort -u | xargs)
    read -ra changed_areas <<<"$areas"
    echo "areas that differ from $1: ${areas:-none}"
}

is_affected() { # is_affected AREAS: whether one of these areas, separated by commas, has changed
    local area
    for area in "${changed_areas[@]}"; do
        [[ $area != all && ,$1, != *,"$area",* ]] || return 0
    done
    return 1
}

if_affected() { # if_affected AREAS TEXT COMMAND...: runs the command, or lists TEXT as skipped
    if is_affected "$1"; then "${@:3}"; else skip "$2 (not affected)"; fi
}
