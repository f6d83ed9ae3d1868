# shellcheck shell=bash disable=SC2034,SC2154 # The parts of calibrate.sh share their variables.
# Reads the table into `cells`. A cell is one row in one way; table.tsv describes the format.

cells=()
exempt_reasons=()

read_cell() { # read_cell INDEX: sets a variable for each field
    IFS=$'\t' read -r row name way form system switches options steps expected rule words <<<"${cells[$1]}"
}

read_table() { # read_table FILE PATTERN
    local line row=0 row_ways=()
    while IFS= read -r line; do
        if [[ $line == $'\t'* ]]; then
            read_further_way "$1" "$2" "$line"
            continue
        fi
        explain_missing_ways "$2"

        IFS=$'\t' read -r part form system switches options expected rule words <<<"$line"
        [[ $part =~ ^(gate|slow|full)$ && $form =~ ^(correct|broken)$ && -n $words ]] ||
            refuse "$1 has the row '$line'; expected gate, slow or full, correct or broken, and six more columns"
        row=$((row + 1))
        row_ways=()
        [ "$expected" = - ] || add_cell "$2" "$part" run - "$expected" "$rule" "$words"
    done < <(grep -vE '^(#|$)' "$1")
    explain_missing_ways "$2"
}

read_further_way() { # read_further_way FILE PATTERN LINE: adds a cell to the current row
    local fields
    IFS=$'\t' read -ra fields <<<"$3"
    [ ${#fields[@]} != 3 ] || fields+=("${expected-}" "${rule-}" "${words-}")
    [[ $row -gt 0 && ${#fields[@]} == 6 && ${fields[*]:0:2} =~ ^(gate|slow|full)\ (schedule|search|cluster)$ ]] ||
        refuse "$1 has the line '$3'; expected a row above it, a part, a way, and one or four more columns"
    [[ ${fields[1]} != cluster || $system =~ ^(quorate$|quorum) ]] ||
        refuse "$1 has a running cluster of $system; expected quorate or one of the quorum systems"
    add_cell "$2" "${fields[@]}"
}

is_selected() { # is_selected PATTERN PART WAY
    [[ "$2 $form $system $switches $options" =~ $1 && ,$WAYS, == *,$3,* ]]
}

add_cell() { # add_cell PATTERN PART WAY STEPS VERDICT RULE WORDS
    local way=$3 name=$row-$system IFS=$'\t'
    [ "$way" = run ] || name+=-${#row_ways[@]}-$way
    row_ways+=("$way")
    is_selected "$1" "$2" "$way" || return 0
    has_run 0 || has_run $((runs_per_cell - 1)) || return 0

    local fields=("$row" "$name" "$way" "$form" "$system" "$switches" "$options" "${@:4}")
    cells+=("${fields[*]}")
}

has_run() { # has_run NUMBER: whether the current way has this run. The deterministic runs come first
    case $way in
    search) (($1 < SEEDS)) ;;
    cluster) (($1 >= SEEDS)) ;;
    esac
}

explain_missing_ways() { # explain_missing_ways PATTERN: finds the reason for each way that the current row lacks
    local way exempt_way exempt_rows reason
    [[ $row -gt 0 && -z ${TABLE-} ]] || return 0
    for way in run schedule search cluster; do
        [[ " ${row_ways[*]} " != *" $way "* ]] || continue
        while IFS=$'\t' read -r exempt_way exempt_rows reason; do
            if [[ $exempt_way == "$way" && "$system $switches $options" =~ $exempt_rows ]]; then break; fi
        done <"$calibration/exemptions.tsv"
        [ -n "$reason" ] || refuse "row $row, $system $switches, has no $way; add that cell, or a reason to exemptions.tsv"
        if is_selected "$1" "$part" "$way"; then exempt_reasons+=("without $way: $reason"); fi
    done
}
