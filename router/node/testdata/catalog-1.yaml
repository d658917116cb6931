# The first version of the catalog schema, for testing upgrades.
tables:
  nodes:
    columns:
      id:      {type: string}
      name:    {type: string}
      http:    {type: string}
      raft:    {type: string}
      version: {type: string}
      os:      {type: string}
      arch:    {type: string}
      labels:  {type: json, optional: true}
      replica: {type: int}
    key: [id]
    indexes:
      by_name: {columns: [name], unique: true}
  groups:
    columns:
      name:     {type: string}
      shard:    {type: int}
      labels:   {type: json, optional: true}
      settings: {type: json, optional: true}
    key: [name]
  partitions:
    columns:
      group:   {type: string}
      node:    {type: string}
      replica: {type: int}
      first:   {type: int}  # the replica there when the group was made; 0: there was none
    key: [group, node]
  counters:
    columns:
      name: {type: string}
      next: {type: int}
    key: [name]
procedures:
  # Enters a node, or what has changed about it, and gives its replica of the system group.
  register_node:
    params: {id: string, name: string, http: string, raft: string, version: string, os: string, arch: string, labels: json}
    steps:
      - get: {table: nodes, key: ["params.id"], as: known, optional: true}
      - if:
          expr: "known == null"
          then:
            - get: {table: counters, key: ["'system_replica'"], as: counter, optional: true}
            - let: {replica: "counter == null ? 1 : counter.next"}
            - upsert: {table: counters, row: {name: "'system_replica'", next: "replica + 1"}}
            - insert:
                table: nodes
                row:
                  id: "params.id"
                  name: "params.name"
                  http: "params.http"
                  raft: "params.raft"
                  version: "params.version"
                  os: "params.os"
                  arch: "params.arch"
                  labels: "params.labels"
                  replica: "replica"
          else:
            - update:
                table: nodes
                key: ["params.id"]
                set: {name: "params.name", http: "params.http", raft: "params.raft", version: "params.version", os: "params.os", arch: "params.arch", labels: "params.labels"}
      - get: {table: nodes, key: ["params.id"], as: node}
    return: "node.replica"
  # Names a new replica in place of one that must not be used again, and gives the present one.
  replace_partition:
    params: {group: string, node: string, replica: int}
    steps:
      - get: {table: partitions, key: ["params.group", "params.node"], as: known}
      - if:
          expr: "known.replica == params.replica"
          then:
            - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
            - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
            - update: {table: partitions, key: ["params.group", "params.node"], set: {replica: "counter.next"}}
      - get: {table: partitions, key: ["params.group", "params.node"], as: present}
    return: "present.replica"
