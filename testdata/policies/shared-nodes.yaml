# Other groups stay off the dedicated nodes, and also spread over zones.
policy: shared-nodes
task: copy
require:
  - "node.labels.tier != 'gold'"
prefer:
  - {expr: "1.0 / double(1 + group.zones[node.labels.zone])", weight: 10}
  - {expr: "1.0 / double(1 + node.partitions)", weight: 5}
