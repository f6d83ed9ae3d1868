# shellcheck shell=bash disable=SC2034,SC2153,SC2154 # The parts of calibrate.sh share their variables.
# Turns a cell into a command line of the checker.

# The style of a search's seed is its remainder by the number of styles, and a short search needs the first styles.
# All numbers up to 40 divide this stride, so 1 plus any multiple of it has the style of seed 1.
search_seed_stride=5342931457063200
# More strides would overflow the shell's integers.
search_strides_max=1700

build_command() { # build_command NUMBER: sets `command` for this run of the current cell, and writes its schedule
    local seed=$((SEED + $1)) own_options=() schedule=()
    read_steps

    command=("$programs/checker")
    add_system
    add_row_options
    command+=("${own_options[@]}")
    if [ ${#schedule[@]} -gt 0 ]; then
        printf '%s\n' "${schedule[@]}" >"$dir/schedule.txt"
        command+=(--schedule "$dir/schedule.txt")
    fi

    if [ "$way" = search ]; then
        seed=$((1 + (seed + search_strides_max - 1) % search_strides_max * search_seed_stride))
        command+=(--jobs 1 --no-shrink --stop-at-first)
    elif [ "$1" -lt "$SEEDS" ]; then
        command+=(--deterministic)
    fi
    command+=(--seed "$seed")
}

read_steps() { # splits the steps of the cell into `own_options` and `schedule`
    local items item once count
    IFS=';' read -ra items <<<"${steps//; /;}"
    for item in "${items[@]}"; do
        case $item in
        -) ;;
        --*) read -ra own_options <<<"$item" ;;
        [1-9]*' times')
            once=("${schedule[@]}")
            for ((count = 1; count < ${item% times}; count++)); do schedule+=("${once[@]}"); done
            ;;
        *) schedule+=("$item") ;;
        esac
    done
}

add_system() {
    local subcommand=run node=$programs/examples/maelstrom-node arguments
    [ "$way" != search ] || subcommand=search
    read -ra arguments <<<"${switches//,/ }"
    case $system:$way in
    quorate:*) command+=("$subcommand") ;;
    maelstrom-test:run) command+=(maelstrom test --bin "$node" "${arguments[@]}") ;;
    maelstrom:* | maelstrom-test:*)
        command+=("$subcommand" maelstrom --set "program=$node" --set "arguments=${arguments[*]}")
        ;;
    *:cluster) command+=(run "$calibration/$system.toml") ;;
    *) command+=("$subcommand" "$calibration/$system.toml" --set "switches=$switches") ;;
    esac
}

add_row_options() { # adds the options of the row, except those that the way or the cell replaces
    local replaced=("${own_options[@]}") arguments argument option=''
    # Only `maelstrom test` knows the options of Maelstrom.
    [[ $system != maelstrom-test || $way == run ]] || return 0
    [ "$way" = run ] || replaced+=(--time-limit --nemesis-interval)
    [[ $way == run || $way == search ]] || replaced+=(--nemesis)

    read -ra arguments <<<"$options"
    for argument in "${arguments[@]}"; do
        [[ $argument != -* ]] || option=${argument%%=*}
        [[ -n $option && " ${replaced[*]} " == *" $option "* ]] || command+=("$argument")
    done
}
