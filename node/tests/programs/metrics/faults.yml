# For `promtool test rules`: a healthy node, and a node with all faults.
rule_files: [../../../../scripts/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="quorate",instance="good"}', values: 1+0x70}
      - {series: 'up{job="quorate",instance="bad"}', values: 0+0x70}
      - {series: 'quorate_has_leader{job="quorate",instance="good",group="0"}', values: 1+0x70}
      - {series: 'quorate_has_leader{job="quorate",instance="bad",group="0"}', values: 0+0x70}
      - {series: 'quorate_is_stalled{job="quorate",instance="good",group="0"}', values: 0+0x70}
      - {series: 'quorate_is_stalled{job="quorate",instance="bad",group="0"}', values: 1+0x70}
      - {series: 'quorate_peer_is_suspected{job="quorate",instance="good",peer="3"}', values: 0+0x70}
      - {series: 'quorate_peer_is_suspected{job="quorate",instance="bad",peer="3"}', values: 1+0x70}
      - {series: 'quorate_is_voter{job="quorate",instance="good",group="0"}', values: 1+0x70}
      - {series: 'quorate_is_voter{job="quorate",instance="bad",group="0"}', values: 1+0x70}
      - {series: 'quorate_is_voter{job="quorate",instance="bad",group="1"}', values: 0+0x70}
      - {series: 'quorate_leader_changes_total{job="quorate",instance="good",group="0"}', values: 1+0x55 3+0x14}
      - {series: 'quorate_leader_changes_total{job="quorate",instance="bad",group="0"}', values: 0+1x70}
      - {series: 'quorate_decided_entries{job="quorate",instance="good",group="0"}', values: 0+1000x70}
      - {series: 'quorate_decided_entries{job="quorate",instance="bad",group="0"}', values: 0+500x70}
      - {series: 'quorate_applied_entries{job="quorate",instance="good",group="0"}', values: 0+995x70}
      - {series: 'quorate_applied_entries{job="quorate",instance="bad",group="0"}', values: 0+500x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="good",le="0.25"}', values: 0+100x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="bad",le="0.25"}', values: 0+90x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="good",le="0.5"}', values: 0+100x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="bad",le="0.5"}', values: 0+100x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="good",le="+Inf"}', values: 0+100x70}
      - {series: 'quorate_sync_duration_seconds_bucket{job="quorate",instance="bad",le="+Inf"}', values: 0+100x70}
      - {series: 'quorate_disk_size_bytes{job="quorate",instance="good"}', values: 100+0x70}
      - {series: 'quorate_disk_size_bytes{job="quorate",instance="bad"}', values: 100+0x70}
      - {series: 'quorate_disk_available_bytes{job="quorate",instance="good"}', values: 11+0x70}
      - {series: 'quorate_disk_available_bytes{job="quorate",instance="bad"}', values: 9+0x70}
      - {series: 'quorate_log_is_full{job="quorate",instance="good",group="0"}', values: 0+0x70}
      - {series: 'quorate_log_is_full{job="quorate",instance="bad",group="0"}', values: 1+0x70}
      - {series: 'quorate_unusual_datagrams_total{job="quorate",instance="good",kind="unencrypted"}', values: 5+0x70}
      - {series: 'quorate_unusual_datagrams_total{job="quorate",instance="bad",kind="unencrypted"}', values: 0+1x70}
      - {series: 'quorate_etcd_requests_total{job="quorate",instance="good",method="Put",code="OK"}', values: 0+100x70}
      - {series: 'quorate_etcd_requests_total{job="quorate",instance="bad",method="Put",code="OK"}', values: 0+100x70}
      - {series: 'quorate_etcd_requests_total{job="quorate",instance="good",method="Put",code="Unavailable"}', values: 0+1x70}
      - {series: 'quorate_etcd_requests_total{job="quorate",instance="bad",method="Put",code="Unavailable"}', values: 0+10x70}
    promql_expr_test:
      - expr: count by (instance, peer) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{instance="bad"}', value: 11}
          - {labels: '{peer="3"}', value: 1}
