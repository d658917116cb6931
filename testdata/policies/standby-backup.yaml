# The backup runs on a standby, where it slows no commit. If no standby is up to date,
# a copy with a vote makes it.
policy: standby-backup
task: backup
require:
  - "partition.lag_time < duration('1m')"
prefer:
  - {expr: "partition.kind == 'standby'", weight: 10}
schedule: "30 2 * * *"
