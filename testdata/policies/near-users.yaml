# The primary is where its users are awake: in Europe until 16:00 UTC, then in America.
# The least busy node there leads. It only gives way to a node that is clearly less
# busy, so load alone rarely moves the primary.
policy: near-users
task: primary
require:
  - "node.status == 'available'"
  - "partition.lag_time < duration('2s')"
prefer:
  - {expr: "node.labels.zone == (now.getHours() >= 4 && now.getHours() < 16 ? 'eu-1' : 'us-1')", weight: 100}
  - {expr: "1.0 - node.cpu", weight: 10}
hold: 30s
margin: 5
