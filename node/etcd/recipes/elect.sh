#!/usr/bin/env bash
# Prints a line when this candidate becomes the leader. At Ctrl-C, the leader resigns at once. If it
# crashes, the next candidate takes over when its lease of 60 s expires. Needs etcdctl.
# `etcdctl elect --listen elections/scheduler` prints each leader.
# Usage: bash elect.sh NAME

etcdctl elect elections/scheduler "$1" | while read -r _key && read -r name; do
    echo "$name leads" # Start the work here. This candidate leads while $_key exists.
done
