# shellcheck shell=bash
# Gives a shell script the nodes of testbed.py, which runs beside it and ends with it. A cluster is named by the
# absolute path of its directory, DIR. There, node N has its data in nN, and the files nN.log and nN.pid.
#   testbed format DIR PROGRAM [FLAG...]          prepares three nodes with a cluster file
#   testbed members DIR PROGRAM COUNT [FLAG...]   prepares members with the flags of etcd
#   testbed tls DIR                               clients will need ca.crt, client.crt and client.key of DIR
#   testbed memory DIR MB                         limits the memory of each node
#   testbed start DIR [N...]                      starts these nodes, by default all, on their data
#   testbed kill DIR [N...]
#   testbed await DIR                             waits until all nodes serve
#   testbed check DIR                             fails if a node has ended by itself
#   testbed urls DIR                              sets the array `reply` to the URLs for clients
#   testbed identity DIR N                        sets it to the flags that name a node, its data and its cluster
# A request that fails prints the reason, and kills all nodes. Do not make requests in a subshell.

testbed_module=$(realpath "$(dirname "${BASH_SOURCE[0]}")/testbed.py")

testbed() {
    [ -n "${TESTBED_PID-}" ] || coproc TESTBED { exec python3 "$testbed_module"; }
    echo "${@@Q}" >&"${TESTBED[1]}"
    # shellcheck disable=SC2034 # The caller reads it.
    IFS=$'\t' read -r -a reply <&"${TESTBED[0]}"
}

close_testbed() { # kills the nodes of all clusters
    local pid=${TESTBED_PID-}
    [ -n "$pid" ] || return 0
    kill "$pid" 2>/dev/null || true
    wait "$pid" || true
}
