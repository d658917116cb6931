# Primaries spread without a policy. This one does it with a score, so that you can
# weigh it against other preferences. A primary only moves if that reduces a
# difference of two or more groups.
policy: spread-primaries
task: primary
require:
  - "node.status == 'available'"
prefer:
  # The primaries that the node would have with this one: 1 for the first, 1/2, 1/3 ...
  - {expr: "1.0 / double(task.holder == node.name ? node.primaries : node.primaries + 1)", weight: 100}
hold: 1m
