# The catalog: the built-in schema of the system group. Raise SchemaVersion (catalog.go) with
# every change, so that running clusters install it. Everything that older versions read or
# call must stay as it is.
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
      state:     {type: string, default: "''"}    # '', draining or drained
      evacuate:  {type: bool, default: "false"}   # the drain also moves its replicas
      leaving:   {type: bool, default: "false"}   # it is removed once nothing is left on it
      successor: {type: string, default: "''"}    # takes over its replicas; '' means any suitable node
      dedicated: {type: string, default: "''"}    # the group that it is reserved for, or ''
      overrides: {type: json, optional: true}     # an operator's labels, which override the configured ones
    key: [id]
    indexes:
      by_name: {columns: [name], unique: true}
  # Removed nodes. Their data folders are never used again.
  removed_nodes:
    columns:
      id:   {type: string}
      name: {type: string}
      time: {type: timestamp}
    key: [id]
  groups:
    columns:
      name:     {type: string}
      shard:    {type: int}
      labels:   {type: json, optional: true}
      settings: {type: json, optional: true}
      copies:   {type: int, default: "0"}       # the initial number of replicas; if 0, count those with a first id
      first:    {type: json, optional: true}    # the initial members, from replica id to node; never changes
      incarnation: {type: int, default: "0"}    # the number of recoveries
      origin:   {type: json, optional: true}    # the last recovery's source: shard, replica id, node and plan
      votes:    {type: int, default: "0"}       # the votes that it had before it moved to a site with fewer nodes
    key: [name]
  partitions:
    columns:
      group:   {type: string}
      node:    {type: string}
      replica: {type: int}
      first:   {type: int}  # the replica id on this node when the group was created, or 0
      kind:     {type: string, default: "'data'"}  # data, standby or witness
      state:    {type: string, default: "''"}      # '', leaving (to be removed and wiped) or away (a witness replaces it)
      replaces: {type: string, default: "''"}      # the node whose replica leaves once this one votes
    key: [group, node]
    indexes:
      by_node: {columns: [node]}
  # since 18
  # Each group's latest automatic moves.
  moves:
    columns:
      group:   {type: string}
      id:      {type: int}        # the revision that began it
      from:    {type: string}     # the ids of the two nodes
      to:      {type: string}
      cause:   {type: string}     # heal or balance
      reason:  {type: string}
      status:  {type: string}     # running, done or cancelled
      detail:  {type: string}     # why it was cancelled
      began:   {type: timestamp}
      changed: {type: timestamp}  # when it got its status
    key: [group, id]
  # end
  # The active site and its standby. Both names are '' if the cluster has no standby.
  sites:
    columns:
      role: {type: string}  # active or standby
      name: {type: string}
    key: [role]
  # Applications' tasks, without the built-in ones.
  tasks:
    columns:
      name:       {type: string}
      group:      {type: string}
      definition: {type: string}  # canonical JSON
      version:    {type: int}     # the revision that wrote it
      rollout:    {type: string, default: "''"}  # JSON of package rollout; '' without a program
      rollout_id: {type: int, default: "0"}      # the revision that began it
    key: [name]
    indexes:
      by_group: {columns: [group]}
  # Users' placement policies, without the built-in ones.
  policies:
    columns:
      name:     {type: string}
      document: {type: string}  # canonical JSON
      version:  {type: int}     # the revision that wrote it
    key: [name]
  # Each group's latest runs of verify and backup. Times are in Unix milliseconds.
  runs:
    columns:
      group:   {type: string}
      task:    {type: string}
      id:      {type: int}     # the revision at which it was recorded first
      node:    {type: string}
      epoch:   {type: int}     # the task's epoch, or 0 if it had no holder
      by:      {type: string}  # schedule or request
      started: {type: int}
      ended:   {type: int}     # 0 while it runs
      status:  {type: string}  # running, done, failed or interrupted
      detail:  {type: string}
      result:  {type: string}  # JSON
    key: [group, task, id]
  # The record of recoveries.
  recoveries:
    columns:
      group: {type: string}
      shard: {type: int}     # the group's new shard
      node:  {type: string}  # the node whose replica was the source
      by:    {type: string}
      time:  {type: timestamp}
      plan:  {type: json}
    key: [group, shard]
  # A cluster that is filled from a backup has one row here, until it is resumed.
  restore:
    columns:
      id:     {type: int}     # 1
      status: {type: string}  # restoring or paused
      point:  {type: string}  # the text of the backup's point
    key: [id]
  counters:
    columns:
      name: {type: string}
      next: {type: int}
    key: [name]
  # The hashes of join tokens.
  tokens:
    columns:
      id:      {type: string}
      hash:    {type: string}
      made:    {type: timestamp}
      expires: {type: int}  # Unix milliseconds; 0: never
    key: [id]
  # Callers and their grants. A caller is the hash of a token, or the name of a client
  # certificate.
  callers:
    columns:
      id:      {type: string}
      name:    {type: string}
      hash:    {type: string}  # '': certificates of this name
      grants:  {type: json}    # a list of roles: ROLE, or ROLE@GROUP
      made:    {type: timestamp}
      expires: {type: int}     # Unix milliseconds; 0: never
      rate:    {type: int, default: "0"}  # requests per second at each node; 0 means no limit
      limits:  {type: json, optional: true}  # the other limits, by name
    key: [id]
  # Users' roles, without the built-in ones.
  roles:
    columns:
      name:     {type: string}
      document: {type: string}  # canonical JSON
      version:  {type: int}     # the revision that wrote it
      # The document with its functions, if it was written before format 8. Older versions can't read that field.
      whole:    {type: string, optional: true}
    key: [name]
  # The public keys of session tokens. A node adds one when it begins to issue sessions.
  session_keys:
    columns:
      id:      {type: string}
      key:     {type: bytes}  # Ed25519
      expires: {type: timestamp}
    key: [id]
    indexes:
      by_expiry: {columns: [expires]}
  # The latest entries of the audit log.
  audit:
    columns:
      number:  {type: int}
      time:    {type: timestamp}  # the time of the request
      caller:  {type: string}     # '' if unknown
      token:   {type: string}     # its id
      from:    {type: string}     # the client's address
      node:    {type: string}     # the node that got the request
      action:  {type: string}
      group:   {type: string}
      target:  {type: string}
      status:  {type: int}        # the HTTP status, or 0 before the answer
      detail:  {type: string}     # why it was refused
      request: {type: string}     # its X-Request-Id
    key: [number]
procedures:
  # Adds or updates a node, and returns its replica id in the system group.
  register_node:
    params: {id: string, name: string, http: string, raft: string, version: string, os: string, arch: string, labels: json}
    steps:
      - get: {table: removed_nodes, key: ["params.id"], as: removed, optional: true}
      - require: {expr: "removed == null", code: node_removed, message: "'node ' + params.name + ' was removed from the cluster'"}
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
  # Replaces a replica id that must not be used again, and returns the current one.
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
  # Adds a replica of a group to a node. It may replace the one on another node, or this
  # node's replica of another group.
  add_partition:
    params: {group: string, node: string, kind: string, replaces: string, from: string}
    steps:
      - get: {table: groups, key: ["params.group"], as: group}
      - get: {table: nodes, key: ["params.node"], as: node}
      - require: {expr: "node.state == '' && !node.leaving && (node.dedicated == '' || node.dedicated == params.group)", code: stale}
      - if:
          expr: "params.replaces != ''"
          then:
            - get: {table: partitions, key: ["params.group", "params.replaces"], as: old}
            # until 17: - require: {expr: "old.state == ''", code: stale}
            # since 18
            - require: {expr: "old.state != 'leaving'", code: stale}
            - scan: {table: partitions, prefix: ["params.group"], as: copies}
            - require: {expr: "!copies.exists(p, p.replaces == params.replaces)", code: stale}
            # end
      - if:
          expr: "params.from != ''"
          then:
            - scan: {table: partitions, prefix: ["params.from"], as: others}
            - require: {expr: "others.exists(p, p.node != params.node && p.kind == 'data' && p.state == '')", code: stale}
            - update: {table: partitions, key: ["params.from", "params.node"], set: {state: "'leaving'", replaces: "''"}}
      - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
      - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
      - insert:
          table: partitions
          row: {group: "params.group", node: "params.node", replica: "counter.next", first: "0", kind: "params.kind", replaces: "params.replaces"}
    return: "counter.next"
  # since 18
  # Begins an automatic move like add_partition, if nothing has changed that the decision rests on.
  # revision is that of the group's row, which has its settings. keep is the number of records to retain.
  begin_move:
    params: {group: string, revision: int, from: string, replica: int, to: string, cause: string, reason: string, keep: int,
      audit_node: string, audit_action: string, audit_target: string, audit_detail: string, audit_keep: int}
    steps:
      - get: {table: counters, key: ["'moves_paused'"], as: paused, optional: true}
      - get: {table: restore, key: ["1"], as: restored, optional: true}
      - require: {expr: "(paused == null || paused.next == 0) && restored == null", code: stale}
      - get: {table: groups, key: ["params.group"], as: group}
      - require: {expr: "group._revision == params.revision", code: stale}
      - get: {table: nodes, key: ["params.from"], as: source}
      - get: {table: nodes, key: ["params.to"], as: target}
      - require: {expr: "source.state == '' && target.state == '' && target.dedicated in ['', params.group]", code: stale}
      - get: {table: partitions, key: ["params.group", "params.from"], as: old}
      - require: {expr: "old.replica == params.replica && old.state == '' && old.kind != 'witness'", code: stale}
      - scan: {table: partitions, prefix: ["params.group"], as: copies}
      - require: {expr: "!copies.exists(p, copies.exists(q, p.replaces == q.node))", code: stale}
      - scan: {table: moves, prefix: ["params.group"], as: earlier}
      - require: {expr: "!earlier.exists(m, m.status == 'running')", code: stale}
      - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
      - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
      - insert:
          table: partitions
          row: {group: "params.group", node: "params.to", replica: "counter.next", first: "0", kind: "old.kind", replaces: "params.from"}
      - each:
          in: earlier
          as: m
          index: i
          do:
            - if:
                expr: "i <= earlier.size() - params.keep"
                then:
                  - delete: {table: moves, key: ["m.group", "m.id"]}
      - insert:
          table: moves
          row:
            group: "params.group"
            id: "tx.revision"
            from: "params.from"
            to: "params.to"
            cause: "params.cause"
            reason: "params.reason"
            status: "'running'"
            detail: "''"
            began: "tx.now"
            changed: "tx.now"
      - get: {table: counters, key: ["'audit'"], as: entries, optional: true}
      - let: {number: "entries == null ? 1 : entries.next"}
      - upsert: {table: counters, row: {name: "'audit'", next: "number + 1"}}
      - delete: {table: audit, key: ["number - params.audit_keep"], optional: true}
      - insert:
          table: audit
          row:
            number: "number"
            time: "tx.now"
            caller: "''"
            token: "''"
            from: "''"
            node: "params.audit_node"
            action: "params.audit_action"
            group: "params.group"
            target: "params.audit_target"
            status: "200"
            detail: "params.audit_detail"
            request: "''"
  # Ends the record of an automatic move. With withdraw, its new replica leaves, unless that has taken over meanwhile.
  close_move:
    params: {group: string, id: int, status: string, detail: string, withdraw: bool,
      audit_node: string, audit_action: string, audit_target: string, audit_detail: string, audit_keep: int}
    steps:
      - get: {table: moves, key: ["params.group", "params.id"], as: move}
      - require: {expr: "move.status == 'running'", code: stale}
      - if:
          expr: "params.withdraw"
          then:
            - get: {table: partitions, key: ["params.group", "move.from"], as: old}
            - get: {table: partitions, key: ["params.group", "move.to"], as: added}
            - require: {expr: "old.state != 'leaving' && added.replaces == move.from", code: stale}
            # A switch of sites gives its vote only to the new replica.
            - update: {table: partitions, key: ["params.group", "move.from"], set: {kind: "added.kind == 'data' ? 'data' : row.kind"}}
            - update: {table: partitions, key: ["params.group", "move.to"], set: {state: "'leaving'", replaces: "''"}}
      - update: {table: moves, key: ["params.group", "params.id"], set: {status: "params.status", detail: "params.detail", changed: "tx.now"}}
      - get: {table: counters, key: ["'audit'"], as: entries, optional: true}
      - let: {number: "entries == null ? 1 : entries.next"}
      - upsert: {table: counters, row: {name: "'audit'", next: "number + 1"}}
      - delete: {table: audit, key: ["number - params.audit_keep"], optional: true}
      - insert:
          table: audit
          row:
            number: "number"
            time: "tx.now"
            caller: "''"
            token: "''"
            from: "''"
            node: "params.audit_node"
            action: "params.audit_action"
            group: "params.group"
            target: "params.audit_target"
            status: "200"
            detail: "params.audit_detail"
            request: "''"
  # Sets whether automatic moves may begin: paused is 1 or 0.
  pause_moves:
    params: {paused: int}
    steps:
      - upsert: {table: counters, row: {name: "'moves_paused'", next: "params.paused"}}
  # end
  # Changes the kinds of a group's replicas, and adds those with replica 0. One replica must remain
  # that can be primary.
  arrange_partitions:
    params: {group: string, shard: int, votes: int, copies: [{node: string, replica: int, kind: string}]}
    steps:
      - get: {table: groups, key: ["params.group"], as: group}
      - require: {expr: "group.shard == params.shard", code: stale}
      - if:
          expr: "group.votes != params.votes"
          then:
            - update: {table: groups, key: ["params.group"], set: {votes: "params.votes"}}
      - each:
          in: "params.copies"
          as: c
          do:
            - if:
                expr: "c.replica == 0"
                then:
                  - get: {table: nodes, key: ["c.node"], as: node}
                  - require: {expr: "node.state == '' && !node.leaving && (node.dedicated == '' || node.dedicated == params.group)", code: stale}
                  - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
                  - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
                  - insert: {table: partitions, row: {group: "params.group", node: "c.node", replica: "counter.next", first: "0", kind: "c.kind"}}
                else:
                  - get: {table: partitions, key: ["params.group", "c.node"], as: known}
                  - require: {expr: "known.replica == c.replica && known.kind != 'witness' && known.state != 'leaving'", code: stale}
                  - update: {table: partitions, key: ["params.group", "c.node"], set: {kind: "c.kind", state: "''"}}
      - scan: {table: partitions, prefix: ["params.group"], as: all}
      - require: {expr: "all.exists(p, p.kind == 'data' && p.state == '')", code: stale}
  raise_counter:
    params: {name: string, to: int}
    steps:
      - get: {table: counters, key: ["params.name"], as: known, optional: true}
      - upsert: {table: counters, row: {name: "params.name", next: "known == null || known.next < params.to ? params.to : known.next"}}
  set_sites:
    params: {active: string, standby: string}
    steps:
      - upsert: {table: sites, row: {role: "'active'", name: "params.active"}}
      - upsert: {table: sites, row: {role: "'standby'", name: "params.standby"}}
  # Marks a replica as leaving. A group keeps at least one.
  leave_partition:
    params: {group: string, node: string}
    steps:
      - scan: {table: partitions, prefix: ["params.group"], as: all}
      - require: {expr: "all.exists(p, p.node != params.node && p.kind == 'data' && p.state == '')", code: stale}
      - update: {table: partitions, key: ["params.group", "params.node"], set: {state: "'leaving'", replaces: "''"}}
  # Deletes a leaving replica that is no longer a member. Its node then wipes it.
  end_partition:
    params: {group: string, node: string, replica: int}
    steps:
      - get: {table: partitions, key: ["params.group", "params.node"], as: known, optional: true}
      - if:
          expr: "known != null && known.replica == params.replica && known.state == 'leaving'"
          then:
            - delete: {table: partitions, key: ["params.group", "params.node"]}
  # Records that a replacement votes, so that the replaced replica leaves.
  end_move:
    params: {group: string, node: string, replica: int}
    steps:
      - get: {table: partitions, key: ["params.group", "params.node"], as: known}
      - if:
          expr: "known.replica == params.replica && known.replaces != ''"
          then:
            - get: {table: partitions, key: ["params.group", "known.replaces"], as: old, optional: true}
            - if:
                expr: "old != null"
                then:
                  - update: {table: partitions, key: ["params.group", "known.replaces"], set: {state: "'leaving'", replaces: "''"}}
            - update: {table: partitions, key: ["params.group", "params.node"], set: {replaces: "''"}}
  # Replaces an absent replica or witness with a witness on another node.
  # With replica 0, it only adds the witness.
  add_witness:
    params: {group: string, node: string, replica: int, at: string}
    steps:
      - get: {table: nodes, key: ["params.at"], as: chosen}
      - require: {expr: "chosen.state == '' && !chosen.leaving && (chosen.dedicated == '' || chosen.dedicated == params.group)", code: stale}
      - if:
          expr: "params.replica != 0"
          then:
            - get: {table: partitions, key: ["params.group", "params.node"], as: known}
            - require: {expr: "known.replica == params.replica && known.state == ''", code: stale}
            - update: {table: partitions, key: ["params.group", "params.node"], set: {state: "known.kind == 'witness' ? 'leaving' : 'away'", replaces: "''"}}
      - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
      - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
      - insert:
          table: partitions
          row: {group: "params.group", node: "params.at", replica: "counter.next", first: "0", kind: "'witness'"}
  # Lets a replica that was away join again under a new id.
  return_partition:
    params: {group: string, node: string, replica: int}
    steps:
      - get: {table: partitions, key: ["params.group", "params.node"], as: known}
      - if:
          expr: "known.replica == params.replica && known.state == 'away'"
          then:
            - get: {table: counters, key: ["'replica/' + params.group"], as: counter}
            - update: {table: counters, key: ["'replica/' + params.group"], set: {next: "row.next + 1"}}
            - update: {table: partitions, key: ["params.group", "params.node"], set: {replica: "counter.next", state: "''"}}
  # Deletes a group and its replicas. Its shard is never used again.
  delete_group:
    params: {group: string, shard: int}
    steps:
      - get: {table: groups, key: ["params.group"], as: known, optional: true}
      - if:
          expr: "known != null && known.shard == params.shard"
          then:
            - scan: {table: partitions, prefix: ["params.group"], as: copies}
            - each:
                in: copies
                as: c
                do:
                  - delete: {table: partitions, key: ["c.group", "c.node"]}
            - scan: {table: tasks, index: by_group, prefix: ["params.group"], as: left}
            - each:
                in: left
                as: t
                do:
                  - delete: {table: tasks, key: ["t.name"]}
                  - delete: {table: counters, key: ["'task_created/' + t.name"], optional: true}
            - scan: {table: runs, prefix: ["params.group"], as: runs_of_group}
            - each:
                in: runs_of_group
                as: r
                do:
                  - delete: {table: runs, key: ["r.group", "r.task", "r.id"]}
            # since 18
            - scan: {table: moves, prefix: ["params.group"], as: moves_of_group}
            - each:
                in: moves_of_group
                as: m
                do:
                  - delete: {table: moves, key: ["m.group", "m.id"]}
            # end
            - delete: {table: counters, key: ["'replica/' + params.group"]}
            - delete: {table: groups, key: ["params.group"]}
  # Records a run and returns its id. A new run passes id 0.
  record_run:
    params: {group: string, task: string, id: int, node: string, epoch: int, by: string, started: int, ended: int, status: string, detail: string, result: string, keep: int}
    steps:
      - let: {id: "params.id == 0 ? tx.revision : params.id"}
      - scan: {table: runs, prefix: ["params.group", "params.task"], as: known}
      - if:
          expr: "params.id == 0"
          then:
            - each:
                in: known
                as: r
                index: i
                do:
                  - if:
                      expr: "i <= known.size() - params.keep"
                      then:
                        - delete: {table: runs, key: ["r.group", "r.task", "r.id"]}
                      else:
                        - if:
                            expr: "r.status == 'running'"
                            then:
                              - update:
                                  table: runs
                                  key: ["r.group", "r.task", "r.id"]
                                  set: {status: "'interrupted'", ended: "params.started", detail: "'the node ' + r.node + ' ended before it did'"}
      - upsert:
          table: runs
          row:
            group: "params.group"
            task: "params.task"
            id: "id"
            node: "params.node"
            epoch: "params.epoch"
            by: "params.by"
            started: "params.started"
            ended: "params.ended"
            status: "params.status"
            detail: "params.detail"
            result: "params.result"
    return: "id"
  # Takes a node out of service.
  drain_node:
    params: {id: string, evacuate: bool}
    steps:
      - update:
          table: nodes
          key: ["params.id"]
          set:
            state: "row.state == 'drained' && (row.evacuate || !params.evacuate) ? 'drained' : 'draining'"
            evacuate: "row.evacuate || params.evacuate"
  drained_node:
    params: {id: string}
    steps:
      - update: {table: nodes, key: ["params.id"], set: {state: "row.state == 'draining' ? 'drained' : row.state"}}
  # Returns a node to service, and cancels its drain or removal.
  undrain_node:
    params: {id: string}
    steps:
      - update: {table: nodes, key: ["params.id"], set: {state: "''", evacuate: "false", leaving: "false", successor: "''"}}
  # Marks a node for removal once its replicas have moved or, if they are abandoned, have left
  # their groups. Its successor inherits its reservation for a group.
  remove_node:
    params: {id: string, successor: string, abandon: bool}
    steps:
      - get: {table: nodes, key: ["params.id"], as: node}
      - update:
          table: nodes
          key: ["params.id"]
          set: {state: "'draining'", evacuate: "true", leaving: "true", successor: "params.successor"}
      - if:
          expr: "params.successor != '' && node.dedicated != ''"
          then:
            - update: {table: nodes, key: ["params.successor"], set: {dedicated: "node.dedicated"}}
      - if:
          expr: "params.abandon"
          then:
            - scan: {table: partitions, index: by_node, prefix: ["params.id"], as: copies}
            - each:
                in: copies
                as: c
                do:
                  - scan: {table: partitions, prefix: ["c.group"], as: all}
                  - require: {expr: "all.exists(p, p.node != params.id && p.kind == 'data' && p.state == '')", code: stale}
                  - update: {table: partitions, key: ["c.group", "c.node"], set: {state: "'leaving'", replaces: "''"}}
  # since 18
  # Like remove_node with abandon, but only for the groups in dropped. The other replicas first go to other nodes.
  move_and_remove_node:
    params: {id: string, dropped: [string]}
    steps:
      - update: {table: nodes, key: ["params.id"], set: {state: "'draining'", evacuate: "true", leaving: "true", successor: "''"}}
      - each:
          in: params.dropped
          as: group
          do:
            - scan: {table: partitions, prefix: [group], as: all}
            - require: {expr: "all.exists(p, p.node != params.id && p.kind == 'data' && p.state == '')", code: stale}
            - update: {table: partitions, key: [group, "params.id"], set: {state: "'leaving'", replaces: "''"}}
  # end
  # Removes an empty node from the cluster.
  drop_node:
    params: {id: string}
    steps:
      - get: {table: nodes, key: ["params.id"], as: node, optional: true}
      - if:
          expr: "node != null && node.leaving"
          then:
            - scan: {table: partitions, index: by_node, prefix: ["params.id"], as: copies}
            - require: {expr: "size(copies) == 0", code: stale}
            - upsert: {table: removed_nodes, row: {id: "params.id", name: "node.name", time: "tx.now"}}
            - delete: {table: nodes, key: ["params.id"]}
  set_node:
    params: {id: string, dedicated: string, labels: json}
    steps:
      - update: {table: nodes, key: ["params.id"], set: {dedicated: "params.dedicated", overrides: "params.labels"}}
  # Gives a node a new replica id in the system group, because its current one is no longer
  # used.
  replace_system:
    params: {id: string, replica: int}
    steps:
      - get: {table: nodes, key: ["params.id"], as: node}
      - if:
          expr: "node.replica == params.replica"
          then:
            - get: {table: counters, key: ["'system_replica'"], as: counter}
            - update: {table: counters, key: ["'system_replica'"], set: {next: "row.next + 1"}}
            - update: {table: nodes, key: ["params.id"], set: {replica: "counter.next"}}
  # Adds a node under the name of one whose data is lost. The old node is removed, and its
  # replicas move to the new one.
  take_place:
    params: {id: string, name: string, http: string, raft: string, version: string, os: string, arch: string, labels: json, old: string, old_name: string}
    steps:
      - get: {table: nodes, key: ["params.id"], as: known, optional: true}
      - if:
          expr: "known == null"
          then:
            - get: {table: nodes, key: ["params.old"], as: old}
            - update:
                table: nodes
                key: ["params.old"]
                set: {name: "params.old_name", state: "'draining'", evacuate: "true", leaving: "true", successor: "params.id", dedicated: "''"}
            - get: {table: counters, key: ["'system_replica'"], as: counter}
            - update: {table: counters, key: ["'system_replica'"], set: {next: "row.next + 1"}}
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
                  overrides: "old.overrides"
                  dedicated: "old.dedicated"
                  replica: "counter.next"
      - get: {table: nodes, key: ["params.id"], as: node}
    return: "node.replica"
  # Stores the hash of a join token, and requires tokens from now on.
  add_token:
    params: {id: string, hash: string, expires: int}
    steps:
      - upsert: {table: tokens, row: {id: "params.id", hash: "params.hash", made: "tx.now", expires: "params.expires"}}
      - upsert: {table: counters, row: {name: "'join_token'", next: "1"}}
  delete_token:
    params: {id: string}
    steps:
      - delete: {table: tokens, key: ["params.id"]}
  # Sets whether nodes need a token to join: required is 1 or 0.
  require_token:
    params: {required: int}
    steps:
      - upsert: {table: counters, row: {name: "'join_token'", next: "params.required"}}
  # Adds a caller. The first of a name gets the log's time.
  add_caller:
    params: {id: string, name: string, hash: string, grants: json, expires: int, rate: int}
    steps:
      - insert: {table: callers, row: {id: "params.id", name: "params.name", hash: "params.hash", grants: "params.grants", made: "tx.now", expires: "params.expires", rate: "params.rate"}}
  # These add a caller with all its limits, and change the limits of callers.
  enter_caller:
    params: {id: string, name: string, hash: string, grants: json, expires: int, rate: int, limits: json}
    steps:
      - insert:
          table: callers
          row:
            id: "params.id"
            name: "params.name"
            hash: "params.hash"
            grants: "params.grants"
            made: "tx.now"
            expires: "params.expires"
            rate: "params.rate"
            limits: "params.limits"
  limit_callers:
    params: {callers: [{id: string, rate: int, limits: json}]}
    steps:
      - each:
          in: "params.callers"
          as: c
          do:
            - get: {table: callers, key: ["c.id"], as: known, optional: true}
            - require: {expr: "known != null", code: stale}
            - update: {table: callers, key: ["c.id"], set: {rate: "c.rate", limits: "c.limits"}}
  # Deletes callers by their token ids.
  revoke_callers:
    params: {ids: [string]}
    steps:
      - each:
          in: "params.ids"
          as: id
          do:
            - delete: {table: callers, key: ["id"], optional: true}
  # Sets whether authentication is required. The requesting caller must still exist, so that
  # operators can't lock themselves out.
  require_callers:
    params: {required: int, by: string}
    steps:
      - if:
          expr: "params.required == 1"
          then:
            - get: {table: callers, key: ["params.by"], as: by, optional: true}
            - require: {expr: "by != null", code: stale}
      - upsert: {table: counters, row: {name: "'callers_required'", next: "params.required"}}
  put_role:
    params: {name: string, document: string, most: int}
    steps:
      - get: {table: roles, key: ["params.name"], as: known, optional: true}
      - scan: {table: roles, count: true, limit: 1000, as: there}
      - require: {expr: "known != null || there < params.most", code: many_roles}
      - if:
          expr: "known == null || known.document != params.document"
          then:
            - upsert: {table: roles, row: {name: "params.name", document: "params.document", version: "tx.revision"}}
    return: "{'created': known == null, 'changed': known == null || known.document != params.document}"
  delete_role:
    params: {name: string}
    steps:
      - delete: {table: roles, key: ["params.name"]}
  # Adds a key and deletes those that have expired. If there are too many, the oldest is deleted.
  add_session_key:
    params: {id: string, key: bytes, seconds: int, most: int}
    steps:
      - scan: {table: session_keys, index: by_expiry, limit: 1000, as: known}
      - each:
          in: "known"
          as: k
          do:
            - if:
                expr: "k.expires <= tx.now || size(known) >= params.most && k.id == known[0].id"
                then:
                  - delete: {table: session_keys, key: ["k.id"]}
      - upsert: {table: session_keys, row: {id: "params.id", key: "params.key", expires: "tx.now + duration(string(params.seconds) + 's')"}}
  # Adds a request to the audit log and returns its number. keep is the number of entries
  # to retain.
  record_action:
    params: {time: timestamp, caller: string, token: string, from: string, node: string, action: string, group: string, target: string, request: string, keep: int}
    steps:
      - get: {table: counters, key: ["'audit'"], as: counter, optional: true}
      - let: {number: "counter == null ? 1 : counter.next"}
      - upsert: {table: counters, row: {name: "'audit'", next: "number + 1"}}
      - delete: {table: audit, key: ["number - params.keep"], optional: true}
      - insert:
          table: audit
          row:
            number: "number"
            time: "params.time"
            caller: "params.caller"
            token: "params.token"
            from: "params.from"
            node: "params.node"
            action: "params.action"
            group: "params.group"
            target: "params.target"
            status: "0"
            detail: "''"
            request: "params.request"
    return: "number"
  # Records the request's result. Only earlier versions call it.
  record_end:
    params: {number: int, status: int, detail: string, target: string}
    steps:
      - get: {table: audit, key: ["params.number"], as: known, optional: true}
      - if:
          expr: "known != null"
          then:
            - update: {table: audit, key: ["params.number"], set: {status: "params.status", detail: "params.detail", target: "params.target"}}
