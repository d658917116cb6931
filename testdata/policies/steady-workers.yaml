# Application tasks (named worker-…) during a rolling upgrade: they leave a drained
# node at once, avoid a node that has just started, and do not move back when their
# old node returns.
policy: steady-workers
task: "worker-*"
require:
  - "node.status in ['available', 'suspect']"
  - "node.uptime > duration('2m') || node.name == task.holder"
prefer:
  - {expr: "1.0 / double(1 + (node.name == task.holder ? node.tasks - 1 : node.tasks))", weight: 10}
hold: 10m
margin: 6
