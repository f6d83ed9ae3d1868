# Alert rules of Prometheus for Quorate; docs/reference/metrics.md shows how to load them. They expect one job for each
# cluster, with a name that starts with "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        expr: up{job=~"quorate.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reply. Read its log, and start it; if its disk is lost, run kv member replace, and never start it on a copy or backup of its directory."

      # A node that was removed, or is not added yet, has no leader either.
      - alert: QuorateNoLeader
        expr: count without (group, exported_group) (quorate_has_leader == 0 and quorate_is_voter == 1) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader in {{ $value }} of its groups. Run kv member list, and start or reconnect the members that do not reply."

      - alert: QuorateLeaderStalled
        expr: count without (group, exported_group) (quorate_is_stalled == 1) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} leads, but decides no write in {{ $value }} of its groups. Run kv health, and check the disks of the followers and the links to them."

      - alert: QuoratePeerSuspected
        expr: count by (job, peer) (quorate_peer_is_suspected == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} get no datagrams from n{{ $labels.peer }}. Start it, or check its UDP port and its secret; if it is gone, run kv member replace."

      - alert: QuorateNodeHasNoVote
        expr: count without (group, exported_group) (quorate_is_voter == 0) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not vote. Run kv member list, and finish its kv member replace or add; stop it if it was removed."

      # A start counts as one change, and a restart of the preferred leader as two.
      - alert: QuorateLeaderChangesOften
        expr: max without (group, exported_group) (increase(quorate_leader_changes_total[15m])) > 6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees frequent elections. Check the disks and the network; for a slow network, raise timing in the cluster file."

      # Nodes are scraped at different moments, so the comparison is with an earlier time. If the targets have a
      # label group, Prometheus calls that of Quorate exported_group.
      - alert: QuorateNodeLags
        expr: count without (group, exported_group) (label_replace(quorate_applied_entries, "group", "$1", "exported_group", "(.+)") < on (job, group) group_left () max by (job, group) (label_replace(quorate_decided_entries offset 1m, "group", "$1", "exported_group", "(.+)"))) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than a minute behind. Check its disk and its network, and restart no other node until kv member list --wait returns."

      - alert: QuorateSyncsAreSlow
        expr: histogram_quantile(0.99, rate(quorate_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of {{ $labels.instance }} are slow enough to delay writes and cause elections. Give it a disk of its own; until then, run kv leader drain."

      - alert: QuorateDiskIsAlmostFull
        expr: quorate_disk_available_bytes < 0.1 * quorate_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes no puts when its disk is full. Make room, but never delete single files of its data directory."

      - alert: QuorateNodeLacksRoom
        expr: quorate_lacks_room == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no room for more data. Read its log; delete keys, or give it more disk or memory."

      - alert: QuorateLogIsFull
        expr: count without (group, exported_group) (quorate_log_is_full == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes until it has saved a snapshot. Read its log, and check its disk."

      - alert: QuorateUnencryptedDatagrams
        expr: rate(quorate_unusual_datagrams_total{kind="unencrypted"}[5m]) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} accepts unencrypted datagrams. Upgrade the senders that kv status names, and then require encryption in the cluster file."

      - alert: QuorateEtcdRequestsFail
        expr: sum without (method, code) (rate(quorate_etcd_requests_total{code=~"Unavailable|ResourceExhausted"}[5m])) > 0.05 * sum without (method, code) (rate(quorate_etcd_requests_total[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5 % of its calls. Run kv health; if the cluster serves, reduce the load or the size of replies."

      - alert: QuorateEtcdQuotaIsAlmostUsed
        expr: quorate_etcd_quota_used_bytes > 0.8 * quorate_etcd_quota_max_bytes
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses puts at its quota. Delete keys, or give all nodes more memory or a higher --quota-backend-bytes."
