# The catalog: the built-in schema of the system group. A change of it raises
# catalogVersion (catalog.go), so that clusters that run take it on; nodes of a program
# before it must find what they read and call as it was.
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
      state:     {type: string, default: "''"}    # '', draining or drained: what is wished, and how far it is
      evacuate:  {type: bool, default: "false"}   # a drain takes its copies elsewhere as well
      leaving:   {type: bool, default: "false"}   # it goes for good, when nothing is left on it
      successor: {type: string, default: "''"}    # the node that its copies go to; '': whichever suits
      dedicated: {type: string, default: "''"}    # the group that it is kept for; '': any
      overrides: {type: json, optional: true}     # labels that an operator set, over those of its configuration
    key: [id]
    indexes:
      by_name: {columns: [name], unique: true}
  # Nodes that are gone for good: their data folders are not used again.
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
      copies:   {type: int, default: "0"}       # how many it was made with; 0: as many as have a first replica
      first:    {type: json, optional: true}    # the members that it began with, replica to node, for all time
      incarnation: {type: int, default: "0"}    # how often it was rebuilt from one of its copies
      origin:   {type: json, optional: true}    # the last of them: shard and replica that it was rebuilt from, on which node, by which plan
    key: [name]
  partitions:
    columns:
      group:   {type: string}
      node:    {type: string}
      replica: {type: int}
      first:   {type: int}  # the replica there when the group was made; 0: there was none
      kind:     {type: string, default: "'data'"}  # data or witness
      state:    {type: string, default: "''"}      # '', leaving: to be taken out of the group, and wiped; or away: a witness has its place
      replaces: {type: string, default: "''"}      # the node whose copy leaves when this one votes
    key: [group, node]
    indexes:
      by_node: {columns: [node]}
  # Tasks of applications; those that every group has are not here.
  tasks:
    columns:
      name:       {type: string}
      group:      {type: string}
      definition: {type: string}  # canonical JSON
      version:    {type: int}     # the revision that wrote it
    key: [name]
    indexes:
      by_group: {columns: [group]}
  # Placement policies of users; what is built in is not here.
  policies:
    columns:
      name:     {type: string}
      document: {type: string}  # canonical JSON
      version:  {type: int}     # the revision that wrote it
    key: [name]
  # Runs of verify and backup, the last ones of each group; times in Unix milliseconds.
  runs:
    columns:
      group:   {type: string}
      task:    {type: string}
      id:      {type: int}     # the revision at which it was recorded first
      node:    {type: string}
      epoch:   {type: int}     # under which the task was held; 0: nobody held it
      by:      {type: string}  # schedule or request
      started: {type: int}
      ended:   {type: int}     # 0: it runs
      status:  {type: string}  # running, done, failed or interrupted
      detail:  {type: string}
      result:  {type: string}  # JSON
    key: [group, task, id]
  # Who had which group rebuilt, when, and by which plan.
  recoveries:
    columns:
      group: {type: string}
      shard: {type: int}     # the group's from then on
      node:  {type: string}  # whose copy it was rebuilt from
      by:    {type: string}
      time:  {type: timestamp}
      plan:  {type: json}
    key: [group, shard]
  counters:
    columns:
      name: {type: string}
      next: {type: int}
    key: [name]
  # By which nodes join: hashes alone.
  tokens:
    columns:
      id:      {type: string}
      hash:    {type: string}
      made:    {type: timestamp}
      expires: {type: int}  # Unix milliseconds; 0: never
    key: [id]
  # Who may ask for what: tokens, of which the hash alone is kept, and names of client
  # certificates.
  callers:
    columns:
      id:      {type: string}
      name:    {type: string}
      hash:    {type: string}  # '': certificates of this name
      grants:  {type: json}    # a list of roles: ROLE, or ROLE@GROUP
      made:    {type: timestamp}
      expires: {type: int}     # Unix milliseconds; 0: never
      rate:    {type: int, default: "0"}  # requests a second at each node; 0: as many as come
      limits:  {type: json, optional: true}  # the others that it is held to, by name
    key: [id]
  # Roles of users; what is built in is not here.
  roles:
    columns:
      name:     {type: string}
      document: {type: string}  # canonical JSON
      version:  {type: int}     # the revision that wrote it
    key: [name]
  # Who did what administrative thing: the last ones.
  audit:
    columns:
      number:  {type: int}
      time:    {type: timestamp}  # when it was asked for
      caller:  {type: string}     # '': nobody that is known
      token:   {type: string}     # its id
      from:    {type: string}     # the client's address
      node:    {type: string}     # that was asked
      action:  {type: string}
      group:   {type: string}
      target:  {type: string}
      status:  {type: int}        # of the answer; 0: there was none yet
      detail:  {type: string}     # why it was refused
      request: {type: string}     # its X-Request-Id
    key: [number]
procedures:
  # Enters a node, or what has changed about it, and gives its replica of the system group.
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
  # Puts a copy of a group on a node: in place of the one on another node, or of that
  # node's copy of another group.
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
            - require: {expr: "old.state == ''", code: stale}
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
  # Has a copy leave its group; a group keeps one.
  leave_partition:
    params: {group: string, node: string}
    steps:
      - scan: {table: partitions, prefix: ["params.group"], as: all}
      - require: {expr: "all.exists(p, p.node != params.node && p.kind == 'data' && p.state == '')", code: stale}
      - update: {table: partitions, key: ["params.group", "params.node"], set: {state: "'leaving'", replaces: "''"}}
  # A copy that was to leave is no member any more: its node wipes it.
  end_partition:
    params: {group: string, node: string, replica: int}
    steps:
      - get: {table: partitions, key: ["params.group", "params.node"], as: known, optional: true}
      - if:
          expr: "known != null && known.replica == params.replica && known.state == 'leaving'"
          then:
            - delete: {table: partitions, key: ["params.group", "params.node"]}
  # A copy in another one's place votes: the other one leaves.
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
  # A copy that is away, or a witness that is, makes room for a witness on another node;
  # with replica 0 the witness is one more.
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
  # A copy that was away joins its group again, as another replica.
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
  # Takes a group away with all its copies; its shard is not used again.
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
            - scan: {table: runs, prefix: ["params.group"], as: runs_of_group}
            - each:
                in: runs_of_group
                as: r
                do:
                  - delete: {table: runs, key: ["r.group", "r.task", "r.id"]}
            - delete: {table: counters, key: ["'replica/' + params.group"]}
            - delete: {table: groups, key: ["params.group"]}
  # Records a run, with id 0 when it begins; gives its id.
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
  # Puts it in service again, whatever was to become of it.
  undrain_node:
    params: {id: string}
    steps:
      - update: {table: nodes, key: ["params.id"], set: {state: "''", evacuate: "false", leaving: "false", successor: "''"}}
  # Has a node go for good: when its copies are elsewhere, or, where they are abandoned,
  # out of their groups. Its successor is kept for what it was kept for.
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
  # Takes a node that has nothing left out of the cluster.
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
  # Names a new replica of the system group for a node whose present one is not used any
  # more.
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
  # Enters a node under the name of one whose data is lost, which goes for good: its
  # copies come to this one.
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
  # Keeps the hash of a token by which nodes join, and has nodes need one from now on.
  add_token:
    params: {id: string, hash: string, expires: int}
    steps:
      - upsert: {table: tokens, row: {id: "params.id", hash: "params.hash", made: "tx.now", expires: "params.expires"}}
      - upsert: {table: counters, row: {name: "'join_token'", next: "1"}}
  delete_token:
    params: {id: string}
    steps:
      - delete: {table: tokens, key: ["params.id"]}
  # Says whether nodes need a token to join: required is 1, or 0.
  require_token:
    params: {required: int}
    steps:
      - upsert: {table: counters, row: {name: "'join_token'", next: "params.required"}}
  # Enters a caller; the first of a name has the time of the log.
  add_caller:
    params: {id: string, name: string, hash: string, grants: json, expires: int, rate: int}
    steps:
      - insert: {table: callers, row: {id: "params.id", name: "params.name", hash: "params.hash", grants: "params.grants", made: "tx.now", expires: "params.expires", rate: "params.rate"}}
  # Enters a caller with all its limits, or changes those of some.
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
  # Takes callers away, by the ids of their tokens.
  revoke_callers:
    params: {ids: [string]}
    steps:
      - each:
          in: "params.ids"
          as: id
          do:
            - delete: {table: callers, key: ["id"], optional: true}
  # Says whether who asks has to be known. The caller that has it said so must still be
  # there, so that nobody locks himself out.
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
  # Records that something administrative is asked for, and gives its number; keep is how
  # many are kept.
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
  # Records what became of it.
  record_end:
    params: {number: int, status: int, detail: string, target: string}
    steps:
      - get: {table: audit, key: ["params.number"], as: known, optional: true}
      - if:
          expr: "known != null"
          then:
            - update: {table: audit, key: ["params.number"], set: {status: "params.status", detail: "params.detail", target: "params.target"}}
