# Alert rules for Prometheus. Every node reports its view of the whole cluster, so one
# reachable node is enough. max and min by group or peer merge the reports of several
# nodes into one alert. `runbook` says what to do first. `runbook_url` is the
# handbook's section, served by a reachable node.
groups:
  - name: lockstep-groups
    rules:
      - alert: LockstepGroupNoQuorum
        expr: max by (group) (lockstep_group_has_quorum) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'The group {{ $labels.group }} has no majority: it accepts no updates.'
          runbook: 'Check the nodes that lockstep status names, and follow its advice. Do not assume that unreachable nodes are lost.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupNoQuorum'
      - alert: LockstepGroupNoPrimary
        expr: max by (group) (lockstep_group_has_primary) == 0 and max by (group) (lockstep_group_has_quorum) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'The group {{ $labels.group }} has a majority and no primary.'
          runbook: 'An election takes well under a second: look at the links and the clocks of its nodes, and at lockstep_raft_term for elections that never end.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupNoPrimary'
      - alert: LockstepGroupHeld
        expr: max by (group) (lockstep_group_held) == 1
        labels: {severity: critical}
        annotations:
          summary: 'The group {{ $labels.group }} rejects changes until an operator decides.'
          runbook: 'lockstep status shows the reason and the two commands to choose from.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupHeld'
      - alert: LockstepTransactionInDoubt
        expr: max by (group) (lockstep_group_in_doubt_stuck) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A transaction across groups is stuck in {{ $labels.group }}.'
          runbook: 'lockstep status names the transaction, its rows and the remedy.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTransactionInDoubt'
      - alert: LockstepGroupDiskFull
        expr: max by (group) (lockstep_group_disk_full) == 1
        labels: {severity: critical}
        annotations:
          summary: 'The group {{ $labels.group }} rejects writes because disk space is low.'
          runbook: 'Make room on the disks that lockstep status names, or move copies elsewhere with lockstep partition move; writes resume automatically.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupDiskFull'
      - alert: LockstepGroupFewCopies
        expr: max by (group) (lockstep_group_copies_available) < max by (group) (lockstep_group_copies_wanted)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The group {{ $labels.group }} has {{ $value }} copies, fewer than it was created with.'
          runbook: 'Start the missing node, or move its copy to another node with lockstep partition move.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupFewCopies'
      - alert: LockstepCopyDiverged
        expr: max by (group) (lockstep_group_copy_diverged) == 1 or sum by (group) (increase(lockstep_divergences_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A copy of {{ $labels.group }} was found to differ from the majority.'
          runbook: 'The copy is rebuilt automatically; look for the cause in that node''s memory, disk and build, with the evidence that lockstep status names.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCopyDiverged'
      - alert: LockstepCopyLagging
        expr: max by (group, node) (lockstep_group_lag_revisions) > 20000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The copy of {{ $labels.group }} on {{ $labels.node }} is {{ $value }} revisions behind.'
          runbook: 'Look at that node''s processors and disk: it catches up by itself once it has enough of both.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCopyLagging'
      - alert: LockstepNotScrubbed
        # A group that was never scrubbed has no verdict, so its age counts instead.
        expr: >-
          time() - max by (group) (lockstep_scrub_verdict_time_seconds) > 3 * 86400
          or (max by (group) (lockstep_group_copies_available) > 0
          and on (group) lockstep_group_copies_available offset 3d
          unless on (group) lockstep_scrub_verdict_time_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The copies of {{ $labels.group }} have not been fully compared for three days.'
          runbook: 'Check that all its copies answer, that scrub_every is not 0 on their nodes, and that scrub_bytes lets them read everything within a day.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepNotScrubbed'
  - name: lockstep-nodes
    rules:
      - alert: LockstepAllNodesDown
        expr: max by (job) (up) == 0 and on (job) group by (job) (last_over_time(lockstep_node_info[7d])) or on () absent(lockstep_node_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of the cluster{{ with $labels.job }} {{ . }}{{ end }} answers Prometheus.'
          runbook: 'Restart the nodes if they are down: all acknowledged transactions are on their disks. If they run, look at the network and at the token of Prometheus.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepAllNodesDown'
      - alert: LockstepNodeUnavailable
        expr: min by (peer) (lockstep_peer_available) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The node {{ $labels.peer }} is unreachable from at least one other node.'
          runbook: 'Check that it is running, and follow the advice of lockstep status. Do not assume that an unreachable node is lost.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepNodeUnavailable'
      - alert: LockstepCatalogUnavailable
        expr: max(lockstep_catalog_available) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The cluster''s catalog has no majority: nodes, groups, policies and tasks cannot be changed.'
          runbook: 'Check the nodes that lockstep status names, and follow its advice. Do not assume that unreachable nodes are lost.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCatalogUnavailable'
      - alert: LockstepClockWrong
        expr: max by (peer) (abs(lockstep_clock_offset_seconds)) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of {{ $labels.peer }} is {{ $value | humanizeDuration }} off.'
          runbook: 'Correct the clock and keep it synchronized with chrony or another NTP client; lockstep status says which way it is off.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepClockWrong'
      - alert: LockstepCertificateEnds
        expr: max by (peer) (lockstep_peer_certificate_end_time_seconds) - time() < 30 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.peer }} expires in {{ $value | humanizeDuration }}.'
          runbook: 'lockstep cert node {{ $labels.peer }} --overwrite, with its hosts, creates a new certificate, which the node loads without a restart. If the CA expires too, replace it first.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCertificateEnds'
      - alert: LockstepCertificateEnds
        expr: max by (peer) (lockstep_peer_certificate_end_time_seconds) - time() < 3 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'The certificate of {{ $labels.peer }} expires in {{ $value | humanizeDuration }}: after that, nodes and clients cannot connect to it.'
          runbook: 'lockstep cert node {{ $labels.peer }} --overwrite, with its hosts, creates a new certificate, which the node loads without a restart. If the CA expires too, replace it first.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCertificateEnds'
      - alert: LockstepDiskScarce
        expr: min by (peer) (lockstep_peer_disk_free_ratio) < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.peer }} has {{ $value | humanizePercentage }} free.'
          runbook: 'Make room or move copies elsewhere before the disk is full and groups reject writes.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepDiskScarce'
      - alert: LockstepDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(lockstep_raft_write_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'One in a hundred writes of the log on {{ $labels.instance }} takes {{ $value | humanizeDuration }}.'
          runbook: 'See what else uses that disk; every transaction waits for the fastest majority, so hand primaries over if it is the primary''s.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepDiskSlow'
      - alert: LockstepStoreBehind
        expr: max by (instance, group) (lockstep_store_level0_sublevels) > 15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Compactions of {{ $labels.group }} on {{ $labels.instance }} do not keep up; at 20 the copy waits for them.'
          runbook: 'The disk is too slow for the writes: reduce the load, or move the copy to a faster disk.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepStoreBehind'
      - alert: LockstepManyElections
        expr: max by (group) (changes(lockstep_raft_term[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: 'The group {{ $labels.group }} had {{ $value }} elections within 15 minutes.'
          runbook: 'Handovers and restarts count too. Otherwise look for lossy links and nodes without processor time; if nodes are far apart, raft_profile must be wan.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepManyElections'
  - name: lockstep-sites
    rules:
      - alert: LockstepStandbyNoCopy
        # Only the primary's view counts: a standby that is cut off still sees its own copies.
        expr: max by (group) (lockstep_standby_copies and lockstep_raft_leader == 1) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The standby site has no working copy of {{ $labels.group }}.'
          runbook: 'lockstep site status names the nodes that are away, and why a group has no copy. Start them, or repair the link between the sites.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepStandbyNoCopy'
      - alert: LockstepStandbyBehind
        expr: max by (group) (lockstep_standby_lag_seconds and lockstep_standby_copies > 0 and lockstep_raft_leader == 1) > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The standby site is {{ $value | humanizeDuration }} behind in {{ $labels.group }}.'
          runbook: 'Look at the link between the sites and at the disks of the standby: a failover would lose that much.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepStandbyBehind'
      - alert: LockstepNodeFenced
        expr: max by (instance) (lockstep_site_fenced) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The node at {{ $labels.instance }} is fenced: it takes no part in its groups.'
          runbook: 'lockstep site status at that node says why. Start the other site or repair the link; do not recover its groups.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepNodeFenced'
  - name: lockstep-service
    rules:
      - alert: LockstepServerFaults
        # Health checks don't count: 503 is one of their ordinary answers, and their number would hide other faults.
        expr: >-
          sum by (instance) (rate(lockstep_http_requests_total{route!~"healthz|readyz|.*_health",status="5xx"}[5m]))
          / sum by (instance) (rate(lockstep_http_requests_total{route!~"healthz|readyz|.*_health"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests at {{ $labels.instance }} fail with server errors.'
          runbook: 'lockstep_http_problems_total has the codes; lockstep status shows the causes.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepServerFaults'
      - alert: LockstepTransactionsSlow
        expr: histogram_quantile(0.99, sum by (group, le) (rate(lockstep_transaction_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'One in a hundred transactions of {{ $labels.group }} takes {{ $value | humanizeDuration }}.'
          runbook: 'Compare lockstep_raft_write_seconds (the disk), lockstep_engine_apply_seconds (the transactions themselves) and lockstep_order_waiting (the load).'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTransactionsSlow'
      - alert: LockstepOverloaded
        expr: sum by (group) (rate(lockstep_order_overloaded_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Transactions of {{ $labels.group }} are rejected because of overload.'
          runbook: 'Find the clients that send them, switch those to streams, and check the disk of the primary.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepOverloaded'
      - alert: LockstepOutcomesUnknown
        expr: sum by (group) (increase(lockstep_order_unknown_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'Clients of {{ $labels.group }} received unknown transaction outcomes.'
          runbook: 'Clients resolve this by resending the same document with the same id; find out what delayed the log beyond their deadlines.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepOutcomesUnknown'
  - name: lockstep-placement
    rules:
      - alert: LockstepTaskVacant
        expr: max by (group) (lockstep_group_tasks_vacant) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Nobody holds {{ $value }} tasks of {{ $labels.group }}.'
          runbook: 'lockstep policy explain with the task''s name shows why each node is excluded.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTaskVacant'
      - alert: LockstepTaskFailing
        expr: max by (group) (lockstep_group_tasks_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} tasks of {{ $labels.group }} fail on the nodes that hold them.'
          runbook: 'lockstep status names them with the reason, and lockstep task logs shows what they wrote last.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTaskFailing'
      - alert: LockstepRolloutFailed
        expr: max by (group, task) (lockstep_rollout_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: 'A new version of the task {{ $labels.task }} of {{ $labels.group }} has failed.'
          runbook: 'lockstep task get {{ $labels.task }} says why, and which version runs now. Fix the cause, and deploy again.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepRolloutFailed'
      - alert: LockstepMirrorBehind
        expr: max by (group, mirror) (lockstep_mirror_delay_seconds > bool 300) + max by (group, mirror) (lockstep_mirror_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The mirror {{ $labels.mirror }} of {{ $labels.group }} is far behind, or has stopped.'
          runbook: 'lockstep mirror list shows its delay and its last error.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepMirrorBehind'
      - alert: LockstepPrimaryMisplaced
        expr: min by (group) (lockstep_group_primary_misplaced) == 1
        for: 30m
        labels: {severity: notice}
        annotations:
          summary: 'The policies have preferred another primary of {{ $labels.group }} for half an hour.'
          runbook: 'lockstep status shows what blocks the handover; often the preferred node''s copy is behind.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepPrimaryMisplaced'
      - alert: LockstepCopyForbidden
        expr: min by (group) (lockstep_group_copies_forbidden) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A copy of {{ $labels.group }} is on a node that its policy excludes.'
          runbook: 'lockstep status names the node and the require. Move the copy, or let the group heal.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepCopyForbidden'
      - alert: LockstepMajorityInOneZone
        expr: min by (group) (lockstep_group_majority_in_one_zone) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'One zone has the majority of the votes of {{ $labels.group }}, although the nodes allow better.'
          runbook: 'lockstep status names a copy to move, and a node for it.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepMajorityInOneZone'
      - alert: LockstepPolicyFails
        expr: sum by (policy) (increase(lockstep_policy_failures_total[15m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Expressions of the policy {{ $labels.policy }} fail.'
          runbook: 'lockstep policy explain shows the expression with its error; a require that fails excludes the candidate.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepPolicyFails'
  - name: lockstep-jobs
    rules:
      - alert: LockstepJobFailed
        expr: max by (group, task) (lockstep_job_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: 'The last {{ $labels.task }} of {{ $labels.group }} has failed.'
          runbook: 'lockstep task get {{ $labels.task }} --group {{ $labels.group }} says why, and lockstep task run {{ $labels.task }} --group {{ $labels.group }} tries again.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepJobFailed'
      - alert: LockstepJobOverdue
        expr: time() - max by (group, task) (lockstep_job_due_time_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.task }} of {{ $labels.group }} should have begun {{ $value | humanizeDuration }} ago.'
          runbook: 'lockstep policy explain {{ $labels.task }} --group {{ $labels.group }} shows why each node is excluded.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepJobOverdue'
      - alert: LockstepClusterBackupOverdue
        # Only the node that writes the backup has these series. The second line bridges a takeover, and
        # finds that nobody has taken over.
        expr: >-
          max(lockstep_cluster_backup_age_seconds > lockstep_cluster_backup_max_age_seconds)
          or (max(last_over_time(lockstep_cluster_backup_age_seconds[1d])) and count(lockstep_node_info) unless max(lockstep_cluster_backup_age_seconds))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The backup of the whole cluster is overdue, or no node writes it.'
          runbook: 'lockstep status shows the age of the newest point, and the error. Check the place for backups, and the nodes with backup.cluster.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepClusterBackupOverdue'
      - alert: LockstepMoveBlocked
        expr: max by (group) (lockstep_moves{status="blocked"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A copy of {{ $labels.group }} should move to another node, and cannot.'
          runbook: 'lockstep partition moves says why, and what to do.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepMoveBlocked'
      - alert: LockstepErasureOverdue
        expr: max by (group) (lockstep_erasure_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Deleted data of {{ $labels.group }} should be erased by now, and may still be on disks.'
          runbook: 'lockstep group erase GROUP --status says what it waits for.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepErasureOverdue'
      - alert: LockstepClusterBackupUnchecked
        # LockstepClusterBackupOverdue finds that no node writes the backup.
        expr: max(lockstep_cluster_backup_check_age_seconds > lockstep_cluster_backup_check_max_age_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The backup of the whole cluster has had no good check for too long.'
          runbook: 'lockstep status shows the last good check, and the error. lockstep backup verify checks the backup now, and lockstep cluster backup --full replaces it.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepClusterBackupUnchecked'
  - name: lockstep-quotas
    rules:
      - alert: LockstepGroupNearlyFull
        expr: max by (group) (lockstep_quota_used_bytes / lockstep_quota_limit_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.group }} uses {{ $value | humanizePercentage }} of its quota.'
          runbook: 'Delete data, or raise the quota with lockstep group settings {{ $labels.group }} quota=SIZE.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupNearlyFull'
      - alert: LockstepGroupFull
        expr: max by (group) (lockstep_quota_used_bytes / lockstep_quota_limit_bytes) >= 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.group }} has reached its quota, and refuses what adds data.'
          runbook: 'Delete data, or raise the quota with lockstep group settings {{ $labels.group }} quota=SIZE.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepGroupFull'
  - name: lockstep-files
    rules:
      - alert: LockstepFilesNearlyFull
        expr: >-
          max by (group) ((lockstep_files_stored_bytes + lockstep_files_unfinished_bytes) / (lockstep_files_quota_bytes > 0)) > 0.8
          or max by (group) (lockstep_files_fullest_folder_ratio) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The files of {{ $labels.group }} use {{ $value | humanizePercentage }} of the quota of the group or of a folder.'
          runbook: 'Remove files, cancel unfinished uploads, or raise the quota. lockstep group settings {{ $labels.group }} shows the quotas.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepFilesNearlyFull'
  - name: lockstep-topics
    rules:
      - alert: LockstepTopicNearlyFull
        expr: max by (group, topic) (lockstep_topic_bytes / lockstep_topic_max_bytes) > 0.8
        labels: {severity: warning}
        annotations:
          summary: 'The topic {{ $labels.topic }} of {{ $labels.group }} is {{ $value | humanizePercentage }} full.'
          runbook: 'Let its consumers catch up, delete unused ones, or raise max_size in the schema.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTopicNearlyFull'
      - alert: LockstepConsumerBehind
        expr: min by (group, topic, consumer) (lockstep_consumer_oldest_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The consumer {{ $labels.consumer }} of {{ $labels.topic }} in {{ $labels.group }} is {{ $value | humanizeDuration }} behind.'
          runbook: 'lockstep consumer get {{ $labels.group }} {{ $labels.topic }} {{ $labels.consumer }} shows whether it is paused, and its last error.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepConsumerBehind'
      - alert: LockstepDeadLetters
        expr: min by (group, topic, consumer) (lockstep_consumer_dead) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The consumer {{ $labels.consumer }} of {{ $labels.topic }} in {{ $labels.group }} has {{ $value }} dead letters.'
          runbook: 'Remove the cause, then run lockstep consumer redrive {{ $labels.group }} {{ $labels.topic }} {{ $labels.consumer }}.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepDeadLetters'
  - name: lockstep-timers
    rules:
      - alert: LockstepScheduleFailing
        expr: min by (group, schedule) (lockstep_schedule_failing) > 0 or max by (group, schedule) (lockstep_schedule_unreadable) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The schedule {{ $labels.schedule }} of {{ $labels.group }} is failing.'
          runbook: 'lockstep schedule get {{ $labels.group }} {{ $labels.schedule }} shows the error.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepScheduleFailing'
      - alert: LockstepDelayedCallsFailed
        expr: min by (group) (lockstep_delayed_calls_failed) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.group }} has {{ $value }} failed delayed calls.'
          runbook: 'lockstep later list {{ $labels.group }} shows the errors. Remove the cause, then retry or forget the calls.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepDelayedCallsFailed'
      - alert: LockstepTimersBehind
        expr: min by (group, kind) (lockstep_timers_behind_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The timers of {{ $labels.group }} are more than five minutes behind with their {{ $labels.kind }}.'
          runbook: 'A backlog gives way to clients. If it does not shrink, check timers_per_second with lockstep group settings {{ $labels.group }}.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTimersBehind'
      - alert: LockstepTimersPaused
        expr: min by (group) (lockstep_timers_paused) > 0
        for: 1h
        labels: {severity: notice}
        annotations:
          summary: 'The schedules and delayed calls of {{ $labels.group }} have been paused for an hour.'
          runbook: 'A fork, a restore or a failover pauses them. If they should run: lockstep schedule resume {{ $labels.group }}.'
          runbook_url: '{{ with query "lockstep_node_info" }}{{ . | first | label "url" }}{{ end }}/alerts/LockstepTimersPaused'
