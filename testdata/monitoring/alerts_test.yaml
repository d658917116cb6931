# promtool test rules testdata/monitoring/alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: One node of three is lost; the others continue, and one alert fires
    interval: 15s
    input_series:
      - {series: 'lockstep_peer_available{peer="n3",instance="a"}', values: '1x8 0x40'}
      - {series: 'lockstep_peer_available{peer="n3",instance="b"}', values: '1x8 0x40'}
      - {series: 'lockstep_group_has_quorum{group="bank",instance="a"}', values: '1x48'}
      - {series: 'lockstep_group_has_primary{group="bank",instance="a"}', values: '1x48'}
      - {series: 'lockstep_group_copies_available{group="bank",instance="a"}', values: '3x8 2x40'}
      - {series: 'lockstep_group_copies_wanted{group="bank",instance="a"}', values: '3x48'}
    alert_rule_test:
      - {alertname: LockstepNodeUnavailable, eval_time: 2m30s}
      - alertname: LockstepNodeUnavailable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, peer: n3}
            exp_annotations:
              summary: 'The node n3 is unreachable from at least one other node.'
              runbook: 'Check that it is running, and follow the advice of lockstep status. Do not assume that an unreachable node is lost.'
              runbook_url: '/alerts/LockstepNodeUnavailable'
      - {alertname: LockstepGroupNoQuorum, eval_time: 10m}
      - {alertname: LockstepGroupFewCopies, eval_time: 5m}
      - alertname: LockstepGroupFewCopies
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'The group bank has 2 copies, fewer than it was created with.'
              runbook: 'Start the missing node, or move its copy to another node with lockstep partition move.'
              runbook_url: '/alerts/LockstepGroupFewCopies'
  - name: A failover within seconds wakes nobody; a group without a majority does, once
    interval: 15s
    input_series:
      - {series: 'lockstep_group_has_primary{group="bank",instance="a"}', values: '1x4 0 1x10 0x20'}
      - {series: 'lockstep_group_has_quorum{group="bank",instance="a"}', values: '1x15 0x20'}
    alert_rule_test:
      - {alertname: LockstepGroupNoPrimary, eval_time: 1m15s}
      - {alertname: LockstepGroupNoPrimary, eval_time: 6m}
      - alertname: LockstepGroupNoQuorum
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, group: bank}
            exp_annotations:
              summary: 'The group bank has no majority: it accepts no updates.'
              runbook: 'Check the nodes that lockstep status names, and follow its advice. Do not assume that unreachable nodes are lost.'
              runbook_url: '/alerts/LockstepGroupNoQuorum'
  - name: A copy that was rebuilt between two scrapes is still reported
    interval: 15s
    input_series:
      - {series: 'lockstep_divergences_total{group="bank",digest="running",instance="a"}', values: '0x4 1x40'}
    alert_rule_test:
      - {alertname: LockstepCopyDiverged, eval_time: 1m}
      - alertname: LockstepCopyDiverged
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'A copy of bank was found to differ from the majority.'
              runbook: 'The copy is rebuilt automatically; look for the cause in that node''s memory, disk and build, with the evidence that lockstep status names.'
              runbook_url: '/alerts/LockstepCopyDiverged'
  - name: A full disk, transactions that take a second, and refusals
    interval: 15s
    input_series:
      - {series: 'lockstep_group_disk_full{group="bank",instance="a"}', values: '0x4 1x80'}
      - {series: 'lockstep_transaction_seconds_bucket{group="bank",le="0.5"}', values: '0+10x100'}
      - {series: 'lockstep_transaction_seconds_bucket{group="bank",le="1"}', values: '0+20x100'}
      - {series: 'lockstep_transaction_seconds_bucket{group="bank",le="+Inf"}', values: '0+20x100'}
      - {series: 'lockstep_http_requests_total{instance="a",route="transactions",status="2xx"}', values: '0+10x100'}
      - {series: 'lockstep_http_requests_total{instance="a",route="transactions",status="5xx"}', values: '0+10x100'}
      # Proxies ask these all the time, and 503 is an ordinary answer.
      - {series: 'lockstep_http_requests_total{instance="a",route="healthz",status="2xx"}', values: '0+900x100'}
      - {series: 'lockstep_http_requests_total{instance="b",route="task_health",status="5xx"}', values: '0+60x100'}
      - {series: 'lockstep_http_requests_total{instance="b",route="group_health",status="5xx"}', values: '0+60x100'}
      - {series: 'lockstep_http_requests_total{instance="b",route="readyz",status="5xx"}', values: '0+60x100'}
    alert_rule_test:
      - alertname: LockstepGroupDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, group: bank}
            exp_annotations:
              summary: 'The group bank rejects writes because disk space is low.'
              runbook: 'Make room on the disks that lockstep status names, or move copies elsewhere with lockstep partition move; writes resume automatically.'
              runbook_url: '/alerts/LockstepGroupDiskFull'
      - alertname: LockstepTransactionsSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'One in a hundred transactions of bank takes 990ms.'
              runbook: 'Compare lockstep_raft_write_seconds (the disk), lockstep_engine_apply_seconds (the transactions themselves) and lockstep_order_waiting (the load).'
              runbook_url: '/alerts/LockstepTransactionsSlow'
      - alertname: LockstepServerFaults
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: '50% of the requests at a fail with server errors.'
              runbook: 'lockstep_http_problems_total has the codes; lockstep status shows the causes.'
              runbook_url: '/alerts/LockstepServerFaults'
  - name: A clock that is an hour fast is reported, a moment's difference is not
    interval: 15s
    input_series:
      - {series: 'lockstep_clock_offset_seconds{peer="n1",instance="a"}', values: '0.2x40'}
      - {series: 'lockstep_clock_offset_seconds{peer="n2",instance="a"}', values: '0x4 3600x36'}
      - {series: 'lockstep_clock_offset_seconds{peer="n3",instance="a"}', values: '0x4 -5x1 0x35'}
    alert_rule_test:
      - alertname: LockstepClockWrong
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, peer: n2}
            exp_annotations:
              summary: 'The clock of n2 is 1h 0m 0s off.'
              runbook: 'Correct the clock and keep it synchronized with chrony or another NTP client; lockstep status says which way it is off.'
              runbook_url: '/alerts/LockstepClockWrong'
  - name: A cluster whose nodes are all down is reported, another one that works is not
    interval: 15s
    input_series:
      - {series: 'up{job="a",instance="a1"}', values: '1x8 0x40'}
      - {series: 'up{job="a",instance="a2"}', values: '1x4 0x44'}
      - {series: 'lockstep_node_info{job="a",instance="a1"}', values: '1x8 _x40'}
      - {series: 'up{job="b",instance="b1"}', values: '1x48'}
      - {series: 'up{job="b",instance="b2"}', values: '0x48'}
      - {series: 'lockstep_node_info{job="b",instance="b1"}', values: '1x48'}
      - {series: 'up{job="other",instance="o"}', values: '0x48'}
    alert_rule_test:
      - {alertname: LockstepAllNodesDown, eval_time: 2m}
      - alertname: LockstepAllNodesDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: a}
            exp_annotations:
              summary: 'No node of the cluster a answers Prometheus.'
              runbook: 'Restart the nodes if they are down: all acknowledged transactions are on their disks. If they run, look at the network and at the token of Prometheus.'
              runbook_url: '/alerts/LockstepAllNodesDown'
  - name: Nobody has ever answered
    interval: 15s
    input_series:
      - {series: 'up{job="a",instance="a1"}', values: '0x48'}
    alert_rule_test:
      - alertname: LockstepAllNodesDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: 'No node of the cluster answers Prometheus.'
              runbook: 'Restart the nodes if they are down: all acknowledged transactions are on their disks. If they run, look at the network and at the token of Prometheus.'
              runbook_url: '/alerts/LockstepAllNodesDown'
  - name: Certificates that expire in weeks and in days
    interval: 1m
    input_series:
      - {series: 'lockstep_peer_certificate_end_time_seconds{peer="n1",instance="a"}', values: '2592600x60'}
      - {series: 'lockstep_peer_certificate_end_time_seconds{peer="n2",instance="a"}', values: '34560000x60'}
      - {series: 'lockstep_peer_certificate_end_time_seconds{peer="n3",instance="a"}', values: '174600x60'}
    alert_rule_test:
      - {alertname: LockstepCertificateEnds, eval_time: 5m}
      - alertname: LockstepCertificateEnds
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, peer: n1}
            exp_annotations:
              summary: 'The certificate of n1 expires in 29d 23h 40m 0s.'
              runbook: 'lockstep cert node n1 --overwrite, with its hosts, creates a new certificate, which the node loads without a restart. If the CA expires too, replace it first.'
              runbook_url: '/alerts/LockstepCertificateEnds'
          - exp_labels: {severity: warning, peer: n3}
            exp_annotations:
              summary: 'The certificate of n3 expires in 2d 0h 0m 0s.'
              runbook: 'lockstep cert node n3 --overwrite, with its hosts, creates a new certificate, which the node loads without a restart. If the CA expires too, replace it first.'
              runbook_url: '/alerts/LockstepCertificateEnds'
          - exp_labels: {severity: critical, peer: n3}
            exp_annotations:
              summary: 'The certificate of n3 expires in 2d 0h 0m 0s: after that, nodes and clients cannot connect to it.'
              runbook: 'lockstep cert node n3 --overwrite, with its hosts, creates a new certificate, which the node loads without a restart. If the CA expires too, replace it first.'
              runbook_url: '/alerts/LockstepCertificateEnds'
  - name: A nightly backup that does not begin is reported after an hour, one that fails at once
    interval: 5m
    input_series:
      - {series: 'lockstep_job_due_time_seconds{group="bank",task="backup",instance="a"}', values: '7200x60'}
      - {series: 'lockstep_job_failed{group="shop",task="backup",instance="a"}', values: '0x12 1x48'}
    alert_rule_test:
      - {alertname: LockstepJobOverdue, eval_time: 2h55m}
      - alertname: LockstepJobOverdue
        eval_time: 3h30m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank, task: backup}
            exp_annotations:
              summary: 'The backup of bank should have begun 1h 30m 0s ago.'
              runbook: 'lockstep policy explain backup --group bank shows why each node is excluded.'
              runbook_url: '/alerts/LockstepJobOverdue'
      - {alertname: LockstepJobFailed, eval_time: 55m}
      - alertname: LockstepJobFailed
        eval_time: 1h30m
        exp_alerts:
          - exp_labels: {severity: warning, group: shop, task: backup}
            exp_annotations:
              summary: 'The last backup of shop has failed.'
              runbook: 'lockstep task get backup --group shop says why, and lockstep task run backup --group shop tries again.'
              runbook_url: '/alerts/LockstepJobFailed'
  - name: The cluster's backup is taken over, falls behind through another takeover, recovers, and loses its last writer
    interval: 1m
    input_series:
      - {series: 'lockstep_node_info{instance="c"}', values: '1x40 stale'}
      - {series: 'lockstep_cluster_backup_age_seconds{instance="a"}', values: '1x4 stale _x6 400 460 520 1x9 stale'}
      - {series: 'lockstep_cluster_backup_max_age_seconds{instance="a"}', values: '60x4 stale _x6 60x12 stale'}
      - {series: 'lockstep_cluster_backup_age_seconds{instance="b"}', values: '_x6 1 1 120 180 240 stale'}
      - {series: 'lockstep_cluster_backup_max_age_seconds{instance="b"}', values: '_x6 60x4 stale'}
    alert_rule_test:
      - {alertname: LockstepClusterBackupOverdue, eval_time: 5m45s}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 7m30s}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 9m}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 11m30s, exp_alerts: &backup_overdue [{exp_labels: {severity: warning}, exp_annotations: {
          summary: 'The backup of the whole cluster is overdue, or no node writes it.',
          runbook: 'lockstep status shows the age of the newest point, and the error. Check the place for backups, and the nodes with backup.cluster.',
          runbook_url: '/alerts/LockstepClusterBackupOverdue'}}]}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 12m30s, exp_alerts: *backup_overdue}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 16m}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 26m}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 28m, exp_alerts: *backup_overdue}
      - {alertname: LockstepClusterBackupOverdue, eval_time: 42m}
  - name: A nightly backup of the cluster may be a day old
    interval: 1m
    input_series:
      - {series: 'lockstep_node_info{instance="a"}', values: '1x10'}
      - {series: 'lockstep_cluster_backup_age_seconds{instance="a"}', values: '86000+60x10'}
      - {series: 'lockstep_cluster_backup_max_age_seconds{instance="a"}', values: '90000x10'}
    alert_rule_test:
      - {alertname: LockstepClusterBackupOverdue, eval_time: 10m}
  - name: The check of the cluster's backup is late through a takeover, and then succeeds
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_backup_check_age_seconds{instance="a"}', values: '0+60x13 stale'}
      - {series: 'lockstep_cluster_backup_check_max_age_seconds{instance="a"}', values: '600x13 stale'}
      - {series: 'lockstep_cluster_backup_check_age_seconds{instance="b"}', values: '_x14 840+60x5 0+60x5'}
      - {series: 'lockstep_cluster_backup_check_max_age_seconds{instance="b"}', values: '_x14 600x11'}
    alert_rule_test:
      - {alertname: LockstepClusterBackupUnchecked, eval_time: 15m}
      - {alertname: LockstepClusterBackupUnchecked, eval_time: 17m, exp_alerts: [{exp_labels: {severity: warning}, exp_annotations: {
          summary: 'The backup of the whole cluster has had no good check for too long.',
          runbook: 'lockstep status shows the last good check, and the error. lockstep backup verify checks the backup now, and lockstep cluster backup --full replaces it.',
          runbook_url: '/alerts/LockstepClusterBackupUnchecked'}}]}
      - {alertname: LockstepClusterBackupUnchecked, eval_time: 21m}
  - name: A blocked move is reported, and one that only waits is not
    interval: 1m
    input_series:
      - {series: 'lockstep_moves{group="shop",cause="heal",status="blocked",instance="a"}', values: '1x10'}
      - {series: 'lockstep_moves{group="bank",cause="heal",status="waiting",instance="a"}', values: '1x10'}
    alert_rule_test:
      - {alertname: LockstepMoveBlocked, eval_time: 4m}
      - {alertname: LockstepMoveBlocked, eval_time: 6m, exp_alerts: [{exp_labels: {severity: warning, group: shop}, exp_annotations: {
          summary: 'A copy of shop should move to another node, and cannot.',
          runbook: 'lockstep partition moves says why, and what to do.',
          runbook_url: '/alerts/LockstepMoveBlocked'}}]}
  - name: An overdue erasure is reported, and one that still has time is not
    interval: 1m
    input_series:
      - {series: 'lockstep_erasure_overdue{group="clinic",instance="a"}', values: '1x10'}
      - {series: 'lockstep_erasure_overdue{group="bank",instance="a"}', values: '0x10'}
    alert_rule_test:
      - {alertname: LockstepErasureOverdue, eval_time: 6m, exp_alerts: [{exp_labels: {severity: warning, group: clinic}, exp_annotations: {
          summary: 'Deleted data of clinic should be erased by now, and may still be on disks.',
          runbook: 'lockstep group erase GROUP --status says what it waits for.',
          runbook_url: '/alerts/LockstepErasureOverdue'}}]}
  - name: A cluster without such backups has no alert
    interval: 1m
    input_series:
      - {series: 'lockstep_node_info{instance="a"}', values: '1x10'}
    alert_rule_test:
      - {alertname: LockstepClusterBackupOverdue, eval_time: 10m}
  - name: A failed rollout is reported at once, and until the next one begins
    interval: 1m
    input_series:
      - {series: 'lockstep_rollout_failed{group="shop",task="mailer",instance="a"}', values: '0x4 1x9 0x9'}
    alert_rule_test:
      - {alertname: LockstepRolloutFailed, eval_time: 4m}
      - alertname: LockstepRolloutFailed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, group: shop, task: mailer}
            exp_annotations:
              summary: 'A new version of the task mailer of shop has failed.'
              runbook: 'lockstep task get mailer says why, and which version runs now. Fix the cause, and deploy again.'
              runbook_url: '/alerts/LockstepRolloutFailed'
      - {alertname: LockstepRolloutFailed, eval_time: 20m}
  - name: A mirror stops, and is then late for a while
    interval: 1m
    input_series:
      - {series: 'lockstep_mirror_failing{group="bank",mirror="reports",instance="a"}', values: '0x4 1x9 0x19'}
      - {series: 'lockstep_mirror_delay_seconds{group="bank",mirror="reports",instance="a"}', values: '0x14 600x4 1x14'}
    alert_rule_test:
      - {alertname: LockstepMirrorBehind, eval_time: 8m}
      - alertname: LockstepMirrorBehind
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank, mirror: reports}
            exp_annotations:
              summary: 'The mirror reports of bank is far behind, or has stopped.'
              runbook: 'lockstep mirror list shows its delay and its last error.'
              runbook_url: '/alerts/LockstepMirrorBehind'
      - {alertname: LockstepMirrorBehind, eval_time: 25m}
  - name: An election that never ends, and copies that nobody can choose from
    interval: 15s
    input_series:
      - {series: 'lockstep_group_has_primary{group="bank",instance="a"}', values: '1x4 0x40'}
      - {series: 'lockstep_group_has_quorum{group="bank",instance="a"}', values: '1x44'}
      - {series: 'lockstep_group_held{group="shop",instance="a"}', values: '0x4 1x40'}
    alert_rule_test:
      - alertname: LockstepGroupNoPrimary
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, group: bank}
            exp_annotations:
              summary: 'The group bank has a majority and no primary.'
              runbook: 'An election takes well under a second: look at the links and the clocks of its nodes, and at lockstep_raft_term for elections that never end.'
              runbook_url: '/alerts/LockstepGroupNoPrimary'
      - alertname: LockstepGroupHeld
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, group: shop}
            exp_annotations:
              summary: 'The group shop rejects changes until an operator decides.'
              runbook: 'lockstep status shows the reason and the two commands to choose from.'
              runbook_url: '/alerts/LockstepGroupHeld'
  - name: Disks that are nearly full or slow, and copies that lag as a result
    interval: 15s
    input_series:
      - {series: 'lockstep_peer_disk_free_ratio{peer="n1",instance="a"}', values: '0.05x100'}
      - {series: 'lockstep_raft_write_seconds_bucket{instance="a",le="0.1"}', values: '0+0x100'}
      - {series: 'lockstep_raft_write_seconds_bucket{instance="a",le="0.2"}', values: '0+10x100'}
      - {series: 'lockstep_raft_write_seconds_bucket{instance="a",le="+Inf"}', values: '0+10x100'}
      - {series: 'lockstep_store_level0_sublevels{group="bank",instance="a"}', values: '18x100'}
      - {series: 'lockstep_group_lag_revisions{group="bank",node="n1",instance="a"}', values: '30000x100'}
    alert_rule_test:
      - alertname: LockstepDiskScarce
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, peer: n1}
            exp_annotations:
              summary: 'The disk of n1 has 5% free.'
              runbook: 'Make room or move copies elsewhere before the disk is full and groups reject writes.'
              runbook_url: '/alerts/LockstepDiskScarce'
      - alertname: LockstepDiskSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'One in a hundred writes of the log on a takes 199ms.'
              runbook: 'See what else uses that disk; every transaction waits for the fastest majority, so hand primaries over if it is the primary''s.'
              runbook_url: '/alerts/LockstepDiskSlow'
      - alertname: LockstepStoreBehind
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank, instance: a}
            exp_annotations:
              summary: 'Compactions of bank on a do not keep up; at 20 the copy waits for them.'
              runbook: 'The disk is too slow for the writes: reduce the load, or move the copy to a faster disk.'
              runbook_url: '/alerts/LockstepStoreBehind'
      - alertname: LockstepCopyLagging
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank, node: n1}
            exp_annotations:
              summary: 'The copy of bank on n1 is 30000 revisions behind.'
              runbook: 'Look at that node''s processors and disk: it catches up by itself once it has enough of both.'
              runbook_url: '/alerts/LockstepCopyLagging'
  - name: Overload and unknown outcomes
    interval: 15s
    input_series:
      - {series: 'lockstep_order_overloaded_total{group="bank",instance="a"}', values: '0+10x100'}
      - {series: 'lockstep_order_unknown_total{group="bank",instance="a"}', values: '0x8 1x92'}
    alert_rule_test:
      - alertname: LockstepOverloaded
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'Transactions of bank are rejected because of overload.'
              runbook: 'Find the clients that send them, switch those to streams, and check the disk of the primary.'
              runbook_url: '/alerts/LockstepOverloaded'
      - alertname: LockstepOutcomesUnknown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'Clients of bank received unknown transaction outcomes.'
              runbook: 'Clients resolve this by resending the same document with the same id; find out what delayed the log beyond their deadlines.'
              runbook_url: '/alerts/LockstepOutcomesUnknown'
  - name: Contents that nobody compares, and a primary where no policy wants it
    interval: 1m
    input_series:
      - {series: 'lockstep_scrub_verdict_time_seconds{group="bank",instance="a"}', values: '-259000x100'}
      - {series: 'lockstep_group_primary_misplaced{group="bank",instance="a"}', values: '1x100'}
    alert_rule_test:
      - {alertname: LockstepNotScrubbed, eval_time: 1h}
      - alertname: LockstepNotScrubbed
        eval_time: 1h10m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'The copies of bank have not been fully compared for three days.'
              runbook: 'Check that all its copies answer, that scrub_every is not 0 on their nodes, and that scrub_bytes lets them read everything within a day.'
              runbook_url: '/alerts/LockstepNotScrubbed'
      - alertname: LockstepPrimaryMisplaced
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: notice, group: bank}
            exp_annotations:
              summary: 'The policies have preferred another primary of bank for half an hour.'
              runbook: 'lockstep status shows what blocks the handover; often the preferred node''s copy is behind.'
              runbook_url: '/alerts/LockstepPrimaryMisplaced'
  - name: Copies in the wrong places
    interval: 1m
    input_series:
      - {series: 'lockstep_group_copies_forbidden{group="bank",instance="a"}', values: '1x100'}
      - {series: 'lockstep_group_copies_forbidden{group="shop",instance="a"}', values: '0x100'}
      - {series: 'lockstep_group_majority_in_one_zone{group="bank",instance="a"}', values: '1x100'}
      - {series: 'lockstep_group_majority_in_one_zone{group="shop",instance="a"}', values: '0x100'}
    alert_rule_test:
      - {alertname: LockstepCopyForbidden, eval_time: 2m}
      - alertname: LockstepCopyForbidden
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'A copy of bank is on a node that its policy excludes.'
              runbook: 'lockstep status names the node and the require. Move the copy, or let the group heal.'
              runbook_url: '/alerts/LockstepCopyForbidden'
      - {alertname: LockstepMajorityInOneZone, eval_time: 2m}
      - alertname: LockstepMajorityInOneZone
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'One zone has the majority of the votes of bank, although the nodes allow better.'
              runbook: 'lockstep status names a copy to move, and a node for it.'
              runbook_url: '/alerts/LockstepMajorityInOneZone'
  - name: Timers that fail, fall behind or stay paused
    interval: 1m
    input_series:
      - {series: 'lockstep_schedule_failing{group="shop",schedule="interest",instance="a"}', values: '1x100'}
      - {series: 'lockstep_delayed_calls_failed{group="shop",instance="a"}', values: '3x100'}
      - {series: 'lockstep_timers_behind_seconds{group="shop",kind="calls",instance="a"}', values: '0+60x100'}
      - {series: 'lockstep_timers_paused{group="shop",instance="a"}', values: '1x100'}
    alert_rule_test:
      - {alertname: LockstepScheduleFailing, eval_time: 0m}
      - alertname: LockstepScheduleFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, group: shop, schedule: interest}
            exp_annotations:
              summary: 'The schedule interest of shop is failing.'
              runbook: 'lockstep schedule get shop interest shows the error.'
              runbook_url: '/alerts/LockstepScheduleFailing'
      - {alertname: LockstepDelayedCallsFailed, eval_time: 0m}
      - alertname: LockstepDelayedCallsFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, group: shop}
            exp_annotations:
              summary: 'shop has 3 failed delayed calls.'
              runbook: 'lockstep later list shop shows the errors. Remove the cause, then retry or forget the calls.'
              runbook_url: '/alerts/LockstepDelayedCallsFailed'
      - {alertname: LockstepTimersBehind, eval_time: 10m}
      - alertname: LockstepTimersBehind
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, group: shop, kind: calls}
            exp_annotations:
              summary: 'The timers of shop are more than five minutes behind with their calls.'
              runbook: 'A backlog gives way to clients. If it does not shrink, check timers_per_second with lockstep group settings shop.'
              runbook_url: '/alerts/LockstepTimersBehind'
      - {alertname: LockstepTimersPaused, eval_time: 50m}
      - alertname: LockstepTimersPaused
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: notice, group: shop}
            exp_annotations:
              summary: 'The schedules and delayed calls of shop have been paused for an hour.'
              runbook: 'A fork, a restore or a failover pauses them. If they should run: lockstep schedule resume shop.'
              runbook_url: '/alerts/LockstepTimersPaused'
  - name: The standby site is cut off and still sees its own copies; one alert fires
    interval: 15s
    input_series:
      - {series: 'lockstep_raft_leader{group="bank",instance="a"}', values: '1x48'}
      - {series: 'lockstep_raft_leader{group="bank",instance="b"}', values: '0x48'}
      - {series: 'lockstep_standby_copies{group="bank",instance="a"}', values: '3x4 0x44'}
      - {series: 'lockstep_standby_copies{group="bank",instance="b"}', values: '3x48'}
      - {series: 'lockstep_standby_lag_seconds{group="bank",instance="a"}', values: '0x4 0+15x44'}
    alert_rule_test:
      - {alertname: LockstepStandbyNoCopy, eval_time: 5m}
      - alertname: LockstepStandbyNoCopy
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'The standby site has no working copy of bank.'
              runbook: 'lockstep site status names the nodes that are away, and why a group has no copy. Start them, or repair the link between the sites.'
              runbook_url: '/alerts/LockstepStandbyNoCopy'
      - {alertname: LockstepStandbyBehind, eval_time: 8m}
  - name: One node is cut off; the standby still follows the primary
    interval: 15s
    input_series:
      - {series: 'lockstep_raft_leader{group="bank",instance="a"}', values: '1x48'}
      - {series: 'lockstep_raft_leader{group="bank",instance="b"}', values: '0x48'}
      - {series: 'lockstep_standby_copies{group="bank",instance="a"}', values: '3x48'}
      - {series: 'lockstep_standby_copies{group="bank",instance="b"}', values: '0x48'}
      - {series: 'lockstep_standby_lag_seconds{group="bank",instance="a"}', values: '0.1x48'}
      - {series: 'lockstep_standby_lag_seconds{group="bank",instance="b"}', values: '60x48'}
    alert_rule_test:
      - {alertname: LockstepStandbyNoCopy, eval_time: 10m}
      - {alertname: LockstepStandbyBehind, eval_time: 10m}
  - name: The standby site is behind for a moment, and later for long
    interval: 15s
    input_series:
      - {series: 'lockstep_raft_leader{group="bank",instance="a"}', values: '1x48'}
      - {series: 'lockstep_raft_leader{group="bank",instance="b"}', values: '0x48'}
      - {series: 'lockstep_standby_copies{group="bank",instance="a"}', values: '3x48'}
      - {series: 'lockstep_standby_lag_seconds{group="bank",instance="a"}', values: '0 45x4 0x10 45x30'}
    alert_rule_test:
      - {alertname: LockstepStandbyBehind, eval_time: 1m15s}
      - alertname: LockstepStandbyBehind
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, group: bank}
            exp_annotations:
              summary: 'The standby site is 45s behind in bank.'
              runbook: 'Look at the link between the sites and at the disks of the standby: a failover would lose that much.'
              runbook_url: '/alerts/LockstepStandbyBehind'
      - {alertname: LockstepStandbyNoCopy, eval_time: 8m}
  - name: Every node starts fenced; one stays so
    interval: 15s
    input_series:
      - {series: 'lockstep_site_fenced{instance="a"}', values: '1 0x47'}
      - {series: 'lockstep_site_fenced{instance="b"}', values: '1x48'}
    alert_rule_test:
      - {alertname: LockstepNodeFenced, eval_time: 1m}
      - alertname: LockstepNodeFenced
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations:
              summary: 'The node at b is fenced: it takes no part in its groups.'
              runbook: 'lockstep site status at that node says why. Start the other site or repair the link; do not recover its groups.'
              runbook_url: '/alerts/LockstepNodeFenced'
