policies:
  - {policy: large-nodes, task: copy, require: ["double(node.labels.cores) >= 8"]}
status:
  task: copy
  nodes:
    n1: {labels: {zone: a, cores: "16"}, partitions: 9, partition: {}}
    n2: {labels: {zone: b, cores: "16"}, partitions: 4, partition: {}}
    n3: {labels: {zone: a, cores: "32"}, partitions: 2}
    n4: {labels: {zone: b, cores: "32"}, partitions: 3}
    n5: {labels: {zone: c, cores: "4"}}

tests:
  - name: a lost copy is replaced in its zone
    status: {holder: n2}
    change: {n2: {status: unavailable}}
    expect: {choice: n4, cause: recovery}

  - name: balancing relieves a crowded node, once
    status: {holder: n1}
    steps:
      - expect: {choice: n3, reason: n1 has 7 copies more than n3}
      - expect: {choice: n3}

  - name: a difference of one copy moves nothing
    status: {holder: n2}
    expect: {choice: n2}
