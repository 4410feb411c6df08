# Prometheus alerting rules for the metrics of nekton agent -metrics or package metrics. List this file in rule_files, and use one
# Prometheus job per cluster. When an alert fires, run nekton doctor for the cause.
groups:
  - name: nekton
    rules:
      - alert: NektonOutsideMajority
        expr: nekton_in_majority == 0 and max_over_time(nekton_in_majority[1d]) == 1
        for: 1m
        annotations:
          summary: "{{ $labels.node }} has lost quorum and cannot hold a lease"
      - alert: NektonViewsDiffer
        expr: max by (job) (nekton_members{state="alive"}) != min by (job) (nekton_members{state="alive"})
        for: 5m
        annotations:
          summary: "members of {{ $labels.job }} disagree on the number of live members; possible network partition"
      - alert: NektonSlow
        expr: min_over_time(nekton_health_score[5m]) > 2
        annotations:
          summary: "{{ $labels.node }} is missing acks to its probes; check its CPU load and packet loss"
      - alert: NektonFalseAlarms
        expr: increase(nekton_false_alarms_total[10m]) > 0
        for: 1h
        annotations:
          summary: "{{ $labels.node }} keeps suspecting live members; a member or the network to it is slow"
      - alert: NektonRefuses
        expr: increase(nekton_refused_total{reason=~"another cluster|key mismatch|only one side has keys|not encrypted"}[10m]) > 0
        for: 10m
        annotations:
          summary: "{{ $labels.node }} is rejecting traffic ({{ $labels.reason }}); its log has the source address"
      - alert: NektonLosesMessages
        expr: increase(nekton_messages_lost_total[10m]) > 0
        annotations:
          summary: "{{ $labels.node }} is dropping messages because a handler is too slow"
      - alert: NektonKeyIsOld
        expr: nekton_key_uses > 2 ^ 32
        annotations:
          summary: "the primary key of {{ $labels.node }} has been used more than 2^32 times; rotate it on all nodes"
