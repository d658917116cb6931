policies: [standby-backup.yaml]
status:
  group: orders
  task: backup
  nodes:
    n1: {partition: {role: primary}}
    n2: {}
    n3: {}
    n4: {partition: {kind: standby}}

tests:
  - name: the standby
    expect: {choice: n4}

  - name: a subscriber while the standby is behind
    change: {n4: {partition: {lag_time: 5m}}}
    expect: {choice: n2}

  - name: a subscriber while the standby is away
    change: {n4: {status: unavailable}}
    expect: {choice: n2}
