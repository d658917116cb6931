# The backup runs at night, on a subscriber with free disk space. It avoids the
# primary and busy nodes. A running backup is not moved.
policy: nightly-backup
task: backup
require:
  - "node.status == 'available'"
  - "partition.role == 'subscriber' || group.size == 1"
  - "node.disk_free > 0.2"
prefer:
  - {expr: "node.labels.backup == 'yes'", weight: 20}
  - {expr: "1.0 - node.cpu", weight: 10}
  - {expr: "node.disk_free", weight: 5}
hold: 1h
margin: 15
schedule: "30 2 * * *"
