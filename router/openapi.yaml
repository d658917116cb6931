# The HTTP interface of Lockstep: every node serves this text at /openapi.yaml, and tests
# hold each route and each answer against it.
openapi: 3.0.3
info:
  title: Lockstep
  version: 0.1.0
  license: {name: Apache-2.0, url: 'https://www.apache.org/licenses/LICENSE-2.0'}
  description: |
    Whole transactions, ordered in a replicated log and executed alike on every copy.

    Any node takes any request: it answers, or forwards to a node that can. Every request has a
    deadline (`timeout` or the header `Request-Timeout`, in seconds; 30 by default). `X-Request-Id`
    is echoed, or made. A parameter that a request does not take is refused, and so is a value of
    another kind; only `_` is ignored, and whatever probes, scrapers and browsers add where they only
    look (`/healthz?verbose`). Answers of a group carry `Lockstep-Revision`, the revision that they
    reflect, and `Lockstep-Lag`, how far this copy was behind its primary as last heard.

    Answers are not to be cached (`Cache-Control: no-store`). Web pages of other origins are refused,
    unless the node's setting `cors_origins` lists them.

    Refusals are problem documents (RFC 9457). Decide by `code`, `outcome` and `retryable`, never
    by `detail`: `outcome` says whether a transaction was applied, was not, or may have been.
servers:
  - {url: /}
tags:
  - {name: data, description: 'Transactions and reads'}
  - {name: groups, description: 'Groups, their schemas, settings and copies'}
  - {name: recovery, description: 'What is decided by people: which copy is right, what is skipped, what is given up'}
  - {name: nodes, description: 'Computing systems, and the tokens by which they join'}
  - {name: tasks, description: 'Tasks and who holds them'}
  - {name: policies, description: 'Placement policies'}
  - {name: access, description: 'Who may do what, and who did'}
  - {name: node, description: 'The node that is asked'}
paths:
  /healthz:
    get:
      tags: [node]
      operationId: getHealth
      summary: The process lives
      responses:
        '200': {$ref: '#/components/responses/State'}
        default: {$ref: '#/components/responses/Problem'}
    options: {tags: [node], operationId: checkHealth, summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/State'}, default: {$ref: '#/components/responses/Problem'}}}
  /readyz:
    get:
      tags: [node]
      operationId: getReadiness
      summary: Whether the node should get requests
      description: |
        503 with `reasons` while it should not. A group without a majority is no reason: local reads and other
        groups go on. `/v1/groups/{group}/health` is about the updates of one group.
      responses:
        '200': {$ref: '#/components/responses/State'}
        default: {$ref: '#/components/responses/Problem'}
    options: {tags: [node], operationId: checkReadiness, summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/State'}, default: {$ref: '#/components/responses/Problem'}}}
  /:
    options: {tags: [node], operationId: checkRoot, summary: 'The same as `/readyz`, for proxies whose check has no path', responses: {'200': {$ref: '#/components/responses/State'}, default: {$ref: '#/components/responses/Problem'}}}
  /metrics:
    get:
      tags: [node]
      operationId: getMetrics
      summary: Metrics for Prometheus
      responses:
        '200': {description: The text format of Prometheus, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /openapi.yaml:
    get:
      tags: [node]
      operationId: getDescription
      summary: This text
      responses:
        '200': {description: OpenAPI 3.0, content: {application/yaml: {schema: {type: object, required: [openapi, paths]}}, application/json: {schema: {type: object, required: [openapi, paths]}}}}
        default: {$ref: '#/components/responses/Problem'}
  /console/:
    get:
      tags: [node]
      operationId: getConsole
      summary: The web console
      responses:
        '200': {description: A page for browsers, content: {text/html: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /problems/{code}:
    get:
      tags: [node]
      operationId: getProblem
      summary: What a problem document's type means, and what to do
      parameters: [{name: code, in: path, required: true, schema: {type: string}}]
      responses:
        '200': {description: The handbook's section, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /alerts/{alert}:
    get:
      tags: [node]
      operationId: getAlert
      summary: What to do at an alert
      parameters: [{name: alert, in: path, required: true, schema: {type: string}}]
      responses:
        '200': {description: The handbook's section, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/status:
    get:
      tags: [node]
      operationId: getStatus
      summary: The whole cluster at a glance, with what is wrong and what to do
      responses:
        '200': {description: As this node sees it, content: {application/json: {schema: {$ref: '#/components/schemas/ClusterStatus'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups:
    get:
      tags: [groups]
      operationId: listGroups
      summary: All groups
      responses:
        '200':
          description: By name
          content:
            application/json:
              schema: {type: object, required: [groups], properties: {groups: {type: array, items: {$ref: '#/components/schemas/GroupStatus'}}}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [groups]
      operationId: createGroup
      summary: Make a group
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/GroupSpec'}}}}
      responses:
        '200': {$ref: '#/components/responses/Group'}
        '201': {$ref: '#/components/responses/Group'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: getGroup
      summary: One group
      responses:
        '200': {$ref: '#/components/responses/Group'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [groups]
      operationId: deleteGroup
      summary: Take a group away, with all its data
      parameters: [{$ref: '#/components/parameters/wait'}]
      responses:
        '200': {$ref: '#/components/responses/Removal'}
        '202': {$ref: '#/components/responses/Removal'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/health:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: getGroupHealth
      summary: Whether the group takes updates through this node
      description: |
        For health checks of proxies: it needs no token, and is answered at once by what the node knows. 503 with the
        code of the refusal that an update would get.
      responses:
        '200': {$ref: '#/components/responses/State'}
        default: {$ref: '#/components/responses/Problem'}
    options: {tags: [groups], operationId: checkGroupHealth, summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/State'}, default: {$ref: '#/components/responses/Problem'}}}
  /v1/groups/{group}/transactions:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [data]
      operationId: transact
      summary: Execute a transaction, or a stream of them
      description: |
        A commit is answered with 200, an abort with 409 and `outcome: not_applied`. Send the same
        document under the same `id` again when the outcome is unknown: it is executed once.

        As `application/x-ndjson` each line is a transaction, and each answer a line: an outcome,
        committed or aborted, or a problem. They keep the order sent.
      parameters:
        - {name: ordered, in: query, schema: {type: boolean}, description: 'Of a stream: propose a line only after the one before it has its outcome, and end at the first refusal'}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: 'The id of the transaction, where the document has none'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Transaction'}}
          application/x-ndjson: {schema: {type: string}}
      responses:
        '200':
          description: It is committed; or the lines of a stream
          headers: {Lockstep-Revision: {$ref: '#/components/headers/Revision'}, Lockstep-Lag: {$ref: '#/components/headers/Lag'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Outcome'}}
            application/x-ndjson: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/transactions/{id}:
    parameters: [{$ref: '#/components/parameters/group'}, {name: id, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: getOutcome
      summary: What became of a transaction
      description: 404 with `outcome` unknown where nothing is recorded; a proposal may be under way even so.
      responses:
        '200': {description: 'Committed, aborted or pending', content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/query:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [data]
      operationId: query
      summary: Run reading steps at one consistent revision
      parameters:
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/min_revision'}
        - {$ref: '#/components/parameters/max_lag_ms'}
        - {name: explain, in: query, schema: {type: boolean}, description: Also tell what each step read}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000}, description: 'A page of so many rows of its scan'}
        - {$ref: '#/components/parameters/after'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}}
      responses:
        '200':
          description: What it returned
          headers: {Lockstep-Revision: {$ref: '#/components/headers/Revision'}, Lockstep-Lag: {$ref: '#/components/headers/Lag'}}
          content:
            application/json:
              schema:
                type: object
                required: [revision, result]
                properties:
                  revision: {type: integer}
                  result: {nullable: true}
                  next: {type: string, description: 'Where the next page goes on; absent at the end'}
                  truncated: {type: array, items: {type: string}, description: 'Steps whose scan ended at its own `limit` while its range had more rows; absent where there are none'}
                  explain: {type: object}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/tables/{table}/rows:
    parameters: [{$ref: '#/components/parameters/group'}, {name: table, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: getRows
      summary: One row by its key, or a page
      parameters:
        - {name: key, in: query, schema: {type: array, items: {type: string}}, description: 'The columns of the key, one each, in order'}
        - {name: prefix, in: query, schema: {type: array, items: {type: string}}, description: 'Leading columns of the order, one each'}
        - {name: index, in: query, schema: {type: string}, description: 'The order; the key''s by default'}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/min_revision'}
        - {$ref: '#/components/parameters/max_lag_ms'}
      responses:
        '200':
          description: 'The row with its `_revision`; or a page with `rows`, and `next` unless it is the last'
          headers: {Lockstep-Revision: {$ref: '#/components/headers/Revision'}, Lockstep-Lag: {$ref: '#/components/headers/Lag'}}
          content:
            application/json:
              schema:
                anyOf:
                  - {type: object, required: [_revision], properties: {_revision: {type: integer}}}
                  - {type: object, required: [revision, rows], properties: {revision: {type: integer}, rows: {type: array, items: {type: object}}, next: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/schema:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: getSchema
      summary: The schema, as JSON or YAML
      parameters:
        - {name: types, in: query, schema: {type: boolean, default: true}, description: 'With the types of procedures, under `derived`'}
        - {$ref: '#/components/parameters/consistency'}
        - {$ref: '#/components/parameters/min_revision'}
        - {$ref: '#/components/parameters/max_lag_ms'}
      responses:
        '200':
          description: It can be put back as it is
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {application/json: {schema: {type: object}}, application/yaml: {schema: {type: object}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [groups]
      operationId: putSchema
      summary: Replace the schema; answered when the change is complete
      parameters:
        - {$ref: '#/components/parameters/dry_run'}
        - {$ref: '#/components/parameters/if_match'}
        - {$ref: '#/components/parameters/if_none_match'}
        - {name: language, in: query, schema: {type: integer, minimum: 1}, description: The version of the language that the group goes on in}
        - {name: drops, in: query, schema: {type: string, enum: [refuse]}, description: 'refuse: with drops_data where tables or columns would be dropped; by default they are, with all their data'}
      requestBody: {content: {application/json: {schema: {type: object}}, application/yaml: {schema: {type: object}}}}
      responses:
        '200': {$ref: '#/components/responses/SchemaResult'}
        '201': {$ref: '#/components/responses/SchemaResult'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/verify:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [groups]
      operationId: verifyGroup
      summary: Compare all copies at one revision
      responses:
        '200': {description: Their digests, content: {application/json: {schema: {$ref: '#/components/schemas/VerifyReport'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/changes:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [data]
      operationId: followChanges
      summary: 'What each committed transaction did to rows, and what it emitted, in order'
      description: 'Server-Sent Events, whose id is the revision; with Accept: application/x-ndjson a document a line. At least every ten seconds something is written: a comment, or a document with nothing but the revision up to which everything was told. A feed without tables and topics begins with what it shows: a comment, or the members tables and messages of its first document. It ends with a problem document when its reader may no longer read it: an event named problem, or the last line, whose revision says up to where everything was told.'
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'A revision that the group has got to: what came after it is told. By default what comes from now on'}
        - {name: Last-Event-ID, in: header, schema: {type: string}, description: 'The same, for a client that comes back; it wins'}
        - {name: follow, in: query, schema: {type: boolean, default: true}, description: 'False: end with what there is'}
        - {name: tables, in: query, schema: {type: string}, description: 'Only changes of these tables, with commas between them. The reader must be allowed to read every row of them'}
        - {name: topics, in: query, schema: {type: string}, description: 'Only messages on these topics'}
        - {name: where, in: query, schema: {type: string}, description: 'Only changes for which this expression over table, op, key, old and new is true. It names columns of the tables that the feed is of'}
      responses:
        '200':
          description: The feed
          content: {text/event-stream: {schema: {type: string}}, application/x-ndjson: {schema: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/export:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: exportGroup
      summary: 'A recording of the group: a state, and the log from there on'
      parameters:
        - {name: from, in: query, schema: {type: string, enum: [start, now]}, description: 'The group''s beginning, or its present state; by default the beginning where the log reaches back so far'}
        - {name: follow, in: query, schema: {type: string}, description: 'For how long entries that come are recorded too, such as 30s'}
      responses:
        '200': {description: For lockstep replay, content: {application/vnd.lockstep.recording: {schema: {type: string, format: binary}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/history:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: getHistory
      summary: Recorded status and assignments, for trying policies on them
      parameters: [{name: since, in: query, schema: {type: string}, description: 'An instant, as 2026-01-01T10:00:00Z, or how long ago, as 1h30m'}]
      responses:
        '200': {description: 'An object a line; the header Lockstep-Missing names nodes that did not answer', content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/restore:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [recovery]
      operationId: restoreGroup
      summary: Make a new group of a recording, or of another group's history
      description: 'With the header Expect: 100-continue, what is refused is refused before the recording is sent.'
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'Another group, in place of a recording as the body'}
        - {name: at, in: query, schema: {type: string}, description: 'The last revision, or the time, that the group has of it; all by default'}
        - {name: nodes, in: query, schema: {type: string}, description: 'Names, with commas between them'}
        - {name: copies, in: query, schema: {type: integer, minimum: 1}}
        - {name: by, in: query, schema: {type: string}, description: 'Who wants it, for the record'}
      requestBody: {content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        '201':
          description: The group takes updates
          content:
            application/json:
              schema:
                allOf:
                  - {$ref: '#/components/schemas/GroupStatus'}
                  - type: object
                    required: [recording, restored_revision, restored_time, transactions, digests]
                    properties:
                      recording: {type: string, description: 'The group that it is of'}
                      restored_revision: {type: integer}
                      restored_time: {type: string, format: date-time}
                      transactions: {type: integer, description: 'Executed again'}
                      digests: {type: integer, description: 'Compared, and equal'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/settings:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: getSettings
      summary: All settings, the defaults too
      responses:
        '200': {$ref: '#/components/responses/Settings'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [groups]
      operationId: putSettings
      summary: Change the settings given; null takes one back to its default
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        '200': {$ref: '#/components/responses/Settings'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/primary:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [groups]
      operationId: handOver
      summary: Have another copy be primary; requests wait meanwhile, and none is lost
      requestBody: {$ref: '#/components/requestBodies/NodeName'}
      responses:
        '200': {description: It is, content: {application/json: {schema: {$ref: '#/components/schemas/Handover'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/partitions:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [groups]
      operationId: listPartitions
      summary: A group's copies
      responses:
        '200':
          description: One a node
          content:
            application/json:
              schema: {type: object, required: [partitions], properties: {partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [groups]
      operationId: addPartition
      summary: Put a copy on a node
      parameters: [{$ref: '#/components/parameters/wait'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/PartitionSpec'}}}}
      responses:
        '200': {$ref: '#/components/responses/Partition'}
        '201': {$ref: '#/components/responses/Partition'}
        '202': {$ref: '#/components/responses/Partition'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/partitions/{node}:
    parameters: [{$ref: '#/components/parameters/group'}, {$ref: '#/components/parameters/node'}]
    get:
      tags: [groups]
      operationId: getPartition
      summary: One copy
      responses:
        '200': {$ref: '#/components/responses/Partition'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [groups]
      operationId: removePartition
      summary: Take a copy out of its group, and wipe it
      parameters: [{$ref: '#/components/parameters/wait'}]
      responses:
        '200': {$ref: '#/components/responses/Removal'}
        '202': {$ref: '#/components/responses/Removal'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/trust:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [recovery]
      operationId: trustCopy
      summary: Take one copy for the right one, where they differ and no majority agrees
      requestBody: {$ref: '#/components/requestBodies/NodeName'}
      responses:
        '200': {$ref: '#/components/responses/Group'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/skip:
    parameters: [{$ref: '#/components/parameters/group'}]
    post:
      tags: [recovery]
      operationId: skipTransaction
      summary: Pass over the transaction at which the copies stand still
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [revision, reason], properties: {revision: {type: integer}, reason: {type: string, description: Kept with the transaction's outcome}}}
      responses:
        '200': {$ref: '#/components/responses/Group'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/groups/{group}/recover:
    parameters: [{$ref: '#/components/parameters/group'}]
    get:
      tags: [recovery]
      operationId: planRecovery
      summary: What is left of a group without a majority, and what may be lost; changes nothing
      responses:
        '200': {description: The plan, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryPlan'}}}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [recovery]
      operationId: recoverGroup
      summary: Rebuild the group as a plan says
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryOrder'}}}}
      responses:
        '200': {description: It takes updates, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryResult'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes:
    get:
      tags: [nodes]
      operationId: listNodes
      summary: All nodes
      responses:
        '200':
          description: By name
          content:
            application/json:
              schema: {type: object, required: [nodes], properties: {nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{node}:
    parameters: [{$ref: '#/components/parameters/node'}]
    get:
      tags: [nodes]
      operationId: getNode
      summary: One node
      responses:
        '200': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [nodes]
      operationId: changeNode
      summary: Change its labels, or the group that it is kept for
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/NodeChange'}}}}
      responses:
        '200': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [nodes]
      operationId: removeNode
      summary: Take a node out of the cluster for good
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {name: force, in: query, schema: {type: boolean}, description: 'Although it has copies, as long as no group loses its majority or its last one'}
      responses:
        '200': {$ref: '#/components/responses/Node'}
        '202': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{node}/drain:
    parameters: [{$ref: '#/components/parameters/node'}]
    post:
      tags: [nodes]
      operationId: drainNode
      summary: Take a node out of service
      parameters: [{$ref: '#/components/parameters/wait'}]
      requestBody:
        content: {application/json: {schema: {type: object, properties: {partitions: {type: boolean, description: Its copies go to other nodes as well}}}}}
      responses:
        '200': {$ref: '#/components/responses/Node'}
        '202': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{node}/undrain:
    parameters: [{$ref: '#/components/parameters/node'}]
    post:
      tags: [nodes]
      operationId: undrainNode
      summary: Put it in service again
      parameters: [{$ref: '#/components/parameters/wait'}]
      responses:
        '200': {$ref: '#/components/responses/Node'}
        '202': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{node}/replace:
    parameters: [{$ref: '#/components/parameters/node'}]
    post:
      tags: [nodes]
      operationId: replaceNode
      summary: Have another node take all its copies; it then goes for good
      parameters: [{$ref: '#/components/parameters/wait'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [with], properties: {with: {type: string}}}}}}
      responses:
        '200': {$ref: '#/components/responses/Node'}
        '202': {$ref: '#/components/responses/Node'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tokens:
    get:
      tags: [nodes]
      operationId: listTokens
      summary: The tokens by which nodes join, without their secrets
      responses:
        '200': {$ref: '#/components/responses/Tokens'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [nodes]
      operationId: requireToken
      summary: Say whether nodes need one
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [required], properties: {required: {type: boolean}}}}}}
      responses:
        '200': {$ref: '#/components/responses/Tokens'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [nodes]
      operationId: createToken
      summary: Make one
      requestBody: {content: {application/json: {schema: {type: object, properties: {ttl: {type: string, description: 'For how long nodes may join by it, such as 24h; for ever by default'}}}}}}
      responses:
        '201': {description: The token is told this once, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tokens/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    delete:
      tags: [nodes]
      operationId: deleteToken
      summary: Take one away; nodes that have joined by it stay
      responses:
        '200': {description: It is gone, content: {application/json: {schema: {type: object, required: [id, status], properties: {id: {type: string}, status: {type: string}}}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/format:
    get:
      tags: [nodes]
      operationId: getFormat
      summary: The format that the cluster writes
      responses:
        '200': {$ref: '#/components/responses/Format'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [nodes]
      operationId: putFormat
      summary: Raise it after an upgrade; there is no way back
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [version], properties: {version: {type: integer, minimum: 1}}}}}}
      responses:
        '200': {$ref: '#/components/responses/Format'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth:
    get:
      tags: [access]
      operationId: getAuthentication
      summary: Whether authentication is on, and who asks
      responses:
        '200': {$ref: '#/components/responses/Authentication'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [access]
      operationId: putAuthentication
      summary: Turn it on or off
      description: To turn it on there must be a token of an admin, and the request must carry it.
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [enabled], properties: {enabled: {type: boolean}}}}}}
      responses:
        '200': {$ref: '#/components/responses/Authentication'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/tokens:
    get:
      tags: [access]
      operationId: listCallers
      summary: The tokens of callers, without their secrets
      responses:
        '200':
          description: All of them
          content:
            application/json:
              schema: {type: object, required: [enabled, tokens], properties: {enabled: {type: boolean}, tokens: {type: array, items: {$ref: '#/components/schemas/Caller'}}}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [access]
      operationId: createCaller
      summary: Make a token, or have certificates of a name known
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/CallerSpec'}}}}
      responses:
        '201': {description: The token is told this once, content: {application/json: {schema: {$ref: '#/components/schemas/NewCaller'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/tokens/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: 'A caller, for all its tokens, or the id of one token'}]
    put:
      tags: [access]
      operationId: limitCaller
      summary: Change what a caller is held to at each node
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/CallerLimits'}}}}
      responses:
        '200': {$ref: '#/components/responses/AccessChange'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [access]
      operationId: revokeCaller
      summary: Take tokens away; nothing of them commits any more
      responses:
        '200': {$ref: '#/components/responses/AccessChange'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/roles:
    get:
      tags: [access]
      operationId: listRoles
      summary: The roles that are built in, and those of users
      responses:
        '200':
          description: The names of the former, the documents of the latter
          content:
            application/json:
              schema: {type: object, required: [builtin, roles], properties: {builtin: {type: array, items: {type: string}}, roles: {type: array, items: {$ref: '#/components/schemas/Role'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/roles/{role}:
    parameters: [{name: role, in: path, required: true, schema: {type: string}}]
    get:
      tags: [access]
      operationId: getRole
      summary: A role, as JSON or YAML
      responses:
        '200':
          description: It can be put back as it is
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Role'}}, application/yaml: {schema: {$ref: '#/components/schemas/Role'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [access]
      operationId: putRole
      summary: Store a role, or only check it
      parameters: [{$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/if_match'}, {$ref: '#/components/parameters/if_none_match'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Role'}}, application/yaml: {schema: {$ref: '#/components/schemas/Role'}}}}
      responses:
        '200': {$ref: '#/components/responses/RoleResult'}
        '201': {$ref: '#/components/responses/RoleResult'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [access]
      operationId: deleteRole
      summary: Take a role away
      parameters: [{$ref: '#/components/parameters/if_match'}]
      responses:
        '200': {$ref: '#/components/responses/AccessChange'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/audit:
    get:
      tags: [access]
      operationId: getAudit
      summary: Who did what administrative thing, the last ones
      parameters: [{name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000}}]
      responses:
        '200':
          description: As one document, or a line each
          content:
            application/json: {schema: {type: object, required: [actions], properties: {actions: {type: array, items: {$ref: '#/components/schemas/Action'}}, truncated: {type: array, items: {type: string}, description: 'It is there, and names `actions`, where there are earlier ones'}}}}
            application/x-ndjson: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/backups:
    get:
      tags: [groups]
      operationId: listBackups
      summary: The backups that nodes keep, in folders and buckets
      parameters: [{name: group, in: query, schema: {type: string}, description: 'Of this group alone, also one that is gone'}]
      responses:
        '200': {description: The newest first, content: {application/json: {schema: {$ref: '#/components/schemas/BackupList'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/backups/{backup}/verify:
    parameters: [{name: backup, in: path, required: true, schema: {type: string}}]
    post:
      tags: [groups]
      operationId: verifyBackup
      summary: Have a node read a backup, and check every checksum
      description: 'A backup that is damaged, or encrypted and no node has its key, is refused with 422. `lockstep backup verify` also executes it, on any machine.'
      responses:
        '200': {description: It is whole, content: {application/json: {schema: {$ref: '#/components/schemas/BackupCheck'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks:
    get:
      tags: [tasks]
      operationId: listTasks
      summary: The tasks of a group, or of all
      parameters: [{$ref: '#/components/parameters/of_group'}]
      responses:
        '200':
          description: By group and name
          content:
            application/json:
              schema: {type: object, required: [tasks], properties: {tasks: {type: array, items: {$ref: '#/components/schemas/Task'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks/{task}:
    parameters: [{$ref: '#/components/parameters/task'}]
    get:
      tags: [tasks]
      operationId: getTask
      summary: Who holds a task, and who did
      parameters:
        - {$ref: '#/components/parameters/of_group'}
        - {name: after_epoch, in: query, schema: {type: integer, minimum: 0}, description: 'Wait until it was assigned under a later epoch, or the deadline comes. One that the group has not got to waits for the next assignment'}
      responses:
        '200': {$ref: '#/components/responses/Task'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [tasks]
      operationId: putTask
      summary: Define a task
      parameters: [{$ref: '#/components/parameters/if_match'}, {$ref: '#/components/parameters/if_none_match'}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/TaskDefinition'}}, application/yaml: {schema: {$ref: '#/components/schemas/TaskDefinition'}}}
      responses:
        '200': {$ref: '#/components/responses/Task'}
        '201': {$ref: '#/components/responses/Task'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [tasks]
      operationId: deleteTask
      summary: Take a task away
      parameters: [{$ref: '#/components/parameters/if_match'}]
      responses:
        '200': {description: It is gone, content: {application/json: {schema: {type: object, required: [task, deleted], properties: {task: {type: string}, deleted: {type: boolean}}}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks/{task}/release:
    parameters: [{$ref: '#/components/parameters/task'}, {$ref: '#/components/parameters/of_group'}]
    post:
      tags: [tasks]
      operationId: releaseTask
      summary: Give a task back
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [epoch], properties: {epoch: {type: integer, minimum: 1, description: Under which it is held}}}}}}
      responses:
        '200': {$ref: '#/components/responses/Task'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks/{task}/logs:
    parameters: [{$ref: '#/components/parameters/task'}, {$ref: '#/components/parameters/of_group'}]
    get:
      tags: [tasks]
      operationId: getTaskLogs
      summary: The last output of its command
      responses:
        '200': {description: At its holder, content: {application/json: {schema: {$ref: '#/components/schemas/TaskLogs'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks/{task}/run:
    parameters: [{$ref: '#/components/parameters/task'}, {$ref: '#/components/parameters/of_group'}]
    post:
      tags: [tasks]
      operationId: runTask
      summary: Run verify or backup now
      parameters: [{$ref: '#/components/parameters/wait'}]
      responses:
        '200': {description: It has ended, content: {application/json: {schema: {$ref: '#/components/schemas/TaskRun'}}}}
        '202': {description: It is running, content: {application/json: {schema: {$ref: '#/components/schemas/TaskRun'}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/policies:
    get:
      tags: [policies]
      operationId: listPolicies
      summary: All policies, in the order in which they decide
      responses:
        '200':
          description: The documents, with what is known of them
          content:
            application/json:
              schema: {type: object, required: [policies], properties: {policies: {type: array, items: {$ref: '#/components/schemas/Policy'}}, stale: {type: boolean}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/policies/{policy}:
    parameters: [{name: policy, in: path, required: true, schema: {type: string}}]
    get:
      tags: [policies]
      operationId: getPolicy
      summary: A policy, as JSON or YAML
      responses:
        '200':
          description: It can be put back as it is
          headers: {ETag: {$ref: '#/components/headers/ETag'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Policy'}}, application/yaml: {schema: {$ref: '#/components/schemas/Policy'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [policies]
      operationId: putPolicy
      summary: Store a policy, or only check it
      parameters: [{$ref: '#/components/parameters/dry_run'}, {$ref: '#/components/parameters/if_match'}, {$ref: '#/components/parameters/if_none_match'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Policy'}}, application/yaml: {schema: {$ref: '#/components/schemas/Policy'}}}}
      responses:
        '200': {$ref: '#/components/responses/PolicyResult'}
        '201': {$ref: '#/components/responses/PolicyResult'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [policies]
      operationId: deletePolicy
      summary: Take a policy away
      parameters: [{$ref: '#/components/parameters/if_match'}]
      responses:
        '200': {description: It is gone, content: {application/json: {schema: {type: object, required: [policy, deleted], properties: {policy: {type: string}, deleted: {type: boolean}}}}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/placements/explain:
    post:
      tags: [policies]
      operationId: explainPlacement
      summary: Who would hold a task, and why
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [task]
              properties:
                group: {type: string}
                task: {type: string}
                nodes: {type: object, description: 'What would be if: members of a node''s status, by node', additionalProperties: {type: object}}
                policy: {$ref: '#/components/schemas/Policy'}
      responses:
        '200': {description: Each candidate and the choice, content: {application/json: {schema: {$ref: '#/components/schemas/Explanation'}}}}
        default: {$ref: '#/components/responses/Problem'}
components:
  parameters:
    group: {name: group, in: path, required: true, schema: {type: string}}
    node: {name: node, in: path, required: true, schema: {type: string}}
    task: {name: task, in: path, required: true, schema: {type: string}}
    of_group: {name: group, in: query, schema: {type: string}, description: 'Needed for tasks that every group has: primary, verify, backup'}
    wait: {name: wait, in: query, schema: {type: boolean, default: true}, description: 'false: answer at once, with 202 and a Location to follow'}
    dry_run: {name: dry_run, in: query, schema: {type: boolean}, description: 'Check, and change nothing'}
    if_none_match: {name: If-None-Match, in: header, schema: {type: string, enum: ['*']}, description: 'Only if there is none yet; 412 where there is one'}
    if_match: {name: If-Match, in: header, schema: {type: string}, description: 'The ETag of the version that this replaces; 412 where it is another by now'}
    consistency: {name: consistency, in: query, schema: {type: string, enum: [linearizable, session, bounded, local], default: linearizable}}
    min_revision: {name: min_revision, in: query, schema: {type: integer, minimum: 0}, description: 'Of session: the copy must have it'}
    max_lag_ms: {name: max_lag_ms, in: query, schema: {type: integer, minimum: 0}, description: 'Of bounded: how old the answer may be'}
    after: {name: after, in: query, schema: {type: string}, description: '`next` of the page before'}
  headers:
    Revision: {description: The revision that the answer reflects, schema: {type: integer}}
    Lag: {description: Revisions that this copy was behind the primary as last heard, schema: {type: integer}}
    ETag: {description: The version, schema: {type: string}}
  requestBodies:
    NodeName: {required: true, content: {application/json: {schema: {type: object, required: [node], properties: {node: {type: string}}}}}}
  responses:
    Authentication:
      description: Whether it is on, and who asks
      content:
        application/json:
          schema:
            type: object
            required: [enabled]
            properties:
              enabled: {type: boolean}
              caller: {$ref: '#/components/schemas/Caller'}
              admins: {type: array, items: {type: string}}
              pending: {type: array, items: {type: string}}
    AccessChange:
      description: What became of it
      content: {application/json: {schema: {$ref: '#/components/schemas/CallersResult'}}}
    RoleResult:
      description: What became of it
      content: {application/json: {schema: {$ref: '#/components/schemas/RoleResult'}}}
    Problem: {description: A refusal, content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}}
    State: {description: It is, content: {application/json: {schema: {type: object, required: [status], properties: {status: {type: string}}}}}}
    Group: {description: The group, content: {application/json: {schema: {$ref: '#/components/schemas/GroupStatus'}}}}
    Partition: {description: The copy, content: {application/json: {schema: {$ref: '#/components/schemas/PartitionStatus'}}}}
    Removal: {description: How far it is, content: {application/json: {schema: {$ref: '#/components/schemas/Removal'}}}}
    Settings: {description: All settings, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
    Node: {description: The node, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
    Format: {description: The format, content: {application/json: {schema: {$ref: '#/components/schemas/Format'}}}}
    Tokens: {description: What may be told of them, content: {application/json: {schema: {$ref: '#/components/schemas/TokenList'}}}}
    Task: {description: The task, headers: {ETag: {$ref: '#/components/headers/ETag'}}, content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
    PolicyResult: {description: What became of it, headers: {ETag: {$ref: '#/components/headers/ETag'}}, content: {application/json: {schema: {$ref: '#/components/schemas/PolicyResult'}}}}
    SchemaResult:
      description: What became of it
      headers: {ETag: {$ref: '#/components/headers/ETag'}}
      content:
        application/json:
          schema:
            type: object
            required: [group, version, created, changed, dry_run]
            properties: {group: {type: string}, version: {type: integer}, created: {type: boolean}, changed: {type: boolean}, dry_run: {type: boolean}, plan: {$ref: '#/components/schemas/SchemaPlan'}}
  schemas:
    Problem:
      type: object
      description: Why something was refused (RFC 9457), and what is known of its effect.
      required: [type, title, status, code, outcome, retryable]
      properties:
        type: {type: string, description: /problems/ and the code's kind}
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: For people; it may change}
        code: {type: string, description: 'What to decide by: of the server, or the abort''s own'}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
        retryable: {type: boolean}
        retry_after_ms: {type: integer}
        limit: {type: string, enum: [rate, concurrency, max_bytes, cost], description: 'Of the caller, where it asks for more than it is held to'}
        caller: {type: string, description: Whose limit it is}
        opens_at: {type: string, format: date-time, description: When the group takes such requests again}
        window: {type: string}
        id: {type: string, description: Of the transaction}
        revision: {type: integer}
        group: {type: string}
        step: {type: string, description: At which a transaction aborted}
        explain: {type: object}
        errors:
          type: array
          description: Places in the input
          items: {type: object, required: [pointer, detail], properties: {pointer: {type: string}, detail: {type: string}, snippet: {type: string}}}
        rows_broken: {type: integer, description: Rows that break the schema}
        plan: {$ref: '#/components/schemas/SchemaPlan'}
        dropping: {$ref: '#/components/schemas/Dropping'}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        reasons: {type: array, items: {$ref: '#/components/schemas/Unready'}}
    Transaction:
      type: object
      description: A procedure of the schema with its params, or steps of one's own.
      properties:
        id: {type: string, description: 'Under it the transaction is executed once, however often it is sent; not for queries'}
        procedure: {type: string}
        params: {type: object}
        steps: {type: array, items: {type: object}}
        return: {}
    Outcome:
      type: object
      description: What became of a transaction.
      required: [id, group, status]
      properties:
        id: {type: string}
        group: {type: string}
        revision: {type: integer}
        status: {type: string, enum: [committed, aborted, pending]}
        time: {type: string, format: date-time}
        result: {nullable: true, description: Of a commit}
        code: {type: string, description: Of an abort}
        message: {type: string}
        step: {type: string}
    Settings:
      type: object
      description: A group's settings.
      required: [last_copy, replace_after, heartbeat, heartbeat_timeout, heartbeat_retries, key_retention, update_windows]
      properties:
        last_copy: {type: string, enum: [stop, serve], description: 'What happens when copies fail one after the other'}
        replace_after: {type: string}
        heartbeat: {type: string}
        heartbeat_timeout: {type: string}
        heartbeat_retries: {type: integer}
        key_retention: {type: string, description: For how long outcomes of clients' ids are kept}
        update_windows: {type: array, items: {type: object}}
    Policy:
      type: object
      description: 'Where a task may be, and where it should.'
      required: [policy]
      properties:
        policy: {type: string}
        task: {type: string}
        groups: {type: string}
        require: {type: array, items: {type: string}}
        prefer: {type: array, items: {type: object, required: [expr], properties: {expr: {type: string}, weight: {type: number}}}}
        hold: {type: string}
        margin: {type: number}
        priority: {type: integer}
        count: {type: integer}
        schedule: {type: string}
        enabled: {type: boolean}
        version: {type: integer, description: In lists}
        warnings: {type: array, items: {type: string}}
        problem: {type: string, description: Why the node leaves it out}
    Caller:
      type: object
      description: 'What may be told of a token.'
      required: [id, name, roles, made]
      properties:
        id: {type: string}
        name: {type: string}
        roles: {type: array, items: {type: string}}
        certificate: {type: boolean, description: 'Client certificates of this name are known; there is no token'}
        rate: {type: integer, description: 'Requests, and lines of streams, that each node takes a second; absent: as many as come'}
        concurrency: {type: integer, description: 'Requests that may be under way at each node, and lines of one stream; absent: any number'}
        max_bytes: {type: integer, description: 'Of a request''s body, or a line of a stream; absent: what all may send'}
        cost: {type: integer, description: 'Units that its transactions and queries may cost each node a second, of which a transaction may use 1000000; absent: any number'}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
    CallerSpec:
      type: object
      required: [name, roles]
      properties:
        name: {type: string}
        roles: {type: array, items: {type: string}, description: 'ROLE, or ROLE@GROUP for one group'}
        expires: {type: string, description: 'For how long it counts, as 90d, 12h or 30m; for ever by default'}
        certificate: {type: boolean}
        rate: {type: integer, minimum: 0}
        concurrency: {type: integer, minimum: 0}
        max_bytes: {type: integer, minimum: 0}
        cost: {type: integer, minimum: 0}
    CallerLimits:
      type: object
      description: 'The limits that are given change; 0 takes one away.'
      properties:
        rate: {type: integer, minimum: 0}
        concurrency: {type: integer, minimum: 0}
        max_bytes: {type: integer, minimum: 0}
        cost: {type: integer, minimum: 0}
    NewCaller:
      type: object
      required: [id, name, roles, made, status]
      properties:
        token: {type: string}
        id: {type: string}
        name: {type: string}
        roles: {type: array, items: {type: string}}
        certificate: {type: boolean}
        rate: {type: integer}
        concurrency: {type: integer}
        max_bytes: {type: integer}
        cost: {type: integer}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
        status: {type: string}
        pending: {type: array, items: {type: string}}
    CallersResult:
      type: object
      required: [status]
      properties:
        status: {type: string}
        pending: {type: array, items: {type: string}, description: 'Groups whose logs do not have it yet'}
    Role:
      type: object
      required: [role]
      properties: {role: {type: string}}
    RoleResult:
      type: object
      required: [role, version, created, changed, dry_run, document]
      properties:
        role: {type: string}
        version: {type: integer}
        created: {type: boolean}
        changed: {type: boolean}
        dry_run: {type: boolean}
        unchecked: {type: array, items: {type: string}, description: 'Groups whose schema is not known at the node that was asked'}
        document: {$ref: '#/components/schemas/Role'}
        status: {type: string}
        pending: {type: array, items: {type: string}}
    Action:
      type: object
      description: 'Something administrative that somebody did.'
      required: [number, time, caller, from, node, action, status, request]
      properties:
        number: {type: integer}
        time: {type: string, format: date-time}
        caller: {type: string, description: 'Empty: nobody that was known'}
        token: {type: string}
        from: {type: string, description: 'The address of the client'}
        node: {type: string}
        action: {type: string}
        group: {type: string}
        target: {type: string}
        status: {type: integer, description: 'Of the answer; 0: it is not known, for the node ended first'}
        detail: {type: string}
        request: {type: string}
    ClusterStatus:
      type: object
      description: 'The cluster, as the node that answers sees it.'
      required: [nodes, groups]
      properties:
        cluster: {type: string}
        node: {type: string, description: 'The one that answers'}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeStatus'}}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupStatus'}}
        catalog: {$ref: '#/components/schemas/CatalogStatus'}
        open: {type: boolean, description: 'Other machines reach the cluster, and whoever does may do everything'}
        format: {$ref: '#/components/schemas/Format'}
        troubles: {type: array, items: {$ref: '#/components/schemas/Trouble'}, description: 'What is wrong, the worst first'}
    Format:
      type: object
      description: 'The format of what the cluster writes to its logs and disks.'
      required: [version, newest]
      properties:
        version: {type: integer}
        newest: {type: integer, description: 'The latest that every node knows'}
        pending: {type: array, items: {type: string}, description: 'Groups that still write an earlier one'}
    NodeStatus:
      type: object
      description: 'One node.'
      required: [name, status, http, version, heartbeat_age_ms]
      properties:
        name: {type: string}
        status: {type: string}
        http: {type: string}
        version: {type: string}
        reason: {type: string, description: '`reason` says why `status` is what it is, `code` the same in a word, `since` when it became so'}
        code: {type: string}
        since: {type: string, format: date-time}
        heartbeat_age_ms: {type: integer, description: 'How long ago it was last heard'}
        labels: {type: object, additionalProperties: {type: string}}
        os: {type: string}
        arch: {type: string}
        uptime_seconds: {type: integer}
        cpu: {type: number, description: '`cpu`, `memory_free` and `disk_free` are shares of 1; absent while they are not known'}
        memory_free: {type: number}
        disk_free: {type: number}
        clock_ahead_ms: {type: integer, description: 'How far its clock is ahead of the time that the nodes agree on; absent where that is not known'}
        disk_low: {type: boolean, description: '`disk_low` says that the groups with a copy there take no writes, for want of room'}
        dedicated: {type: string, description: 'The group that the node is kept for; empty: any'}
        holds: {type: array, items: {type: string}, description: 'The tasks that the node holds, as group/task'}
        failing: {type: array, items: {$ref: '#/components/schemas/TaskFailure'}, description: 'Those of them that it can''t do, some of them where there are many'}
        certificate: {$ref: '#/components/schemas/CertificateStatus'}
    CertificateStatus:
      type: object
      description: 'Until when the certificates of a node are good.'
      required: [ends]
      properties:
        ends: {type: string, format: date-time, description: 'Of the one that ends first'}
        soon: {type: boolean, description: 'It is time to replace it'}
        rejected: {type: string, description: 'Why the node rejects the certificate files that are on its disk now. It keeps using the previous ones.'}
    GroupStatus:
      type: object
      description: 'One group as this node sees it.'
      required: [name, primary, revision, schema_version, key_window_seconds, tolerates, partitions]
      properties:
        name: {type: string}
        primary: {type: string, description: 'A node''s name; empty while there is none'}
        revision: {type: integer}
        incarnation: {type: integer, description: '`incarnation` counts how often the group was rebuilt from one of its copies'}
        schema_version: {type: integer}
        key_window_seconds: {type: integer}
        time_ahead_ms: {type: integer, description: 'How far the time of the group (`tx.now`) is ahead of the clocks of the nodes, where it is'}
        durability: {type: string}
        tolerates: {type: integer, description: 'How many members, whichever they are, can fail right now while updates go on; 0 where any failure may stop them, -1 where none are taken as it is: the group has no majority or no primary, is held, or has no room'}
        held: {type: string, description: '`held` says why the group takes no changes, and what to do; empty: it does'}
        fault: {$ref: '#/components/schemas/GroupFault'}
        full: {type: array, items: {type: string}, description: 'The nodes with a copy whose disks are nearly full, where they are so many that nothing is written until there is room'}
        labels: {type: object, additionalProperties: {type: string}}
        partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}, description: 'All that the group was rebuilt by, the last one first'}
        status: {type: string}
        reason: {type: string}
        wanted: {type: string, description: 'The node that the policies want as primary, where that is another than the one that is, and `wanted_why` says why it is not so'}
        wanted_why: {type: string}
        tasks: {type: array, items: {$ref: '#/components/schemas/TaskBrief'}, description: 'Those that somebody holds, or should: a number of them at most'}
    GroupFault:
      type: object
      description: 'A transaction that shows a defect of the program: copies that run it keep what comes from there on, unexecuted.'
      required: [id, revision, reason, nodes]
      properties:
        id: {type: string, description: 'Of the transaction; empty: it is another entry of the log'}
        revision: {type: integer}
        reason: {type: string}
        nodes: {type: array, items: {type: string}, description: 'Whose copies stand there'}
    PartitionStatus:
      type: object
      description: 'One copy of a group.'
      required: [node, role, status, revision, lag]
      properties:
        node: {type: string}
        role: {type: string}
        status: {type: string}
        revision: {type: integer}
        lag: {type: integer}
        kind: {type: string, description: 'Data, or witness: it votes, and has no data'}
        votes: {type: boolean, description: '`votes` says that it counts in majorities: it has joined, and is not replaced'}
        leaving: {type: boolean, description: '`leaving` says that it is being taken out of its group, and wiped'}
        replaces: {type: string, description: 'The node whose copy leaves when this one votes'}
        progress: {$ref: '#/components/schemas/Progress'}
        reason: {type: string, description: '`reason` says why `status` is not available, where that is known'}
        divergence: {$ref: '#/components/schemas/Divergence'}
    Progress:
      type: object
      description: 'How far a copy is that joins its group.'
      required: [revision, of]
      properties:
        revision: {type: integer, description: 'What it has, `of` what the primary has'}
        of: {type: integer}
    Divergence:
      type: object
      description: 'How a copy was found to differ from the majority.'
      required: [found, kind, reason, equal_revision, revision, replica, evidence]
      properties:
        found: {type: string, format: date-time}
        kind: {type: string, description: 'The digest that showed it: running or content'}
        reason: {type: string}
        equal_revision: {type: integer, description: 'The copy was equal at `equal_revision`, as far as is known (0: nothing is), and differed at `revision`'}
        revision: {type: integer}
        replica: {type: integer, description: 'That differed; its successor has another'}
        evidence: {type: string, description: 'File on the node'}
    CatalogStatus:
      type: object
      description: 'How the cluster''s catalog is.'
      required: [status]
      properties:
        status: {type: string, description: 'Available, or no_quorum'}
        reason: {type: string}
        voters: {type: array, items: {type: string}, description: 'The nodes that vote on it, and `away` those of them that do not answer'}
        away: {type: array, items: {type: string}}
        incarnation: {type: integer, description: '`incarnation` counts how often it was begun anew from one node''s copy, `recoveries` says who decided that'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}}
    Recovered:
      type: object
      description: 'The record of a recovery.'
      required: [time, node, revision]
      properties:
        time: {type: string, format: date-time}
        by: {type: string}
        node: {type: string, description: '`node` had the copy that it was rebuilt from, and `revision` is what that one had'}
        revision: {type: integer}
        backup: {type: string, description: 'The recording that the group was made of'}
        may_be_lost: {type: array, items: {$ref: '#/components/schemas/LostRevisions'}}
    LostRevisions:
      type: object
      description: 'Revisions that a copy had which is away.'
      required: [node, from, to]
      properties:
        node: {type: string}
        from: {type: integer}
        to: {type: integer}
    TaskBrief:
      type: object
      description: 'Who holds a task.'
      required: [task, epoch, since, reason]
      properties:
        task: {type: string}
        holder: {type: string, description: 'Empty: nobody'}
        epoch: {type: integer}
        since: {type: string, format: date-time}
        reason: {type: string}
        why: {type: string}
    TaskFailure:
      type: object
      description: 'A task that a node holds and can''t do.'
      required: [group, task, why]
      properties:
        group: {type: string}
        task: {type: string}
        refused: {type: boolean, description: '`refused`: the node''s configuration does not allow it. Else its command or webhook has failed so many `times` in a row'}
        times: {type: integer}
        why: {type: string}
    Trouble:
      type: object
      description: 'Something that is wrong, what it affects, and what to do.'
      required: [severity, what]
      properties:
        severity: {type: string, description: 'Critical: something is refused; warning; notice'}
        node: {type: string}
        group: {type: string}
        what: {type: string}
        affects: {type: string}
        do: {type: string}
        output: {type: string, description: 'The last lines of a failed task, if the caller may read its logs'}
    SchemaChange:
      type: object
      description: 'A schema change under way: users do not see it yet.'
      required: [change, version, state, started, rows_done]
      properties:
        change: {type: integer, description: 'Its number in the group'}
        version: {type: integer, description: 'Of the schema that holds meanwhile'}
        state: {type: string, description: 'Building, built or failed'}
        started: {type: string, description: 'RFC 3339'}
        rows_done: {type: integer, description: 'How many rows were looked at, of `rows_total` or about as many; 0 while they are being counted'}
        rows_total: {type: integer}
    SchemaPlan:
      type: object
      description: 'What a schema document does to a group, or would do, by places in the document: tables.accounts.columns.limit, procedures.transfer.'
      properties:
        adds: {type: array, items: {type: string}}
        changes: {type: array, items: {type: string}, description: 'An index that is built anew, a procedure that is another'}
        drops: {type: array, items: {type: string}, description: 'With all its data'}
        lost: {type: array, items: {$ref: '#/components/schemas/SchemaLoss'}, description: 'The tables and columns among the drops'}
        passes: {type: array, items: {$ref: '#/components/schemas/SchemaPass'}}
    SchemaLoss:
      type: object
      description: 'A table or a column that is dropped with its data.'
      required: [place, rows, all]
      properties:
        place: {type: string}
        rows: {type: integer, description: 'That have it, or as many as were counted'}
        all: {type: boolean, description: 'These are all'}
    Dropping:
      type: object
      description: 'What to know of a schema that would drop data.'
      required: [schema, revision, log_from_start]
      properties:
        schema: {type: integer, description: 'The version of the schema that it would replace, for If-Match: then nothing else is dropped than what the plan has'}
        revision: {type: integer, description: 'The group''s, which has the data'}
        log_from_start: {type: boolean, description: 'The copy''s log has all of the group''s history: `lockstep group fork` has any past revision'}
    SchemaPass:
      type: object
      description: 'A table whose rows a change must look at.'
      required: [table, for, rows, all]
      properties:
        table: {type: string}
        for: {type: array, items: {type: string}, description: 'The new indexes and checks'}
        rows: {type: integer, description: 'Of the table, or as many as were looked at'}
        all: {type: boolean, description: 'These are all rows of the table'}
    Node:
      type: object
      description: 'One computing system.'
      required: [name, id, status, http, raft, version, os, arch, primaries, partitions]
      properties:
        name: {type: string}
        id: {type: string}
        status: {type: string, description: 'Available, unavailable, draining, drained, or, as an answer, removed'}
        http: {type: string}
        raft: {type: string}
        version: {type: string}
        os: {type: string}
        arch: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        dedicated: {type: string, description: 'The only group that it is kept for'}
        evacuating: {type: boolean, description: '`evacuating` says that its copies go to other nodes, `removing` that it then leaves the cluster, and `successor` where they go, where that was said'}
        removing: {type: boolean}
        successor: {type: string}
        catalog: {type: string, description: 'Its part in the system group: leader, voter or follower'}
        primaries: {type: array, items: {type: string}, description: 'The groups that it is primary of, `partitions` those it has a copy of'}
        partitions: {type: array, items: {type: string}}
        blocked: {type: array, items: {type: string}, description: '`blocked` says why draining does not get on'}
    NodeChange:
      type: object
      description: 'What to change about a node; what is not given stays.'
      properties:
        dedicated: {type: string, nullable: true}
        labels: {type: object, additionalProperties: {type: string, nullable: true}, description: 'Set over those of its configuration; null takes such a label away again'}
    GroupSpec:
      type: object
      description: 'What a client asks a new group to be.'
      required: [name]
      properties:
        name: {type: string}
        nodes: {type: array, items: {type: string}}
        copies: {type: integer}
        labels: {type: object, additionalProperties: {type: string}}
        settings: {type: object}
    PartitionSpec:
      type: object
      description: 'What a client asks a new copy to be.'
      required: [node]
      properties:
        node: {type: string}
        replaces: {type: string, description: 'The node whose copy of the group leaves when this one votes'}
        from: {type: string, description: 'Another group that the node leaves'}
    Removal:
      type: object
      description: 'How far the removal of copies is.'
      required: [group, status]
      properties:
        group: {type: string}
        node: {type: string}
        status: {type: string, description: 'Removed, or removing'}
        waiting: {type: array, items: {type: string}, description: 'Nodes that have not wiped their copy: those that are away do so when they are back'}
    Handover:
      type: object
      description: 'How a planned handover went.'
      required: [name, primary, revision, schema_version, key_window_seconds, tolerates, partitions, from, changed, pause_ms]
      properties:
        name: {type: string}
        primary: {type: string, description: 'A node''s name; empty while there is none'}
        revision: {type: integer}
        incarnation: {type: integer, description: '`incarnation` counts how often the group was rebuilt from one of its copies'}
        schema_version: {type: integer}
        key_window_seconds: {type: integer}
        time_ahead_ms: {type: integer, description: 'How far the time of the group (`tx.now`) is ahead of the clocks of the nodes, where it is'}
        durability: {type: string}
        tolerates: {type: integer, description: 'How many members, whichever they are, can fail right now while updates go on; 0 where any failure may stop them, -1 where none are taken as it is: the group has no majority or no primary, is held, or has no room'}
        held: {type: string, description: '`held` says why the group takes no changes, and what to do; empty: it does'}
        fault: {$ref: '#/components/schemas/GroupFault'}
        full: {type: array, items: {type: string}, description: 'The nodes with a copy whose disks are nearly full, where they are so many that nothing is written until there is room'}
        labels: {type: object, additionalProperties: {type: string}}
        partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}, description: 'All that the group was rebuilt by, the last one first'}
        status: {type: string}
        reason: {type: string}
        wanted: {type: string, description: 'The node that the policies want as primary, where that is another than the one that is, and `wanted_why` says why it is not so'}
        wanted_why: {type: string}
        tasks: {type: array, items: {$ref: '#/components/schemas/TaskBrief'}, description: 'Those that somebody holds, or should: a number of them at most'}
        from: {type: string, description: 'The primary before'}
        changed: {type: boolean, description: 'False where the node was primary already'}
        pause_ms: {type: number, description: 'For how long the group''s transactions waited, in milliseconds'}
    VerifyReport:
      type: object
      description: 'Compares a group''s copies at one revision.'
      required: [group, revision, equal, partitions]
      properties:
        group: {type: string}
        revision: {type: integer}
        equal: {type: boolean}
        partitions: {type: array, items: {$ref: '#/components/schemas/VerifiedCopy'}}
    VerifiedCopy:
      type: object
      description: 'One copy''s digest, or why there is none.'
      required: [node, revision]
      properties:
        node: {type: string}
        revision: {type: integer}
        digest: {type: string}
        error: {type: string}
    RecoveryPlan:
      type: object
      description: 'What an operator decides on.'
      required: [group, token, node, revision, unapplied, copies, may_be_lost, warnings]
      properties:
        group: {type: string}
        token: {type: string, description: '`token` stands for this plan: given back it has the plan carried out, unless what is known has changed'}
        node: {type: string, description: '`node` has the copy that the group is rebuilt from: of those that answer the one that an election would choose'}
        revision: {type: integer, description: 'What that copy has applied, `unapplied` how many entries its log has beyond, which are applied first'}
        unapplied: {type: integer}
        copies: {type: array, items: {$ref: '#/components/schemas/SurvivingCopy'}, description: 'All of the group''s, those that are away as they were last heard of'}
        may_be_lost: {type: array, items: {$ref: '#/components/schemas/LostRevisions'}, description: 'Known to be on copies that are away, and on none that answers'}
        warnings: {type: array, items: {type: string}, description: 'Sentences for whoever decides'}
    SurvivingCopy:
      type: object
      description: 'A copy of a group without a majority.'
      required: [node, status, kind, revision]
      properties:
        node: {type: string}
        status: {type: string, description: 'Available, unavailable, diverged, replaced (while its node was away: what the group took since then it has not), or none: it has no data'}
        kind: {type: string}
        revision: {type: integer}
        last_term: {type: integer, description: '`last_term` and `last_index` are of the last entry in its log'}
        last_index: {type: integer}
        last_heard: {type: string, format: date-time, description: 'When a copy that is away was last heard of'}
    RecoveryOrder:
      type: object
      description: 'The wish to have a plan carried out.'
      required: [token]
      properties:
        token: {type: string}
        by: {type: string, description: 'Who decided, for the record'}
    RecoveryResult:
      type: object
      description: 'A group that was rebuilt.'
      required: [group, status, node, incarnation, revision]
      properties:
        group: {type: string}
        status: {type: string, description: 'Recovered, or recovering'}
        node: {type: string}
        incarnation: {type: integer, description: '`incarnation` counts how often the group was rebuilt: each skips a million revisions'}
        revision: {type: integer}
    TokenList:
      type: object
      description: 'What may be told of the join tokens.'
      required: [required, tokens]
      properties:
        required: {type: boolean, description: '`required` says that nodes join by a token alone'}
        tokens: {type: array, items: {$ref: '#/components/schemas/TokenStatus'}}
    TokenStatus:
      type: object
      description: 'One token, by its id.'
      required: [id, made]
      properties:
        id: {type: string}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
    Token:
      type: object
      description: 'One that was just made: the token itself is told once.'
      required: [token, id, made]
      properties:
        token: {type: string}
        id: {type: string}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
    Task:
      type: object
      description: 'A task, who holds it, and who did.'
      required: [task, group, kind, status, holder, epoch, history]
      properties:
        task: {type: string}
        group: {type: string}
        kind: {type: string, description: 'Application, or the name of a task that every group has'}
        status: {type: string, description: 'Assigned or unassigned'}
        holder: {type: string, description: 'A node; empty: nobody'}
        epoch: {type: integer, description: 'Of the last assignment; 0: there was none'}
        since: {type: string, format: date-time, description: '`since`, `reason` and `why` are the last assignment''s'}
        reason: {type: string}
        why: {type: string}
        holders: {type: array, items: {$ref: '#/components/schemas/TaskHolder'}, description: 'All places of a task that has several'}
        version: {type: integer, description: '`version` and the definition are an application''s task''s'}
        labels: {type: object, additionalProperties: {type: string}}
        payload: {description: 'The application''s own, any JSON'}
        run: {type: array, items: {type: string}, description: 'A command with its arguments, of those that the node''s configuration lists; `webhook` is a URL instead of it. Where there is neither, the application watches who holds the task'}
        webhook: {type: string}
        restart: {type: string, description: '`restart` says when a command that has ended is started again: always (the default), on-failure or never'}
        stop_timeout: {type: string, description: '`stop_timeout` lies between SIGTERM and SIGKILL; empty: 10s'}
        health: {$ref: '#/components/schemas/TaskHealth'}
        execution: {$ref: '#/components/schemas/TaskExecution'}
        runs: {type: array, items: {$ref: '#/components/schemas/TaskRun'}, description: 'The last runs of verify or backup, the newest first, and `schedule` is when there is another (cron, UTC); empty: on request'}
        schedule: {type: string}
        stale: {type: boolean, description: '`stale` says that no majority of the group could confirm this'}
        history: {type: array, items: {$ref: '#/components/schemas/TaskAssignment'}, description: 'The assignments, oldest first, the last ones of them'}
        truncated: {type: array, items: {type: string}, description: 'Which of `runs` and `history` may have had earlier entries than are kept'}
    BackupList:
      type: object
      description: 'What there is, and where.'
      required: [cluster, backups, places]
      properties:
        cluster: {type: string, description: 'This cluster, as its backups name it'}
        backups: {type: array, items: {$ref: '#/components/schemas/Backup'}}
        places: {type: array, items: {$ref: '#/components/schemas/BackupPlace'}}
        missing: {type: array, items: {type: string}, description: 'Nodes that did not answer'}
    Backup:
      type: object
      description: 'One backup, or the log between two.'
      required: [name, group, time, bytes, place, node]
      properties:
        name: {type: string}
        group: {type: string}
        time: {type: string, format: date-time}
        bytes: {type: integer}
        log: {type: boolean, description: 'It leads from the backup before it to any time between them, and is nothing without that one'}
        cluster: {type: string, description: 'The cluster that made it. Missing where that is not known: no cluster removes it then'}
        shard: {type: integer, description: 'The group''s log in that cluster: a group that was deleted and made again has another one'}
        place: {type: string, description: 'A folder of the node, or s3://BUCKET/PREFIX'}
        node: {type: string, description: 'One that has it'}
    BackupPlace:
      type: object
      description: 'A folder or a bucket in which nodes keep backups.'
      required: [place, nodes, encrypts]
      properties:
        place: {type: string}
        nodes: {type: array, items: {type: string}}
        encrypts: {type: boolean, description: 'What is written from now on is encrypted'}
        error: {type: string, description: 'Why it can''t be looked into'}
    BackupCheck:
      type: object
      description: 'What a backup was found to hold: every checksum is right.'
      required: [name, node, group, from, to, time, transactions]
      properties:
        name: {type: string}
        node: {type: string, description: 'That has read it'}
        group: {type: string}
        log: {type: boolean}
        from: {type: integer, description: '`from` and `to` are revisions, `time` is when the last one was'}
        to: {type: integer}
        time: {type: string, format: date-time}
        transactions: {type: integer}
    TaskHolder:
      type: object
      description: 'One place of a task that has several holders.'
      required: [slot, holder, epoch, since, reason]
      properties:
        slot: {type: string, description: 'Its name in the log and in expect_task: task, task#2 …'}
        holder: {type: string}
        epoch: {type: integer}
        since: {type: string, format: date-time}
        reason: {type: string}
        why: {type: string}
        execution: {$ref: '#/components/schemas/TaskExecution'}
    TaskAssignment:
      type: object
      description: 'One assignment.'
      required: [holder, epoch, since, reason]
      properties:
        slot: {type: string, description: 'Of a task with several holders, unless it is the first'}
        holder: {type: string, description: 'Empty: it was taken from its holder'}
        epoch: {type: integer}
        since: {type: string, format: date-time}
        reason: {type: string}
        why: {type: string}
    TaskLogs:
      type: object
      description: 'The last output of a task''s command.'
      required: [task, group, node, lines]
      properties:
        task: {type: string}
        group: {type: string}
        node: {type: string}
        lines: {type: array, items: {$ref: '#/components/schemas/TaskLine'}}
    TaskLine:
      type: object
      description: 'A line of a command''s output.'
      required: [time, text]
      properties:
        time: {type: string, format: date-time}
        text: {type: string}
    TaskDefinition:
      type: object
      description: 'A task of an application, as a client writes it.'
      required: [group]
      properties:
        group: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        payload: {description: 'The application''s own, any JSON'}
        run: {type: array, items: {type: string}, description: 'A command with its arguments, of those that the node''s configuration lists; `webhook` is a URL instead of it. Where there is neither, the application watches who holds the task'}
        webhook: {type: string}
        restart: {type: string, description: '`restart` says when a command that has ended is started again: always (the default), on-failure or never'}
        stop_timeout: {type: string, description: '`stop_timeout` lies between SIGTERM and SIGKILL; empty: 10s'}
        health: {$ref: '#/components/schemas/TaskHealth'}
    TaskHealth:
      type: object
      description: 'Says how a node finds out whether a command that runs also works.'
      properties:
        http: {type: string, description: 'A URL that answers with 2xx or 3xx, `run` a command that exits with 0: one of the two'}
        run: {type: array, items: {type: string}}
        interval: {type: string, description: '`interval` lies between checks (5s), each takes at most `timeout` (1s), and so many `failures` (3) one after the other have the command started again. The first check is `delay` after the start (an `interval`)'}
        timeout: {type: string}
        failures: {type: integer}
        delay: {type: string}
    TaskExecution:
      type: object
      description: 'What a node tells of a task that it holds, or is about to let go.'
      required: [group, task, epoch, phase, since]
      properties:
        group: {type: string}
        task: {type: string}
        epoch: {type: integer}
        phase: {type: string}
        detail: {type: string, description: 'Why, and what to do'}
        since: {type: string, format: date-time}
        pid: {type: integer}
        restarts: {type: integer, description: 'Since it was assigned'}
        failures: {type: integer, description: 'Of the command or the webhook, in a row'}
        exit: {type: string, description: 'How the command ended last'}
        next: {type: string, format: date-time, description: 'When it is started or called again'}
        health: {type: string, description: 'Healthy or unhealthy, as last checked'}
    TaskRun:
      type: object
      description: 'One run of a job.'
      required: [id, group, task, node, epoch, by, started, status]
      properties:
        id: {type: integer}
        group: {type: string}
        task: {type: string}
        node: {type: string}
        epoch: {type: integer, description: 'Under which the task was held; 0: nobody held it'}
        by: {type: string}
        started: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        status: {type: string}
        detail: {type: string, description: 'Why it failed, or how far it is'}
        result: {}
    PolicyResult:
      type: object
      description: 'What became of a policy that was put.'
      required: [policy, version, created, changed, dry_run, document]
      properties:
        policy: {type: string}
        version: {type: integer, description: 'That holds now; 0: there is none'}
        created: {type: boolean, description: 'There was none before'}
        changed: {type: boolean, description: 'False where it was stored so already'}
        dry_run: {type: boolean}
        warnings: {type: array, items: {type: string}}
        document: {description: 'The policy with all that was left out'}
    Explanation:
      type: object
      description: 'Why a decision is what it is.'
      required: [task, kind, choice, reason, policy, candidates]
      properties:
        group: {type: string}
        task: {type: string}
        kind: {type: string}
        choice: {type: string, description: 'Empty: nobody'}
        choices: {type: array, items: {type: string}, description: 'Where there are several holders, or slots'}
        holder: {type: string}
        best: {type: string, description: 'Whom the policy likes best, whatever hold and margin say'}
        reason: {type: string}
        cause: {type: string, description: 'Of a change'}
        policy: {type: string}
        hold: {type: string}
        margin: {type: number}
        candidates: {type: array, items: {$ref: '#/components/schemas/CandidateExplanation'}}
        not_used: {type: array, items: {$ref: '#/components/schemas/NotUsed'}}
    CandidateExplanation:
      type: object
      description: 'What the policy makes of one candidate.'
      required: [node, eligible, score, require, prefer]
      properties:
        node: {type: string}
        eligible: {type: boolean}
        score: {type: number}
        reason: {type: string, description: 'Why it is not eligible'}
        require: {type: array, items: {$ref: '#/components/schemas/RequireExplained'}}
        prefer: {type: array, items: {$ref: '#/components/schemas/PreferExplained'}}
    RequireExplained:
      type: object
      description: 'What came of one expression of require.'
      required: [expr]
      properties:
        expr: {type: string}
        value: {}
        error: {type: string}
    PreferExplained:
      type: object
      description: 'What came of one expression of prefer.'
      required: [expr, weight, points]
      properties:
        expr: {type: string}
        weight: {type: number}
        value: {}
        points: {type: number, description: 'What it adds to the score'}
        error: {type: string}
    NotUsed:
      type: object
      description: 'A policy that did not decide, and why.'
      required: [policy, reason]
      properties:
        policy: {type: string}
        reason: {type: string}
    Unready:
      type: object
      description: 'A reason for which a node is not ready.'
      required: [code, detail]
      properties:
        code: {type: string, description: 'Starting, draining, no_primary …'}
        group: {type: string}
        detail: {type: string}
