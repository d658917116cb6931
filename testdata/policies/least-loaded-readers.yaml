# Reads go to the two least busy copies that have little lag. The primary is avoided
# if there is a choice.
policy: least-loaded-readers
task: reader
require:
  - "node.status == 'available'"
  - "partition.lag_time < duration('5s')"
prefer:
  - {expr: "1.0 - node.cpu", weight: 10}
  - {expr: "partition.role == 'subscriber'", weight: 4}
  - {expr: "partition.lag == 0", weight: 1}
count: 2
hold: 10s
margin: 2
