# Gold groups have their own nodes for everything: only nodes labelled for them get
# their copies, and those nodes get no others. (The node setting dedicated does the
# same for one group, without a policy.)
policy: dedicated-nodes
task: copy
groups: "group.labels.tier == 'gold'"
require:
  - "node.labels.tier == 'gold'"
  - "node.disk_free > 0.3"
prefer:
  - {expr: "1.0 / double(1 + group.zones[node.labels.zone])", weight: 10}
  - {expr: "1.0 / double(1 + node.partitions)", weight: 5}
priority: 10
