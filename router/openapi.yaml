# The HTTP interface of Lockstep: every node serves this text at /openapi.yaml, and tests
# hold each route and each answer against it. Code generators limit what it may use: the rules are
# in TestDescriptionSuitsGenerators.
openapi: 3.0.3
info:
  title: Lockstep
  version: 0.2.0
  license: {name: Apache-2.0, url: 'https://www.apache.org/licenses/LICENSE-2.0'}
  description: |
    Lockstep orders whole transactions in a replicated log and executes them identically on every
    copy.

    Any node accepts any request, and forwards it if necessary. Every request has a deadline
    (`timeout` or the header `Request-Timeout`, in seconds; 30 by default). `X-Request-Id` is echoed
    or generated. `Lockstep-Clock` may have the sender's clock in Unix seconds, by which the age of a generated id is judged.
    With `Lockstep-Restores: true`, a single transaction or an upload passes its group's quota, if the caller is an operator of the whole cluster.
    Unknown parameters and invalid values are refused. The exceptions are `_`, and
    extra parameters on the routes for probes, scrapers and browsers (`/healthz?verbose`). A group's
    responses carry `Lockstep-Revision`, the revision that they reflect, and `Lockstep-Lag`, the
    copy's last known lag behind its primary. If another node than the primary returns the outcome of a single
    transaction, `Lockstep-Primary` has the primary's HTTP address. Sending the next one there saves a hop.
    A document or a line of a stream may begin with the byte order mark of UTF-8.

    Responses must not be cached (`Cache-Control: no-store`). Only a file may be, if the client
    revalidates it. Cross-origin requests are refused unless the node's setting `cors_origins` lists
    the origin.

    Refusals are problem documents (RFC 9457). Programs should use `code`, `outcome` and
    `retryable`, never `detail`. `outcome` says whether a transaction was applied, was not, or may
    have been.

    A proxy may hide that a stream broke off. Send `Lockstep-End: true` with a request for a finite
    stream. If the response has that header too, it is complete only with the last line
    `{"complete":true}`. In Server-Sent Events, that is the data of an event named `end`.

    A request body may be compressed, with `Content-Encoding` gzip or zstd. Any other encoding is
    refused with 415 `unsupported_encoding`. Large responses and streams are compressed if
    `Accept-Encoding` asks for it. Responses that may contain secrets never are. A body's checksum comes
    last, so the lines of a stream that is chunked or over 1 MiB may run before it is checked.

    In params, results, rows and messages, an int beyond ±(2^53-1) is a string of digits. Requests
    may use that form for any int.

    Some operations also take or return NDJSON, CSV or YAML, if `Content-Type` or `Accept` asks for
    it. Code generators can't handle other media types beside JSON. So `content` has the default,
    and `x-other-content` lists the others in the same form.
servers:
  - {url: /}
# Authentication may be off, and a client certificate can replace the token.
security: [{bearer: []}, {}]
tags:
  - {name: data, description: 'Transactions and reads'}
  - {name: topics, description: 'Topics and their consumers'}
  - {name: timers, description: 'Schedules, delayed calls and expiring rows. Reading needs the right to read all tables, or the role operator, which sees `(hidden)` instead of values. Changes need the role operator.'}
  - {name: files, description: 'Files that are replicated with a group. The group needs a schema and format 6.'}
  - {name: groups, description: 'Groups, their schemas, settings and copies'}
  - {name: recovery, description: 'Operator decisions: trust a copy, skip a transaction, recover a group'}
  - {name: nodes, description: 'Nodes and join tokens'}
  - {name: sites, description: 'The active site and its standby. A standby needs format 7.'}
  - {name: tasks, description: 'Tasks and their holders'}
  - {name: policies, description: 'Placement policies'}
  - {name: access, description: 'Access control and the audit log'}
  - {name: node, description: 'The responding node'}
paths:
  /healthz:
    get:
      tags: [node]
      operationId: getHealth
      security: []
      summary: Check that the process is alive
      responses:
        '200': {$ref: '#/components/responses/StateAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    options: {tags: [node], operationId: checkHealth, security: [], summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/StateAnswer'}, default: {$ref: '#/components/responses/ProblemAnswer'}}}
  /readyz:
    get:
      tags: [node]
      operationId: getReadiness
      security: []
      summary: Check whether the node should get requests
      description: |
        Returns 503 with `reasons` if it should not. A group without a majority doesn't count,
        because local reads and other groups still work. Use `/v1/groups/{group}/health` to check
        one group.
      responses:
        '200': {$ref: '#/components/responses/StateAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    options: {tags: [node], operationId: checkReadiness, security: [], summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/StateAnswer'}, default: {$ref: '#/components/responses/ProblemAnswer'}}}
  /:
    options: {tags: [node], operationId: checkRoot, security: [], summary: 'The same as `/readyz`, for proxies whose check has no path', responses: {'200': {$ref: '#/components/responses/StateAnswer'}, default: {$ref: '#/components/responses/ProblemAnswer'}}}
  /metrics:
    get:
      tags: [node]
      operationId: getMetrics
      summary: Metrics for Prometheus
      responses:
        '200': {description: The text format of Prometheus, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /openapi.yaml:
    get:
      tags: [node]
      operationId: getDescription
      summary: This text
      responses:
        '200': {$ref: '#/components/responses/DescriptionAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /console/:
    get:
      tags: [node]
      operationId: getConsole
      security: []
      summary: The web console
      responses:
        '200': {description: A page for browsers, content: {text/html: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /problems/{code}:
    get:
      tags: [node]
      operationId: getProblem
      security: []
      summary: Explain a problem type and its fix
      parameters: [{name: code, in: path, required: true, schema: {type: string}}]
      responses:
        '200': {description: The handbook's section, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /alerts/{alert}:
    get:
      tags: [node]
      operationId: getAlert
      security: []
      summary: Show the runbook for an alert
      parameters: [{name: alert, in: path, required: true, schema: {type: string}}]
      responses:
        '200': {description: The handbook's section, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/status:
    get:
      tags: [node]
      operationId: getStatus
      summary: Show the cluster's status and troubles
      responses:
        '200': {description: As this node sees it, content: {application/json: {schema: {$ref: '#/components/schemas/ClusterStatus'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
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
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [groups]
      operationId: createGroup
      summary: Create a group
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/GroupSpec'}}}}
      responses:
        '200': {$ref: '#/components/responses/GroupAnswer'}
        '201': {$ref: '#/components/responses/GroupAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getGroup
      summary: One group
      responses:
        '200': {$ref: '#/components/responses/GroupAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [groups]
      operationId: deleteGroup
      summary: Delete a group and all its data
      description: If the cluster has a backup, or the group a scheduled one, that gets the group's last writes first. Further writes wait meanwhile.
      parameters:
        - {$ref: '#/components/parameters/WaitParam'}
        - {name: drops, in: query, schema: {type: string, enum: [allow, refuse]}, description: 'Without allow, it fails with drops_data if the backup can''t get the last writes'}
        - {name: drops_up_to, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Limits drops=allow to the writes up to this revision, which the refusal has in dropping'}
      responses:
        '200': {$ref: '#/components/responses/RemovalAnswer'}
        '202': {$ref: '#/components/responses/RemovalAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/health:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getGroupHealth
      security: []
      summary: Check whether the group accepts updates through this node
      description: |
        For health checks of proxies. It needs no token and responds immediately from local state. A
        503 has the code that an update would be refused with.
      responses:
        '200': {$ref: '#/components/responses/StateAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    options: {tags: [groups], operationId: checkGroupHealth, security: [], summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/StateAnswer'}, default: {$ref: '#/components/responses/ProblemAnswer'}}}
  /v1/groups/{group}/transactions:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: transact
      summary: Execute a transaction, or a stream of them
      description: |
        A commit returns 200. An abort returns 409 with `outcome: not_applied`. If the outcome is
        unknown, send the same document with the same `id` again; it is executed only once.

        With `application/x-ndjson`, each line is a transaction. The response has one line for each,
        in order: an outcome (committed or aborted) or a problem.
      parameters:
        - {name: ordered, in: query, schema: {type: boolean}, description: 'For streams: propose each line after the previous one has an outcome, and stop at the first refusal'}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: 'The transaction id, if the document has none'}
        - {$ref: '#/components/parameters/TryParam'}
        - {$ref: '#/components/parameters/TraceParam'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}
        x-other-content: {application/x-ndjson: {schema: {type: string, description: One Transaction on each line}}}
      responses:
        '200':
          description: 'The committed transaction, or the lines of a stream'
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
          x-other-content: {application/x-ndjson: {schema: {type: string, description: One Outcome or Problem on each line}}}
        '202': {description: 'The transaction has a hold and is prepared', content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/batch:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: batch
      summary: Execute up to 128 independent transactions or reads, and get each answer when it is ready
      description: |
        Each line stands for one request to `/v1/groups/{group}/transactions`, and is an object with these members:
        `transaction` (required), `key` (its `Idempotency-Key`, without quoting), `timeout` (seconds; the default is that
        of the batch), `request_id`, `traceparent` and `tracestate`. The lines run in any order, and not as one transaction.

        A read has `query` (the body of a request to `/v1/groups/{group}/query`) or `row` in place of `transaction` and `key`.
        `row` has a `table`, and a `key` with a string for each column. A read may have `consistency`, `min_revision`,
        `max_lag_ms` and `at_revision`. The reads of a batch may see different revisions. While 16 MiB of answers wait
        for the client, further large ones are refused as `overloaded`. A node that forwards all reads names the possible
        copies in `Lockstep-Served-By`.

        The response has one line for each, in any order, with these members in this order: `index` (the line's number,
        from 0, without blank lines), `status`, `retry_after` (seconds, if there is advice), `revision` (a read's
        `Lockstep-Revision`) and `body` (that of the single request).
        A line that the response lacks has an unknown outcome. If the batch is refused as a whole, no line was executed.
        The header `Lockstep-Revision` is from before the lines: for `min_revision`, use the `revision` of an outcome or a read.
        Only a node with a copy of the group sends it, `Lockstep-Lag` and `Lockstep-Key-Window`. Any node but the primary adds
        `Lockstep-Primary` if the caller has a role in the group.
      requestBody:
        required: true
        content: {application/x-ndjson: {schema: {type: string, format: binary}}}
      responses:
        '200':
          description: One answer on each line
          content: {application/x-ndjson: {schema: {type: string, format: binary}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/procedures/{procedure}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: procedure, in: path, required: true, schema: {type: string}}]
    post:
      tags: [data]
      operationId: callProcedure
      summary: Call a procedure with its params as the body
      description: 'The same as a transaction with `procedure` and `params`. `/v1/groups/{group}/openapi.yaml` has the types of each procedure.'
      parameters:
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: The transaction id}
        - {$ref: '#/components/parameters/TryParam'}
        - {$ref: '#/components/parameters/TraceParam'}
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: true}}}}
      responses:
        '200':
          description: The committed transaction
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/execute:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: execute
      summary: Run INSERT, UPDATE, DELETE and SELECT statements as one transaction
      description: |
        It takes effect once, like any transaction. `result` has an item for each statement, with `changes`, and with
        `columns` and `rows` if it returns rows. An abort's `step` is like `statements[0]`. The node repeats conflicts
        by itself. If they last until the deadline, the answer is 409 `contended`, and the id is still free.

        With `batches`, the only statement runs in many transactions, and each request makes the next one. `result` is
        then the run's progress, as for `over`, with `dependents` if `on_delete` has reached rows. Its dry run also counts the rows that are left.
        The first batch is `invalid` if the run would end otherwise than one transaction.
        It may take as long as the dry run, and so may a batch that begins a large cascade.
        A batch of a finished run is `invalid` if its statement uses `'now'`. The progress of a run that was given up has `abandoned`.

        With `attempt`, it commits a transaction function: see `evaluate`. `result` is then `{"attempt": …}`.
      parameters:
        - {$ref: '#/components/parameters/TypedExpressionsParam'}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: The transaction id}
        - {$ref: '#/components/parameters/TryParam'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Statements'}}}}
      responses:
        '200':
          description: The committed transaction
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/evaluate:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: evaluate
      summary: Get the results of a transaction function's next statements, and write nothing
      description: |
        Send the function's id, all its statements so far, and the ticket of the last answer. Keep a statement that has `failed` in
        the list, but drop those after it, and all new ones after a refusal. Give up after a limit. To commit, send the same to `execute` with an `attempt`.

        409 `results_changed` records nothing: start again without a ticket, under the same id. Repeat an unanswered commit unchanged.
        If that gets `results_changed`, the first one may still commit. The outcome's `attempt` then tells which one counts.
        To give up in that case, send `{"id": …, "rollback": true}` to `execute`.
      parameters:
        - {$ref: '#/components/parameters/TypedExpressionsParam'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/FunctionStatements'}}}}
      responses:
        '200':
          description: The new results, or the outcome that the id has already
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/FunctionResults'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/dry-run:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: dryRun
      summary: Execute a procedure or steps on a snapshot, and write nothing
      description: |
        The caller needs the right to run the transaction, and to read all rows of every table that it can reach.
        An abort returns 200 too. An id only sets `tx.id`. Parts, imports and runs over a table are refused.
      parameters: [{$ref: '#/components/parameters/TraceParam'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}}
      responses:
        '200':
          description: What the transaction would do
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/DryRunReport'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/transactions/{id}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: id, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: getOutcome
      summary: Get a transaction's outcome
      description: 'Returns 404 with `outcome` unknown if nothing is recorded. A proposal may still be in flight.'
      responses:
        '200': {description: 'Committed, aborted or pending; across groups also preparing or prepared', content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/transactions/{id}/owners/{owner}:
    parameters:
      - {$ref: '#/components/parameters/GroupParam'}
      - {name: id, in: path, required: true, schema: {type: string}}
      - {name: owner, in: path, required: true, schema: {type: string}, description: The name of the caller that sent it}
    get:
      tags: [data]
      operationId: getOutcomeOfOwner
      summary: Get the outcome of another caller's transaction
      description: 'It needs an admin of all groups of the transaction. Returns 404 with `outcome` unknown if nothing is recorded.'
      responses:
        '200': {description: The outcome as its owner would get it, content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/transactions/{id}/commit:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: id, in: path, required: true, schema: {type: string}}]
    post:
      tags: [data]
      operationId: commitTransaction
      summary: Commit a transaction that was prepared with a hold
      description: 'It may be repeated. If the transaction has aborted, the answer is 409 with `hold_expired`, `aborted_by_caller`, `aborted_by_operator`, `caller_revoked` or the code of a part.'
      responses:
        '200': {description: The committed transaction, content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/transactions/{id}/abort:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: id, in: path, required: true, schema: {type: string}}]
    post:
      tags: [data]
      operationId: abortTransaction
      summary: Abort a transaction that was prepared with a hold
      description: 'It may be repeated. If the transaction has committed, the answer is 409 `already_committed`.'
      responses:
        '200': {description: The aborted transaction, content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/holds:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: listHolds
      summary: The undecided holds of all callers that the group coordinates, by owner and id
      parameters:
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000}}
        - {$ref: '#/components/parameters/AfterParam'}
        - {$ref: '#/components/parameters/WholeListParam'}
      responses:
        '200':
          description: A page of holds
          content:
            application/json:
              schema:
                type: object
                required: [holds]
                properties:
                  holds: {type: array, items: {$ref: '#/components/schemas/Hold'}}
                  next: {type: string, description: 'Set if there are more: give it as `after`'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/holds/{id}/abort:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: id, in: path, required: true, schema: {type: string}}]
    post:
      tags: [groups]
      operationId: abortHold
      summary: Abort the hold of any caller
      description: 'It may be repeated. If the transaction has committed, the answer is 409 `already_committed`.'
      parameters:
        - {name: owner, in: query, schema: {type: string}, description: The caller that sent it; leave it out if there was none}
      responses:
        '200': {description: The aborted hold, content: {application/json: {schema: {$ref: '#/components/schemas/Hold'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/tables:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [data]
      operationId: listTables
      summary: The definitions of the tables that the caller may read
      parameters:
        - {name: Prefer, in: header, schema: {type: string}, description: As for the schema}
        - {name: name, in: query, schema: {type: string}, description: Only this table}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/AtRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
      responses:
        '200':
          description: 'That part of the schema, under `tables`'
          headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}
          content: {application/json: {schema: {type: object, additionalProperties: true}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/query:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: query
      summary: Run read-only steps at one consistent revision
      parameters:
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/AtRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
        - {name: explain, in: query, schema: {type: boolean}, description: Also report what each step read}
        - {name: commit_revisions, in: query, schema: {type: boolean}, description: 'After a transaction across groups, `_revision` shows its commit instead of its prepare. Not for `expect`.'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 10000}, description: 'Page size of the scan'}
        - {$ref: '#/components/parameters/AfterParam'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/QueryDocument'}}}}
      responses:
        '200':
          description: The result
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/QueryResult'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/sql:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: sql
      summary: Run a SELECT statement at one consistent revision
      description: >-
        The dialect is SQLite's. A JSON answer has at most 16 MiB. `Accept: application/x-ndjson` or `text/csv` streams a
        result of any length, with no deadline unless `timeout` is given. A stream that fails ends without its final chunk.
      parameters:
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/AtRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
        - {name: explain, in: query, schema: {type: boolean}, description: Return the plan instead of the rows}
        - {name: Prefer, in: header, schema: {type: string}, description: 'Only a group with an older language needs this. There, `order=written` gives `*` the key and then the other columns in the order of the schema''s files, not by name. With `expressions=typed`, bools, durations and json keep their types in expressions and unions'}
        - {name: raw, in: query, schema: {type: boolean}, description: 'In CSV, put no apostrophe before text that a spreadsheet would run as a formula'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Statement'}}}}
      responses:
        '200':
          description: The result
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}, Lockstep-Formulas: {$ref: '#/components/headers/FormulasHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/StatementResult'}}}
          x-other-content:
            application/x-ndjson:
              schema: {type: string, description: 'A line with `revision`, `columns` and any `warnings`, an array for each row, then `{"complete":true,"rows":N}` or a problem'}
            text/csv:
              schema: {type: string, description: 'RFC 4180 with a header line. Null is an empty field. After a failure, the last line is an unclosed quote with the error'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/watch:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [data]
      operationId: watch
      summary: Wait until the result of a query or a statement changes
      description: >-
        Runs all queries at one revision, and answers as soon as a hash differs from the one that was sent. Otherwise it answers
        shortly before `timeout`, with the hashes alone. Send the next request with the new hashes, to any node. The body has at most
        256 KiB. A result has at most 1 MiB, and all together 16 MiB.
      parameters:
        - {name: min_revision, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'The revision of the last answer. Without it, the first read is linearizable. Leave it out after 404 `unknown_revision`'}
        - {$ref: '#/components/parameters/TypedExpressionsParam'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/LiveQueries'}}}}
      responses:
        '200':
          description: One item for each query, in order
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/LiveResults'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/tables/{table}/rows:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: table, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: getRows
      summary: One row by its key, a page, or the complete table
      description: >-
        `Accept: text/csv` or `application/x-ndjson` streams all rows at one revision, with no deadline unless `timeout` is
        given. `key`, `limit` and `after` are only for JSON. A stream that fails ends without its final chunk.
      parameters:
        - {name: key, in: query, schema: {type: array, items: {type: string}}, description: 'One value per key column, in order'}
        - {name: prefix, in: query, schema: {type: array, items: {type: string}}, description: 'One value per leading column of the sort order'}
        - {name: index, in: query, schema: {type: string}, description: 'The index to sort by; the primary key by default'}
        - {name: raw, in: query, schema: {type: boolean}, description: 'In CSV, put no apostrophe before text that a spreadsheet would run as a formula'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/AfterParam'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/AtRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
      responses:
        '200':
          description: 'The row with its `_revision`; or a page with `rows`, and `next` unless it is the last'
          headers: {Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}, Lockstep-Lag: {$ref: '#/components/headers/LagHeader'}, Lockstep-Formulas: {$ref: '#/components/headers/FormulasHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/RowOrPage'}}}
          x-other-content:
            application/x-ndjson: {schema: {type: string, description: One Row on each line}}
            text/csv: {schema: {type: string, description: RFC 4180 with a header line}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/tables/{table}/imports:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: table, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: listImports
      summary: The progress of the caller's imports into a table, newest first
      description: 'A group remembers 1000 imports. Beyond that, it forgets the oldest complete one, or else the one that was idle for longest.'
      responses:
        '200':
          description: The imports
          content:
            application/json:
              schema:
                type: object
                required: [imports]
                properties:
                  imports:
                    type: array
                    items:
                      type: object
                      required: [id, position, inserted, updated, skipped, note, done, time]
                      properties:
                        id: {type: string}
                        position: {type: integer, format: int64}
                        inserted: {type: integer, format: int64}
                        updated: {type: integer, format: int64}
                        skipped: {type: integer, format: int64}
                        note: {type: string}
                        done: {type: boolean}
                        time: {type: string, format: date-time, description: Of the last batch}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/tables/{table}/sequences:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {name: table, in: path, required: true, schema: {type: string}}]
    get:
      tags: [data]
      operationId: listSequences
      summary: The counters of a table's sequences
      description: 'The caller needs the right to read all rows of the table.'
      responses:
        '200':
          description: The counters
          content:
            application/json:
              schema:
                type: object
                required: [sequences]
                properties:
                  sequences: {type: object, additionalProperties: true, description: 'The largest value that each sequence has stored, by column: a number, or a string from 2^53 on'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schema:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getSchema
      summary: The schema, as JSON or YAML
      parameters:
        - {name: types, in: query, schema: {type: boolean, default: true}, description: 'With the types of procedures, the kept drops and the history of migrations, under `derived`. Its `conversions` have table, column, from, again, id, was, type, revision, time and keeps_meaning. Its `runs` have table, procedure, run, done, time and dropped. Its `unfinished_statements` have the table, statement and id of each run in batches that is half done. With the header `Prefer: lines`, its `lines` have each step as text, by procedure and place. With `Prefer: retired`, its `retired` has the old names that have stopped working, with kind (1 for a table, 2 for a column, 3 for a procedure), table, name, now and at_ms'}
        - {name: Prefer, in: header, schema: {type: string}, description: 'With `order=written`, keys keep the order of the schema''s files. Otherwise they are sorted'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/AtRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
      responses:
        '200':
          description: 'The document, in a form that PUT accepts'
          headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}
          content: {application/json: {schema: {type: object, additionalProperties: true}}}
          x-other-content: {application/yaml: {schema: {type: object, additionalProperties: true}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [groups]
      operationId: putSchema
      summary: Replace the schema and wait until the change is complete
      description: 'A schema of several files is sent as `{"files": {"NAME": "TEXT"}}`.'
      parameters:
        - {$ref: '#/components/parameters/DryRunParam'}
        - {$ref: '#/components/parameters/IfMatchParam'}
        - {$ref: '#/components/parameters/IfNoneMatchParam'}
        - {name: language, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'The language version to switch to. From version 10 on, the document may have edits, and the request may be a dry run'}
        - {name: update_time_zones, in: query, schema: {type: boolean, default: false}, description: Replace the stored rules of time zones where the node has newer ones}
        - {name: Content-Disposition, in: header, schema: {type: string}, description: 'Names a single file in errors and aborts: `inline; filename=schema.yaml`'}
        - {name: drops, in: query, schema: {type: string, enum: [allow, refuse]}, description: 'Without allow, a change that drops, deletes or converts data fails with drops_data. With refuse, a dry run fails too'}
        - {name: breaks, in: query, schema: {type: string, enum: [allow, refuse]}, description: 'Without allow, a change whose plan has dependants fails with breaks_dependants, unless they only read the data that drops=allow gives up. With refuse, those count too, and a dry run fails too'}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: true}}}
        x-other-content: {application/yaml: {schema: {type: object, additionalProperties: true}}}
      responses:
        '200': {$ref: '#/components/responses/SchemaResultAnswer'}
        '201': {$ref: '#/components/responses/SchemaResultAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/openapi.yaml:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getGroupOpenAPI
      summary: Describe the group's own procedures, with the types of its schema
      responses:
        '200': {$ref: '#/components/responses/DescriptionAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schema/restore:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [groups]
      operationId: restoreDrop
      summary: Bring back a dropped table or column with its data
      description: 'The schema lists the kept drops under `derived.dropped`, with name, revision, time and kept_until. A required column without a default has becomes_optional if rows may lack it. It is restored as an optional column if any does.'
      parameters:
        - {name: breaks, in: query, schema: {type: string, enum: [allow, refuse]}, description: As for the schema}
        - {name: name, in: query, required: true, schema: {type: string}, description: TABLE or TABLE.COLUMN}
        - {name: as, in: query, schema: {type: string}, description: A new name for the table or column}
        - {name: revision, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'The revision of the drop, if the name was dropped more than once'}
        - {$ref: '#/components/parameters/IfMatchParam'}
      responses:
        '200': {$ref: '#/components/responses/SchemaResultAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schema/purge:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [groups]
      operationId: purgeDrop
      summary: Give up a dropped table or column for good
      parameters:
        - {name: name, in: query, required: true, schema: {type: string}, description: TABLE or TABLE.COLUMN}
        - {name: revision, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'The revision of the drop, if the name was dropped more than once'}
        - {$ref: '#/components/parameters/IfMatchParam'}
      responses:
        '200': {$ref: '#/components/responses/SchemaResultAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/verify:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [groups]
      operationId: verifyGroup
      summary: Compare all copies at one revision
      responses:
        '200': {description: Their digests, content: {application/json: {schema: {$ref: '#/components/schemas/VerifyReport'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/changes:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [data]
      operationId: followChanges
      summary: 'Stream the row changes and messages of committed transactions, in order'
      description: 'Returns Server-Sent Events whose id is the revision, or JSON lines with Accept: application/x-ndjson. A heartbeat is sent at least every ten seconds: a comment, or a document with only the revision that the feed has reached. Without tables and topics, the feed first lists what it includes: in a comment, or in the fields tables and messages of its first document. If the caller loses its rights, the feed ends with a problem document, as an event named problem or as the last line. Its revision shows how far the feed is complete.'
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'Start after this revision, which the group must have reached. By default the feed starts now'}
        - {name: Last-Event-ID, in: header, schema: {type: string}, description: 'For reconnecting clients; overrides `from`'}
        - {name: follow, in: query, schema: {type: boolean, default: true}, description: 'If false, stop after the existing changes'}
        - {name: tables, in: query, schema: {type: string}, description: 'Only changes to these comma-separated tables. The caller must be allowed to read all their rows'}
        - {name: topics, in: query, schema: {type: string}, description: 'Only messages on these topics. `$files` has the changes of files'}
        - {name: access_token, in: query, schema: {type: string}, description: 'A session token, for EventSource, which can''t set the Authorization header. Other tokens are refused here'}
        - {name: where, in: query, schema: {type: string}, description: 'Only changes for which this expression over table, op, key, old and new is true. It may use columns of the tables in the feed'}
        - {name: layout, in: query, schema: {type: boolean, default: false}, description: 'For exact copies: describe the tables at the start and at each schema change, use the names of that time, and leave out messages. It needs JSON lines and format 7, and excludes the filters'}
      responses:
        '200':
          description: The feed. The schema describes the data of one event, or one line
          content:
            text/event-stream: {schema: {$ref: '#/components/schemas/ChangeEvent'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/ChangeEvent'}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [topics]
      operationId: listTopics
      summary: The topics that the caller has a right to, with their consumers
      responses:
        '200': {description: The topics, content: {application/json: {schema: {type: object, required: [topics], properties: {topics: {type: array, items: {$ref: '#/components/schemas/Topic'}}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}]
    post:
      tags: [topics]
      operationId: appendMessages
      summary: Append a message, or many
      description: 'With `application/x-ndjson`, each line is a message. All are appended or none, up to 50,000 messages or 4 MiB. After `topic_full`, try again with a new Idempotency-Key.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/NewMessage'}}}
        x-other-content: {application/x-ndjson: {schema: {type: string, description: One NewMessage on each line}}}
      responses:
        '200': {description: The result, content: {application/json: {schema: {$ref: '#/components/schemas/Appended'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    get:
      tags: [topics]
      operationId: readMessages
      summary: Stream a topic's messages
      description: >-
        A stream that follows also has heartbeats with only a `revision`. A stream that fails ends with a problem document. To continue
        one, ask for the offset after the last message. If retention has deleted requested messages, the answer is 410 `compacted`.
        Offsets jump after a restore, a recovery or a re-creation. One that follows a lost message gets 404 `unknown_revision`, whose
        `revision` is the `from` for the messages since then. A lost `from` gets that error only for the group's `key_retention`.
        Offsets also begin high in a new topic if the group has dropped one. `offset=0` stays valid.
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'Start after this revision. 0 and start mean the oldest stored message. The default is end, or start with follow=false'}
        - {name: offset, in: query, schema: {type: integer, format: int64, minimum: 0}, description: Start at this message instead}
        - {name: follow, in: query, schema: {type: boolean, default: true}, description: 'If false, stop after the existing messages'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1}, description: Stop after this many messages}
      responses:
        '200': {description: One Message on each line, content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}]
    get:
      tags: [topics]
      operationId: listConsumers
      summary: A topic's consumers
      responses:
        '200': {description: The consumers, content: {application/json: {schema: {type: object, required: [consumers], properties: {consumers: {type: array, items: {$ref: '#/components/schemas/Consumer'}}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    get:
      tags: [topics]
      operationId: getConsumer
      summary: A consumer's settings and progress
      responses:
        '200': {$ref: '#/components/responses/ConsumerAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [topics]
      operationId: putConsumer
      summary: Create a consumer, or replace its settings
      description: 'An existing consumer keeps its position; a `from` other than that of its creation or last seek is a conflict. Changes to push consumers also need the role operator, and a new push that names a secret needs an admin of the whole cluster.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/ConsumerSpec'}}}}
      responses:
        '200': {$ref: '#/components/responses/ConsumerAnswer'}
        '201': {$ref: '#/components/responses/ConsumerAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [topics]
      operationId: deleteConsumer
      summary: Delete a consumer
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {description: It is deleted, content: {application/json: {schema: {type: object, required: [status, revision], properties: {status: {type: string}, revision: {type: integer, format: int64}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/receive:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: receiveMessages
      summary: Lease messages to a worker
      description: >-
        Waits until there is a message, for at most `wait` (0s by default, up to 5m). That time doesn't count towards the request's
        timeout. A node that stops answers early. A retry with the same Idempotency-Key returns the same deliveries. With receipts in
        `ack`, it first acknowledges these and doesn't wait. The status 200 then means that all but the `lost` ones took effect. They
        also do if the consumer is paused, its filter is broken or the update window is closed; the answer then has no messages. After
        409 `row_held`, nothing was acknowledged. After the outcome `unknown`, retry with the same key. A 403 to a request with a key
        has that outcome, because an earlier attempt may have had the right. A retry after the consumer's deletion gets the first
        `acknowledged` and `lost`, without messages.
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {content: {application/json: {schema: {type: object, properties: {max: {type: integer, format: int64, minimum: 1, maximum: 1000, description: 1 by default}, wait: {$ref: '#/components/schemas/Duration'}, lease: {$ref: '#/components/schemas/Duration'}, ack: {$ref: '#/components/schemas/Receipts'}}}}}}
      responses:
        '200': {description: 'The messages, if any', content: {application/json: {schema: {type: object, required: [messages, lease], properties: {messages: {type: array, items: {$ref: '#/components/schemas/Message'}}, lease: {$ref: '#/components/schemas/Duration'}, acknowledged: {type: integer, format: int64, description: Only if ack has receipts}, lost: {$ref: '#/components/schemas/Receipts'}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/ack:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: ackMessages
      summary: Acknowledge messages
      description: 'If some receipts are no longer valid, the others still take effect, and 409 `lease_lost` lists the lost ones.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [receipts], properties: {receipts: {$ref: '#/components/schemas/Receipts'}}}}}}
      responses:
        '200': {$ref: '#/components/responses/SettledAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/retry:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: retryMessages
      summary: Give messages back for another attempt
      description: 'If some receipts are no longer valid, the others still take effect, and 409 `lease_lost` lists the lost ones.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [receipts], properties: {receipts: {$ref: '#/components/schemas/Receipts'}, after: {$ref: '#/components/schemas/Duration'}, reason: {type: string}, count: {type: boolean, description: 'True by default. If false, the delivery does not count towards attempts, and reason is not allowed'}}}}}}
      responses:
        '200': {$ref: '#/components/responses/SettledAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/extend:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: extendLeases
      summary: Renew leases
      description: 'If some receipts are no longer valid, the others still take effect, and 409 `lease_lost` lists the lost ones.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [receipts], properties: {receipts: {$ref: '#/components/schemas/Receipts'}, lease: {$ref: '#/components/schemas/Duration'}}}}}}
      responses:
        '200': {$ref: '#/components/responses/SettledAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/pause:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: pauseConsumer
      summary: Stop deliveries
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/ConsumerAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/resume:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: resumeConsumer
      summary: Continue deliveries
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/ConsumerAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/seek:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: seekConsumer
      summary: Move a consumer to another position
      description: >-
        Earlier receipts become invalid. Redriven messages that the topic no longer has become dead again. If they are too many for one
        transaction, the seek is refused until workers have finished them.
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [from], properties: {from: {$ref: '#/components/schemas/TopicPosition'}}}}}}
      responses:
        '200': {$ref: '#/components/responses/ConsumerAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/dead:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    get:
      tags: [topics]
      operationId: listDeadMessages
      summary: A consumer's dead messages
      description: 'The caller must be allowed to read the topic. `dead` has the attempts and the reason, unless the message died before format 7.'
      parameters:
        - {name: offset, in: query, schema: {type: integer, format: int64, minimum: 0}, description: Start at this message}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000}, description: 100 by default}
      responses:
        '200': {description: 'A page; if `more` is true, continue with its last offset plus one', content: {application/json: {schema: {type: object, required: [messages, more, total, revision], properties: {messages: {type: array, items: {$ref: '#/components/schemas/Message'}}, more: {type: boolean}, total: {type: integer, format: int64, description: 'Of all messages that are dead at `revision`'}, revision: {type: integer, format: int64}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/discard:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: discardDeadMessages
      summary: Delete dead messages of a consumer
      description: 'If an offset has no dead message, nothing is deleted, and the answer is `conflict`. Dead letters stay in their topic. This needs format 7, and the right to consume the whole topic.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [offsets], properties: {offsets: {type: array, minItems: 1, maxItems: 1000, items: {type: integer, format: int64, minimum: 0}}}}}}}
      responses:
        '200': {$ref: '#/components/responses/SettledAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/topics/{topic}/consumers/{consumer}/redrive:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/TopicParam'}, {$ref: '#/components/parameters/ConsumerParam'}]
    post:
      tags: [topics]
      operationId: redriveConsumer
      summary: Deliver a consumer's dead letters again
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {content: {application/json: {schema: {type: object, properties: {max: {type: integer, format: int64, minimum: 1}}}}}}
      responses:
        '200': {description: 'The result; repeat the request while `more` is true', content: {application/json: {schema: {type: object, required: [revision, count, more], properties: {revision: {type: integer, format: int64}, count: {type: integer, format: int64}, more: {type: boolean}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/calls:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getCallStatistics
      summary: What each procedure and SQL statement has used, and recent aborts and slow calls
      description: 'The sum over all nodes with a copy. It needs the role reader, writer, operator or admin.'
      responses:
        '200': {description: 'The statistics', content: {application/json: {schema: {$ref: '#/components/schemas/CallStatistics'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [groups]
      operationId: resetCallStatistics
      summary: Count calls from zero
      description: 'It needs the role operator. A node with an `error` may have kept its figures.'
      responses:
        '200': {description: 'The statistics before the reset', content: {application/json: {schema: {$ref: '#/components/schemas/CallStatistics'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/timers:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [timers]
      operationId: getTimers
      summary: The group's schedules, and counts of its delayed calls and expired rows
      responses:
        '200': {$ref: '#/components/responses/TimersAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/timers/pause:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [timers]
      operationId: pauseTimers
      summary: Stop all schedules and delayed calls
      description: 'Rows still expire.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/TimersAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/timers/resume:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [timers]
      operationId: resumeTimers
      summary: Continue schedules and delayed calls
      description: 'A schedule that was paused by its name stays paused. Delayed calls that are overdue run at once, even with `skip_missed`.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {$ref: '#/components/requestBodies/ResumeRequest'}
      responses:
        '200': {$ref: '#/components/responses/TimersAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schedules/{schedule}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/ScheduleParam'}]
    get:
      tags: [timers]
      operationId: getSchedule
      summary: A schedule and its last runs
      responses:
        '200': {$ref: '#/components/responses/ScheduleAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schedules/{schedule}/pause:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/ScheduleParam'}]
    post:
      tags: [timers]
      operationId: pauseSchedule
      summary: Stop a schedule
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/ScheduleAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schedules/{schedule}/resume:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/ScheduleParam'}]
    post:
      tags: [timers]
      operationId: resumeSchedule
      summary: Continue a schedule
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {$ref: '#/components/requestBodies/ResumeRequest'}
      responses:
        '200': {$ref: '#/components/responses/ScheduleAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schedules/{schedule}/run:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/ScheduleParam'}]
    post:
      tags: [timers]
      operationId: runSchedule
      summary: Start an extra run now
      description: 'It needs the role operator and format 7. The answer does not wait for the run. It is `schedule_not_ready` during a pause or another run.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/ScheduleAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/schedules/{schedule}/retry:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/ScheduleParam'}]
    post:
      tags: [timers]
      operationId: retrySchedule
      summary: Give the last run new attempts
      description: 'The answer is `not_failed` unless that run has aborted. With `over`, the failed rows of all runs get the attempts, if they are at most 2,000.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/ScheduleAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/later:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [timers]
      operationId: listDelayedCalls
      summary: Delayed calls in the order of their ids
      parameters:
        - {name: failed, in: query, schema: {type: boolean}, description: 'Only calls that have used up their attempts'}
        - {$ref: '#/components/parameters/AfterParam'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
      responses:
        '200': {description: 'A page; it is the last one if it has no `next`', content: {application/json: {schema: {type: object, required: [calls], properties: {calls: {type: array, items: {$ref: '#/components/schemas/DelayedCall'}}, next: {type: string}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/later/{call}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/CallParam'}]
    get:
      tags: [timers]
      operationId: getDelayedCall
      summary: A delayed call
      parameters:
        - {name: stored, in: query, schema: {type: boolean}, description: 'Include the stored form. That needs an admin and format 9'}
      responses:
        '200': {description: The call, content: {application/json: {schema: {$ref: '#/components/schemas/DelayedCall'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [timers]
      operationId: putDelayedCall
      summary: Restore a delayed call of a fork or a restored group
      description: >-
        It needs an admin and format 9. The call keeps its time, params and sender, and gets all its attempts. It must fit the present schema.
        The answer is `conflict` unless `replaces` is right, `overdue` if the call would be made at once,
        and `forbidden` if the call that it would replace belongs to another caller or has other claims.
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/CallRestoration'}}}}
      responses:
        '200': {$ref: '#/components/responses/CallChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [timers]
      operationId: forgetDelayedCall
      summary: Delete a delayed call
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKeyParam'}
        - {name: if_revision, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'The answer is `conflict` if the call has another `revision`. That needs format 9'}
      responses:
        '200': {$ref: '#/components/responses/CallChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/later/{call}/retry:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/CallParam'}]
    post:
      tags: [timers]
      operationId: retryDelayedCall
      summary: Give a delayed call new attempts, beginning now
      description: 'The answer is `not_failed` unless the call has aborted.'
      parameters: [{$ref: '#/components/parameters/IdempotencyKeyParam'}]
      responses:
        '200': {$ref: '#/components/responses/CallChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/files:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [files]
      operationId: listFiles
      summary: Files in the byte order of their paths
      parameters:
        - {name: prefix, in: query, schema: {type: string}, description: 'Only paths that begin with this text. The caller must be allowed to read all of them'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/AfterParam'}
        - {$ref: '#/components/parameters/WholeListParam'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
      responses:
        '200': {description: 'A page; it is the last one if it has no `next`', content: {application/json: {schema: {$ref: '#/components/schemas/FilePage'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/files/{path}:
    parameters:
      - {$ref: '#/components/parameters/GroupParam'}
      - {name: path, in: path, required: true, schema: {type: string}, description: 'Names with slashes between them, up to 1024 bytes. A slash may be sent as it is or as %2F'}
    put:
      tags: [files]
      operationId: putFile
      summary: Store a file, or continue its upload
      description: |
        The body is the content, up to 4 GiB. `Content-Type` is stored with it, and may be any type
        but `multipart/form-data`. The path shows its old content until the new one is complete. The
        deadline applies to each piece, not to the whole transfer.

        An upload with an `Idempotency-Key` finishes at most once. Any node continues it for an hour
        after its last data, if the request has the same key and a `Content-Range`. Bytes that the
        upload has already are skipped, and a gap is refused with 416. A request that starts at byte
        0 begins the upload again. Other content under a finished key gets 422 `idempotency_key_reused`;
        if it comes in parts, only its size and a given hash are compared.

        Conditions are checked with each piece, and at the end. Unlike in RFC 9110, PUT and DELETE answer
        400 to `If-Modified-Since` and to an invalid `If-Unmodified-Since`, so that a typo can't make a
        change unconditional. Only SHA-256 is checked: a digest header without it is refused, as are
        `Content-MD5` and `Digest`. `Content-Digest` covers one body as it is sent, and a part may have it
        only in its trailer. An upload with the hash of its compressed bytes can't be continued.

        Below `$tasks/`, a path must end with the content's SHA-256 and have no retention, so that a version
        never changes. A program that no version names stays for at least an hour.
      parameters:
        - {name: sha256, in: query, schema: {type: string}, description: 'The SHA-256 of the whole file, in hex. Other content is refused with 422 `checksum_mismatch`'}
        - {name: Repr-Digest, in: header, schema: {type: string}, description: 'The same as `sha256`, in the form `sha-256=:BASE64:` (RFC 9530). It may be in the trailer. For a whole file in a compressed body, it may be the hash of the compressed bytes'}
        - {$ref: '#/components/parameters/UnmodifiedSinceParam'}
        - {name: retain, in: query, schema: {type: string}, description: 'Remove the file after this time, such as 30d. The default is the retention of its folder. A custom role that asks for more gets 403'}
        - {name: Content-Range, in: header, schema: {type: string}, description: '`bytes FIRST-LAST/SIZE`; SIZE may be `*` until the last request. With an empty body, `bytes */*` asks how much has arrived, and `bytes */SIZE` also finishes a complete upload'}
        - {$ref: '#/components/parameters/IdempotencyKeyParam'}
        - {$ref: '#/components/parameters/IfContentParam'}
        - {$ref: '#/components/parameters/IfNoneMatchParam'}
      requestBody: {content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        '200': {$ref: '#/components/responses/StoredFileAnswer'}
        '201': {$ref: '#/components/responses/StoredFileAnswer'}
        '202':
          description: The upload is not finished, and the path is unchanged
          headers: {Range: {description: '`bytes=0-LAST`, if any have arrived', schema: {type: string}}}
          content: {application/json: {schema: {$ref: '#/components/schemas/FileProgress'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    get:
      tags: [files]
      operationId: getFile
      summary: A file's content, or a range of it
      description: >-
        The deadline applies to each piece, not to the whole transfer. A download that fails closes the connection before
        `Content-Length` is reached. Continue it at any node with `Range` and `If-Match`. That may have a weak tag, because
        proxies weaken tags when they compress. `If-Modified-Since` is ignored, because a date misses a change within the second.
      parameters:
        - {$ref: '#/components/parameters/UnmodifiedSinceParam'}
        - {$ref: '#/components/parameters/RangeParam'}
        - {$ref: '#/components/parameters/IfRangeParam'}
        - {$ref: '#/components/parameters/IfContentParam'}
        - {$ref: '#/components/parameters/UnlessContentParam'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
        - {$ref: '#/components/parameters/FileTokenParam'}
      responses:
        '200': {$ref: '#/components/responses/FileContentAnswer'}
        '206': {$ref: '#/components/responses/FileContentAnswer'}
        '304': {description: 'The file has an ETag of `If-None-Match`'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    head:
      tags: [files]
      operationId: statFile
      summary: The headers of a download, without the content
      parameters:
        - {$ref: '#/components/parameters/UnmodifiedSinceParam'}
        - {$ref: '#/components/parameters/RangeParam'}
        - {$ref: '#/components/parameters/IfRangeParam'}
        - {$ref: '#/components/parameters/IfContentParam'}
        - {$ref: '#/components/parameters/UnlessContentParam'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
        - {$ref: '#/components/parameters/FileTokenParam'}
      responses:
        '200': {description: The file exists, headers: {ETag: {$ref: '#/components/headers/FileTagHeader'}}}
        '206': {description: The file has the range, headers: {ETag: {$ref: '#/components/headers/FileTagHeader'}}}
        '304': {description: 'The file has an ETag of `If-None-Match`'}
        default: {description: 'A refusal, without its problem document'}
    delete:
      tags: [files]
      operationId: removeFile
      summary: Remove a file
      parameters:
        - {$ref: '#/components/parameters/UnmodifiedSinceParam'}
        - {$ref: '#/components/parameters/IdempotencyKeyParam'}
        - {$ref: '#/components/parameters/IfContentParam'}
      responses:
        '200': {description: The file is removed, content: {application/json: {schema: {$ref: '#/components/schemas/FileRemoval'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/uploads:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [files]
      operationId: listUploads
      summary: 'The unfinished uploads to paths that the caller may write, by owner and id'
      parameters:
        - {name: prefix, in: query, schema: {type: string}, description: Only paths that begin with this text}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/AfterParam'}
        - {$ref: '#/components/parameters/WholeListParam'}
        - {$ref: '#/components/parameters/ConsistencyParam'}
        - {$ref: '#/components/parameters/MinRevisionParam'}
        - {$ref: '#/components/parameters/MaxLagMsParam'}
      responses:
        '200': {description: 'A page; it is the last one if it has no `next`', content: {application/json: {schema: {$ref: '#/components/schemas/UploadPage'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/uploads/{path}:
    parameters:
      - {$ref: '#/components/parameters/GroupParam'}
      - {name: path, in: path, required: true, schema: {type: string}, description: The path of the file}
    delete:
      tags: [files]
      operationId: cancelUpload
      summary: Delete an unfinished upload; a file at its path stays
      parameters:
        - {name: id, in: query, required: true, schema: {type: string}, description: 'The `Idempotency-Key` of the upload'}
        - {name: owner, in: query, schema: {type: string}, description: 'The caller that began it; by default the caller of this request. Another one needs format 7'}
      responses:
        '200': {description: The upload is gone, content: {application/json: {schema: {$ref: '#/components/schemas/UploadCancellation'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/export:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: exportGroup
      summary: 'Export a recording: a state and the log after it'
      parameters:
        - {name: from, in: query, schema: {type: string, enum: [start, now]}, description: 'The group''s start or its current state; by default the start, if the log still has it'}
        - {name: follow, in: query, schema: {type: string}, description: 'How long to keep recording new entries, such as 30s'}
        - {name: settings, in: query, schema: {type: boolean, default: true}, description: 'Record the group''s settings and labels too'}
      responses:
        '200': {description: For lockstep replay, content: {application/vnd.lockstep.recording: {schema: {type: string, format: binary}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/history:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getHistory
      summary: 'Get recorded status and assignments, for testing policies'
      parameters: [{name: since, in: query, schema: {type: string}, description: 'A time, such as 2026-01-01T10:00:00Z, or an age, such as 1h30m'}]
      responses:
        '200': {description: 'One object per line; the header Lockstep-Missing names nodes that did not answer', content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/restore:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [recovery]
      operationId: restoreGroup
      summary: Create a group from a recording or from another group's history
      description: >-
        With the header Expect: 100-continue, the request is checked before the recording is sent. With `upload` and
        `offset`, the body is a part of at most 4 MiB. The answer 202 asks for the next one within a minute, and an empty part is the last.
        All parts must reach one node. Repeat a part after a retryable problem.
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'A group to fork, instead of a recording in the body'}
        - {name: at, in: query, schema: {type: string}, description: 'The last revision or time to restore; everything by default'}
        - {name: nodes, in: query, schema: {type: string}, description: 'Comma-separated names'}
        - {name: copies, in: query, schema: {type: integer, format: int64, minimum: 1}}
        - {name: by, in: query, schema: {type: string}, description: 'The requester, for the record'}
        - {name: upload, in: query, schema: {type: string}, description: 'A random id that the parts of a recording share'}
        - {name: offset, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Where this part begins'}
        - {name: keep_sequences, in: query, schema: {type: boolean}, description: 'Don''t let the sequences of an earlier state jump by a million'}
        - {name: overrule_policy, in: query, schema: {type: boolean}, description: 'Let the data reach nodes that the policy for copy excludes, for the new group or its original. The audit log records it'}
        - {name: settings, in: query, schema: {type: boolean}, description: 'The group gets the recorded settings and labels by default. With true, a recording that lacks them is refused; false gives it the defaults'}
        - {name: history, in: query, schema: {type: boolean}, description: 'Whether the group keeps the past, in which its readers see deleted rows. A fork needs this parameter; a recording keeps its past by default'}
        - {name: cluster, in: query, schema: {type: boolean}, description: 'The group is part of the restore that /v1/cluster/restore has begun'}
      requestBody: {content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        '201': {$ref: '#/components/responses/RestoredAnswer'}
        '202': {description: The node has taken the part}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/restore/no-history:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [recovery]
      operationId: restoreGroupWithoutHistory
      summary: Create a group with one state of a recording or another group, and nothing of its past
      description: >-
        Like restoreGroup, but it leaves out earlier revisions, the change feed, ids and outcomes, messages, drops, failed calls, removed
        files and uploads, and gives up a schema change in progress. Files, consumers, delayed calls and unfinished runs stay.
      parameters:
        - {name: from, in: query, schema: {type: string}, description: 'A group to fork, instead of a recording in the body'}
        - {name: at, in: query, schema: {type: string}, description: 'The last revision or time to restore; everything by default'}
        - {name: nodes, in: query, schema: {type: string}, description: 'Comma-separated names'}
        - {name: copies, in: query, schema: {type: integer, format: int64, minimum: 1}}
        - {name: by, in: query, schema: {type: string}, description: 'The requester, for the record'}
        - {name: upload, in: query, schema: {type: string}, description: 'A random id that the parts of a recording share'}
        - {name: offset, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Where this part begins'}
        - {name: keep_sequences, in: query, schema: {type: boolean}, description: 'Don''t let the sequences of an earlier state jump by a million'}
        - {name: overrule_policy, in: query, schema: {type: boolean}, description: 'Let the data reach nodes that the policy for copy excludes, for the new group or its original. The audit log records it'}
        - {name: settings, in: query, schema: {type: boolean}, description: 'The group gets the recorded settings and labels by default. With true, a recording that lacks them is refused; false gives it the defaults'}
      requestBody: {content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        '201': {$ref: '#/components/responses/RestoredAnswer'}
        '202': {description: The node has taken the part}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/past:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [recovery]
      operationId: getPast
      summary: Measure how much of the past a group has, and so its forks and backups
      responses:
        '200': {description: The measures, content: {application/json: {schema: {$ref: '#/components/schemas/History'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/settings:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getSettings
      summary: 'Get all settings, including defaults'
      responses:
        '200': {$ref: '#/components/responses/SettingsAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [groups]
      operationId: putSettings
      summary: Change the given settings; null resets one to its default
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: true}}}}
      responses:
        '200': {$ref: '#/components/responses/SettingsAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/labels:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    put:
      tags: [groups]
      operationId: changeGroupLabels
      summary: Set the given labels; null removes one. It needs an admin of the cluster
      parameters: [{$ref: '#/components/parameters/DryRunParam'}, {$ref: '#/components/parameters/LiftsParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [labels], properties: {labels: {type: object, additionalProperties: true}}}}}}
      responses:
        '200':
          description: All labels after the change
          content:
            application/json:
              schema:
                type: object
                required: [group, labels, changed, dry_run]
                properties:
                  group: {type: string}
                  labels: {type: object, additionalProperties: {type: string}}
                  changed: {type: boolean}
                  dry_run: {type: boolean}
                  lifts: {type: array, items: {type: string}, description: The requires that end}
                  misplaced: {type: array, items: {type: string}, description: The copies that the new labels forbid}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/primary:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [groups]
      operationId: handOver
      summary: 'Hand over to another primary; requests wait meanwhile, and none is lost'
      description: From format 10 on, this also pins the primary. If the primary has moved but the pin fails, the code is `outcome_unknown`, and a repetition pins it.
      requestBody: {$ref: '#/components/requestBodies/NodeNameRequest'}
      responses:
        '200': {description: The check passed, content: {application/json: {schema: {$ref: '#/components/schemas/Handover'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [groups]
      operationId: releasePrimary
      summary: End the pin of a handover, so that spreading may move the primary
      responses:
        '200': {description: The primary is not pinned, content: {application/json: {schema: {$ref: '#/components/schemas/GroupStatus'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/partitions:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: listPartitions
      summary: A group's copies
      responses:
        '200':
          description: One per node
          content:
            application/json:
              schema: {type: object, required: [partitions], properties: {partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [groups]
      operationId: addPartition
      summary: Add a copy on a node
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/PartitionSpec'}}}}
      responses:
        '200': {$ref: '#/components/responses/PartitionAnswer'}
        '201': {$ref: '#/components/responses/PartitionAnswer'}
        '202': {$ref: '#/components/responses/PartitionAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/partitions/{node}:
    parameters: [{$ref: '#/components/parameters/GroupParam'}, {$ref: '#/components/parameters/NodeParam'}]
    get:
      tags: [groups]
      operationId: getPartition
      summary: One copy
      responses:
        '200': {$ref: '#/components/responses/PartitionAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    patch:
      tags: [groups]
      operationId: changePartition
      summary: Give a copy a vote, or make it a standby
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/PartitionChange'}}}}
      responses:
        '200': {$ref: '#/components/responses/PartitionAnswer'}
        '202': {$ref: '#/components/responses/PartitionAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [groups]
      operationId: removePartition
      summary: Remove and wipe a copy
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      responses:
        '200': {$ref: '#/components/responses/RemovalAnswer'}
        '202': {$ref: '#/components/responses/RemovalAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/trust:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [recovery]
      operationId: trustCopy
      summary: Declare one copy correct if the copies differ and no majority agrees
      requestBody: {$ref: '#/components/requestBodies/NodeNameRequest'}
      responses:
        '200': {$ref: '#/components/responses/GroupAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/skip:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    post:
      tags: [recovery]
      operationId: skipTransaction
      summary: Skip the transaction that the copies are stuck at
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [revision, reason], properties: {revision: {type: integer, format: int64}, reason: {type: string, description: Kept with the transaction's outcome}}}
      responses:
        '200': {$ref: '#/components/responses/GroupAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/repair:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [recovery]
      operationId: listMissingParts
      summary: The parts of committed transactions across groups that a recovery has lost
      responses:
        '200':
          description: Oldest first
          content:
            application/json:
              schema:
                type: object
                required: [missing]
                properties:
                  more: {type: integer, format: int64, description: How many are not listed}
                  searching: {type: boolean, description: "Some groups have not answered yet, take no writes, or wait for a held transaction"}
                  missing:
                    type: array
                    items:
                      type: object
                      required: [revision, id, coordinator, since, documents]
                      properties:
                        revision: {type: integer, format: int64, description: Of the lost prepare}
                        id: {type: string}
                        caller: {type: string}
                        coordinator: {type: string}
                        since: {type: string, format: date-time}
                        documents: {type: array, items: {}, description: The group's parts as ordinary transactions}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [recovery]
      operationId: repairPart
      summary: Apply or discard a missing part, at most once
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [revision]
              properties:
                revision: {type: integer, format: int64}
                discard: {type: boolean}
                again: {type: boolean, description: 'Apply the part even if the group has executed another one with its id. Otherwise the group compares with the others, and may answer `in_doubt`.'}
      responses:
        '200':
          description: The part is no longer missing
          content:
            application/json:
              schema:
                type: object
                required: [id, status, revision]
                properties:
                  id: {type: string}
                  status: {type: string, enum: [applied, discarded]}
                  revision: {type: integer, format: int64}
                  results: {type: array, items: {}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/recover:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [recovery]
      operationId: planRecovery
      summary: Plan the recovery of a group without a majority; changes nothing
      responses:
        '200': {description: The plan, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryPlan'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [recovery]
      operationId: recoverGroup
      summary: Execute a recovery plan
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryOrder'}}}}
      responses:
        '200': {description: The group accepts updates, content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryResult'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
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
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/nodes/{node}:
    parameters: [{$ref: '#/components/parameters/NodeParam'}]
    get:
      tags: [nodes]
      operationId: getNode
      summary: One node
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    patch:
      tags: [nodes]
      operationId: changeNode
      summary: Change a node's labels or the group that it is reserved for
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/NodeChange'}}}}
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [nodes]
      operationId: removeNode
      summary: Remove a node permanently
      description: Its copies of groups that heal first move to other nodes, if any fit. That takes as long as copying them.
      parameters:
        - {$ref: '#/components/parameters/WaitParam'}
        - {name: force, in: query, schema: {type: boolean}, description: 'Move no copies, and remove it even if it is running, as long as no group loses its majority or its last copy'}
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        '202': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/nodes/{node}/drain:
    parameters: [{$ref: '#/components/parameters/NodeParam'}]
    post:
      tags: [nodes]
      operationId: drainNode
      summary: Take a node out of service
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      requestBody:
        content: {application/json: {schema: {type: object, properties: {partitions: {type: boolean, description: Also move its copies to other nodes}}}}}
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        '202': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/nodes/{node}/undrain:
    parameters: [{$ref: '#/components/parameters/NodeParam'}]
    post:
      tags: [nodes]
      operationId: undrainNode
      summary: Return a node to service
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        '202': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/nodes/{node}/replace:
    parameters: [{$ref: '#/components/parameters/NodeParam'}]
    post:
      tags: [nodes]
      operationId: replaceNode
      summary: 'Move all copies to another node, then remove this one'
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [with], properties: {with: {type: string}}}}}}
      responses:
        '200': {$ref: '#/components/responses/NodeAnswer'}
        '202': {$ref: '#/components/responses/NodeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/sites:
    get:
      tags: [sites]
      operationId: getSites
      summary: The sites, and how far the standby is behind
      description: 'The view of the responding node. It needs no majority.'
      responses:
        '200': {$ref: '#/components/responses/SitesAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/sites/{site}/standby:
    parameters: [{$ref: '#/components/parameters/SiteParam'}]
    put:
      tags: [sites]
      operationId: setStandby
      summary: Keep copies without a vote of everything in a site
      description: 'Every node must name one of two sites with its label `site`, and must answer. The request waits until the standby has caught up. After `outcome_unknown` the change continues: repeat the request to wait for it.'
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      responses:
        '200': {$ref: '#/components/responses/SitesAnswer'}
        '202': {$ref: '#/components/responses/SitesAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [sites]
      operationId: endStandby
      summary: Stop treating a site as the standby; its copies stay
      responses:
        '200': {$ref: '#/components/responses/SitesAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/sites/{site}/switch:
    parameters: [{$ref: '#/components/parameters/SiteParam'}]
    post:
      tags: [sites]
      operationId: switchSite
      summary: Make the standby the active site, and lose nothing
      description: 'Both sites must run. The old site becomes the standby. If the site is active already, the request only waits until nothing is pending.'
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      responses:
        '200': {$ref: '#/components/responses/SitesAnswer'}
        '202': {$ref: '#/components/responses/SitesAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/sites/{site}/failover:
    parameters: [{$ref: '#/components/parameters/SiteParam'}]
    get:
      tags: [sites]
      operationId: planFailover
      summary: Plan the failover to a site; changes nothing
      description: 'Ask a node of that site. It refuses with `quorum_present` while a node of the other site answers, and with `node_unavailable` unless most nodes of its own site do.'
      responses:
        '200': {description: The plan, content: {application/json: {schema: {$ref: '#/components/schemas/FailoverPlan'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [sites]
      operationId: failOver
      summary: Execute a failover plan
      description: 'What only the other site has is lost. After `outcome_unknown` the failover continues: repeat the request to wait for it.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/FailoverOrder'}}}}
      responses:
        '200': {$ref: '#/components/responses/SitesAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/sites/{site}/override:
    parameters: [{$ref: '#/components/parameters/SiteParam'}]
    post:
      tags: [sites]
      operationId: overrideFence
      summary: Let a site serve that has started while the other one is down
      description: 'Ask a node of that site. If the other site has taken over meanwhile, both take writes, and those of this site are set aside when the two meet.'
      responses:
        '200': {description: The nodes that got the order, content: {application/json: {schema: {$ref: '#/components/schemas/Overridden'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tokens:
    get:
      tags: [nodes]
      operationId: listTokens
      summary: 'List the join tokens, without their secrets'
      responses:
        '200': {$ref: '#/components/responses/TokensAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [nodes]
      operationId: requireToken
      summary: Set whether nodes need a join token
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [required], properties: {required: {type: boolean}}}}}}
      responses:
        '200': {$ref: '#/components/responses/TokensAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [nodes]
      operationId: createToken
      summary: Make one
      requestBody: {content: {application/json: {schema: {type: object, properties: {ttl: {type: string, description: 'How long the token is valid, such as 24h; unlimited by default'}}}}}}
      responses:
        '201': {description: 'The token, which is shown only once', content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tokens/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    delete:
      tags: [nodes]
      operationId: deleteToken
      summary: Revoke a join token; nodes that used it stay
      responses:
        '200': {description: Deleted, content: {application/json: {schema: {type: object, required: [id, status], properties: {id: {type: string}, status: {type: string}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/format:
    get:
      tags: [nodes]
      operationId: getFormat
      summary: The format that the cluster writes
      responses:
        '200': {$ref: '#/components/responses/FormatAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [nodes]
      operationId: putFormat
      summary: Raise the format after an upgrade; this is irreversible
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [version], properties: {version: {type: integer, format: int64, minimum: 1}}}}}}
      responses:
        '200': {$ref: '#/components/responses/FormatAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/auth:
    get:
      tags: [access]
      operationId: getAuthentication
      summary: Show the authentication mode and the caller
      responses:
        '200': {$ref: '#/components/responses/AuthenticationAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [access]
      operationId: putAuthentication
      summary: Turn authentication on or off
      description: Turning it on requires an admin token in the request.
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [enabled], properties: {enabled: {type: boolean}}}}}}
      responses:
        '200': {$ref: '#/components/responses/AuthenticationAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/auth/session:
    post:
      tags: [access]
      operationId: createSession
      summary: Issue a short-lived token, such as for a browser
      description: >-
        The session token is used as a bearer token. It never has more rights than the caller, ends with the caller's token, and
        can't issue sessions. The request is safe to repeat. It needs a caller, even while authentication is off.
        The node signs it with a key that it keeps only in memory. The catalog has the public key, so only a node's first
        session of a day writes anything.
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/SessionSpec'}}}}
      responses:
        '200': {description: The session, content: {application/json: {schema: {$ref: '#/components/schemas/Session'}}}}
        '400': {$ref: '#/components/responses/ProblemAnswer'}
        '401': {$ref: '#/components/responses/ProblemAnswer'}
        '403': {$ref: '#/components/responses/ProblemAnswer'}
        '409': {$ref: '#/components/responses/ProblemAnswer'}
        '503': {$ref: '#/components/responses/ProblemAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/revocations:
    post:
      tags: [access]
      operationId: revokeCertificates
      summary: Give a list of revoked certificates to all nodes
      description: >-
        Each node adds the list to those that it has, and closes the connections that use one of its certificates.
        A node that doesn't confirm it gets it from the others when it returns. The request is safe to repeat.
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/RevocationList'}}}}
      responses:
        '200': {description: Which nodes have the list, content: {application/json: {schema: {$ref: '#/components/schemas/Revocation'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/auth/tokens:
    get:
      tags: [access]
      operationId: listCallers
      summary: The tokens of callers, without their secrets
      responses:
        '200':
          description: All tokens
          content:
            application/json:
              schema: {type: object, required: [enabled, tokens], properties: {enabled: {type: boolean}, tokens: {type: array, items: {$ref: '#/components/schemas/Caller'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [access]
      operationId: createCaller
      summary: 'Create a token, or register a certificate name'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/CallerSpec'}}}}
      responses:
        '201': {description: 'The token, which is shown only once', content: {application/json: {schema: {$ref: '#/components/schemas/NewCaller'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/auth/tokens/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: 'A caller, for all its tokens, or the id of one token'}]
    put:
      tags: [access]
      operationId: limitCaller
      summary: Change a caller's per-node limits
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/CallerLimits'}}}}
      responses:
        '200': {$ref: '#/components/responses/AccessChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [access]
      operationId: revokeCaller
      summary: Revoke tokens; their transactions no longer commit
      responses:
        '200': {$ref: '#/components/responses/AccessChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/rights:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [access]
      operationId: getRights
      summary: What a caller or a role may do
      description: It needs an admin of the whole cluster, and either `caller` or `role`.
      parameters:
        - {name: caller, in: query, description: 'The id of a token, or a name for all its tokens that have not expired', schema: {type: string}}
        - {name: role, in: query, description: ROLE or ROLE@GROUP, schema: {type: string}}
      responses:
        '200': {description: Its rights, content: {application/json: {schema: {$ref: '#/components/schemas/CallerRights'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/roles:
    get:
      tags: [access]
      operationId: listRoles
      summary: List built-in and user-defined roles
      description: 'It needs the role admin or config-reader, for the whole cluster.'
      responses:
        '200':
          description: Names of built-in roles and documents of user-defined ones
          content:
            application/json:
              schema:
                type: object
                required: [builtin, roles]
                properties:
                  builtin: {type: array, items: {type: string}}
                  roles: {type: array, items: {$ref: '#/components/schemas/Role'}}
                  pending: {type: array, items: {type: string}, description: 'The groups that may still enforce earlier rights'}
                  broken: {type: object, additionalProperties: {type: array, items: {type: string}}, description: 'By role, the groups in which rules of it permit nothing'}
                  troubles: {type: array, items: {$ref: '#/components/schemas/Trouble'}, description: Why those roles are broken and what to do}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/roles/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      tags: [access]
      operationId: getRole
      summary: A role, as JSON or YAML
      description: 'It needs the role admin or config-reader, for the whole cluster.'
      responses:
        '200':
          description: 'The document, in a form that PUT accepts'
          headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Role'}}}
          x-other-content: {application/yaml: {schema: {$ref: '#/components/schemas/Role'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [access]
      operationId: putRole
      summary: Store a role, or only check it
      parameters:
        - {$ref: '#/components/parameters/DryRunParam'}
        - {name: rebind, in: query, description: Let the role cover what has taken the name of something renamed., schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/IfMatchParam'}
        - {$ref: '#/components/parameters/IfNoneMatchParam'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Role'}}}
        x-other-content: {application/yaml: {schema: {$ref: '#/components/schemas/Role'}}}
      responses:
        '200': {$ref: '#/components/responses/RoleResultAnswer'}
        '201': {$ref: '#/components/responses/RoleResultAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [access]
      operationId: deleteRole
      summary: Delete a role
      parameters: [{$ref: '#/components/parameters/IfMatchParam'}]
      responses:
        '200': {$ref: '#/components/responses/AccessChangeAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/audit:
    get:
      tags: [access]
      operationId: getAudit
      summary: Show the audit log
      parameters: [{name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 10000}}]
      responses:
        '200':
          description: 'One document, or one line per action'
          content:
            application/json: {schema: {type: object, required: [actions], properties: {actions: {type: array, items: {$ref: '#/components/schemas/Action'}}, truncated: {type: array, items: {type: string}, description: 'Contains `actions` if older ones were omitted; otherwise absent'}}}}
          x-other-content: {application/x-ndjson: {schema: {type: string, description: One Action on each line}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/salvage:
    get:
      tags: [groups]
      operationId: listSetAside
      summary: The data that nodes have set aside after a failover, a recovery or a divergence
      responses:
        '200': {description: By group, content: {application/json: {schema: {$ref: '#/components/schemas/SetAsideList'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/salvage/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: 'A group, which the cluster may no longer have'}]
    get:
      tags: [groups]
      operationId: listLostTransactions
      summary: The transactions that only the most advanced set-aside copy has
      parameters:
        - {name: id, in: query, schema: {type: string}, description: 'Needed if the group has set-aside data with several ids'}
        - {name: failover, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'Chooses the data by its failover instead'}
        - {name: after, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'The `next` of the previous page'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000}}
      responses:
        '200': {description: A page, content: {application/json: {schema: {$ref: '#/components/schemas/Salvage'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [groups]
      operationId: forkSetAside
      summary: Open the most advanced set-aside copy as a paused fork
      description: 'The fork continues after `outcome_unknown`. Repeat the request to wait for it.'
      parameters:
        - {name: as, in: query, required: true, schema: {type: string}, description: 'The new group'}
        - {name: overrule_policy, in: query, schema: {type: boolean}, description: 'Let the data reach nodes that the policy for copy excludes, for the new group or its original. The audit log records it'}
        - {name: by, in: query, schema: {type: string}, description: 'Who asks, for the record'}
        - {name: id, in: query, schema: {type: string}, description: 'Needed if the group has set-aside data with several ids'}
        - {name: failover, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'Chooses the data by its failover instead'}
        - {name: after, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'The `next` of the previous page'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000}}
      responses:
        '200': {description: The fork exists, content: {application/json: {schema: {$ref: '#/components/schemas/Salvage'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [groups]
      operationId: discardSetAside
      summary: Delete the set-aside data of a group on all nodes that answer
      parameters:
        - {name: id, in: query, schema: {type: string}, description: 'Needed if the group has set-aside data with several ids'}
        - {name: failover, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'Chooses the data by its failover instead'}
        - {name: through, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Delete nothing if a copy has a later revision'}
      responses:
        '200': {description: What was deleted, content: {application/json: {schema: {$ref: '#/components/schemas/SetAsideList'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/backups:
    get:
      tags: [groups]
      operationId: listBackups
      summary: The backups that nodes keep, in folders and buckets
      parameters: [{name: group, in: query, schema: {type: string}, description: 'Only this group, which may have been deleted'}]
      responses:
        '200': {description: The newest first, content: {application/json: {schema: {$ref: '#/components/schemas/BackupList'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/backups/{backup}/verify:
    parameters: [{name: backup, in: path, required: true, schema: {type: string}}]
    post:
      tags: [groups]
      operationId: verifyBackup
      summary: Read a backup on a node and verify every checksum
      description: 'Returns 422 if the backup is damaged, or is encrypted and no node has its key. `lockstep backup verify` also replays it, on any machine.'
      responses:
        '200': {description: The backup is intact, content: {application/json: {schema: {$ref: '#/components/schemas/BackupCheck'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/backup:
    get:
      tags: [recovery]
      operationId: getFullBackup
      summary: The progress of a fresh full backup
      parameters: [{name: since, in: query, schema: {type: string, format: date-time}, description: 'Required; from the answer to the order'}]
      responses:
        '200': {description: Its progress, content: {application/json: {schema: {$ref: '#/components/schemas/FullBackup'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [recovery]
      operationId: orderFullBackup
      summary: Make the nodes save all groups anew
      description: It needs a node with backup.cluster, and does not wait.
      parameters: [{name: since, in: query, schema: {type: string, format: date-time}, description: 'Full backups from this time on are fresh enough; by default, and at the latest, now'}]
      responses:
        '200': {description: Its progress, content: {application/json: {schema: {$ref: '#/components/schemas/FullBackup'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/backup/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: 'A group, which may have been deleted'}]
    delete:
      tags: [recovery]
      operationId: purgeBackup
      summary: Remove a group's past from the backups
      description: |
        A group that exists keeps a fresh full backup. Deleted groups with that name leave entirely. It needs format 10.
        After outcome_unknown the purge goes on: repeat the request to wait for its end.
      parameters: [{name: drops, in: query, schema: {type: string, enum: [allow, refuse]}, description: 'Without allow, it fails with drops_data'}]
      responses:
        '200': {description: What was purged, content: {application/json: {schema: {$ref: '#/components/schemas/BackupPurge'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/logs:
    get:
      tags: [recovery]
      operationId: getLogEnds
      summary: How far the logs of the catalog and all groups reach, for `lockstep cluster backup`
      responses:
        '200': {description: The catalog comes first, content: {application/json: {schema: {$ref: '#/components/schemas/LogEnds'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/logs/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: 'A group, or system for the catalog'}]
    get:
      tags: [recovery]
      operationId: readLog
      summary: Export a range of a log, or the present state
      description: Returns 410 if the log no longer has the range.
      parameters:
        - {name: shard, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Required; from /v1/cluster/logs'}
        - {name: after, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'The index before the first entry'}
        - {name: to, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'The last index; without it, the answer has the state'}
      responses:
        '200': {description: A recording, content: {application/vnd.lockstep.recording: {schema: {type: string, format: binary}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/restore:
    get:
      tags: [recovery]
      operationId: getClusterRestore
      summary: Whether the cluster is being restored from a backup, or is paused after that
      responses:
        '200': {description: The restore, content: {application/json: {schema: {$ref: '#/components/schemas/ClusterRestore'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [recovery]
      operationId: continueClusterRestore
      summary: Take a step of `lockstep cluster restore`
      description: The first step needs a cluster without groups. Each step can be repeated.
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/RestoreStep'}}}}
      responses:
        '200': {description: The restore after the step, content: {application/json: {schema: {$ref: '#/components/schemas/ClusterRestore'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/cluster/resume:
    post:
      tags: [recovery]
      operationId: resumeCluster
      summary: Let a restored cluster run its tasks, push, timers, mirrors and backups
      description: The original cluster must be gone.
      responses:
        '200': {description: The cluster is not paused, content: {application/json: {schema: {$ref: '#/components/schemas/ClusterRestore'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks:
    get:
      tags: [tasks]
      operationId: listTasks
      summary: The tasks of a group, or of all that the caller may see
      parameters: [{$ref: '#/components/parameters/OfGroupParam'}]
      responses:
        '200':
          description: By group and name
          content:
            application/json:
              schema: {type: object, required: [tasks], properties: {tasks: {type: array, items: {$ref: '#/components/schemas/Task'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}:
    parameters: [{$ref: '#/components/parameters/TaskParam'}]
    get:
      tags: [tasks]
      operationId: getTask
      summary: Show a task and its current and past holders
      parameters:
        - {$ref: '#/components/parameters/OfGroupParam'}
        - {name: after_epoch, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Wait for an assignment with a later epoch, or until the deadline. An epoch that the group has not reached waits for the next assignment'}
      responses:
        '200': {$ref: '#/components/responses/TaskAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [tasks]
      operationId: putTask
      summary: Define a task
      description: >-
        A definition with a `program` begins a rollout, in which holders keep their epochs. Repeating it changes nothing,
        unless that version has failed: then it is tried again. The current version's definition stops a rollout.
        The audit log has each rollout's beginning and end.
      parameters: [{$ref: '#/components/parameters/IfMatchParam'}, {$ref: '#/components/parameters/IfNoneMatchParam'}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/TaskDefinition'}}}
        x-other-content: {application/yaml: {schema: {$ref: '#/components/schemas/TaskDefinition'}}}
      responses:
        '200': {$ref: '#/components/responses/TaskAnswer'}
        '201': {$ref: '#/components/responses/TaskAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [tasks]
      operationId: deleteTask
      summary: Delete a task
      parameters: [{$ref: '#/components/parameters/IfMatchParam'}]
      responses:
        '200': {description: Deleted, content: {application/json: {schema: {type: object, required: [task, deleted], properties: {task: {type: string}, deleted: {type: boolean}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}/release:
    parameters: [{$ref: '#/components/parameters/TaskParam'}, {$ref: '#/components/parameters/OfGroupParam'}]
    post:
      tags: [tasks]
      operationId: releaseTask
      summary: Release a task
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [epoch], properties: {epoch: {type: integer, format: int64, minimum: 1, description: The epoch under which the task is held}}}}}}
      responses:
        '200': {$ref: '#/components/responses/TaskAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}/logs:
    parameters: [{$ref: '#/components/parameters/TaskParam'}, {$ref: '#/components/parameters/OfGroupParam'}]
    get:
      tags: [tasks]
      operationId: getTaskLogs
      summary: Show the latest output of a task's command
      responses:
        '200': {description: The output on the holder, content: {application/json: {schema: {$ref: '#/components/schemas/TaskLogs'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}/verify:
    parameters: [{$ref: '#/components/parameters/TaskParam'}, {$ref: '#/components/parameters/OfGroupParam'}]
    post:
      tags: [tasks]
      operationId: verifyMirror
      summary: Compare all rows of a mirror with its group
      description: 'It goes on after `outcome_unknown`. Repeat the request to wait for it.'
      responses:
        '200': {description: The result, content: {application/json: {schema: {$ref: '#/components/schemas/MirrorReport'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}/health:
    parameters: [{$ref: '#/components/parameters/TaskParam'}]
    get:
      tags: [tasks]
      operationId: getTaskHealth
      security: []
      summary: Check whether the task's command is running and healthy on this node
      description: |
        For health checks of proxies. It needs no token, responds immediately from local state, and is
        never forwarded. An unknown task gets the same 503 as one that runs on another node.
      responses:
        '200': {$ref: '#/components/responses/StateAnswer'}
        '503': {$ref: '#/components/responses/NotServingAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    options: {tags: [tasks], operationId: checkTaskHealth, security: [], summary: The same for proxies that check with OPTIONS, responses: {'200': {$ref: '#/components/responses/StateAnswer'}, '503': {$ref: '#/components/responses/NotServingAnswer'}, default: {$ref: '#/components/responses/ProblemAnswer'}}}
  /v1/tasks/{task}/versions:
    parameters: [{$ref: '#/components/parameters/TaskParam'}, {$ref: '#/components/parameters/OfGroupParam'}]
    get:
      tags: [tasks]
      operationId: listTaskVersions
      summary: List the stored versions of a deployed task
      description: With `group`, the task need not be defined. A `PUT` of a version's definition starts it.
      responses:
        '200': {description: 'The versions, last deployed first', content: {application/json: {schema: {$ref: '#/components/schemas/TaskVersions'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/tasks/{task}/run:
    parameters: [{$ref: '#/components/parameters/TaskParam'}, {$ref: '#/components/parameters/OfGroupParam'}]
    post:
      tags: [tasks]
      operationId: runTask
      summary: Run verify or backup now
      parameters: [{$ref: '#/components/parameters/WaitParam'}]
      responses:
        '200': {description: It has ended, content: {application/json: {schema: {$ref: '#/components/schemas/TaskRun'}}}}
        '202': {description: It is running, content: {application/json: {schema: {$ref: '#/components/schemas/TaskRun'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/policies:
    get:
      tags: [policies]
      operationId: listPolicies
      summary: List all policies in order of precedence
      responses:
        '200':
          description: The documents with their status
          content:
            application/json:
              schema: {type: object, required: [policies], properties: {policies: {type: array, items: {$ref: '#/components/schemas/Policy'}}, stale: {type: boolean}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/policies/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      tags: [policies]
      operationId: getPolicy
      summary: A policy, as JSON or YAML
      responses:
        '200':
          description: 'The document, in a form that PUT accepts'
          headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Policy'}}}
          x-other-content: {application/yaml: {schema: {$ref: '#/components/schemas/Policy'}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    put:
      tags: [policies]
      operationId: putPolicy
      summary: Store a policy, or only check it
      parameters: [{$ref: '#/components/parameters/LiftsParam'}, {$ref: '#/components/parameters/DryRunParam'}, {$ref: '#/components/parameters/IfMatchParam'}, {$ref: '#/components/parameters/IfNoneMatchParam'}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Policy'}}}
        x-other-content: {application/yaml: {schema: {$ref: '#/components/schemas/Policy'}}}
      responses:
        '200': {$ref: '#/components/responses/PolicyResultAnswer'}
        '201': {$ref: '#/components/responses/PolicyResultAnswer'}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    delete:
      tags: [policies]
      operationId: deletePolicy
      summary: Delete a policy
      parameters: [{$ref: '#/components/parameters/LiftsParam'}, {$ref: '#/components/parameters/IfMatchParam'}]
      responses:
        '200': {description: Deleted, content: {application/json: {schema: {type: object, required: [policy, deleted], properties: {policy: {type: string}, deleted: {type: boolean}}}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/placements/explain:
    post:
      tags: [policies]
      operationId: explainPlacement
      summary: Explain which node would hold a task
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
                nodes: {type: object, description: 'Hypothetical status fields, by node', additionalProperties: {type: object, additionalProperties: true}}
                policy: {$ref: '#/components/schemas/Policy'}
      responses:
        '200': {description: Each candidate and the choice, content: {application/json: {schema: {$ref: '#/components/schemas/Explanation'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/moves:
    get:
      tags: [policies]
      operationId: listMoves
      summary: The copies that move to other nodes or wait to, and the latest moves
      responses:
        '200': {description: Those of the groups that the caller may see, content: {application/json: {schema: {$ref: '#/components/schemas/Moves'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/groups/{group}/erasure:
    parameters: [{$ref: '#/components/parameters/GroupParam'}]
    get:
      tags: [groups]
      operationId: getErasure
      summary: How far an erasure is, and what may still have its data
      description: It asks all nodes. It needs an operator of the group, and format 9.
      parameters:
        - {name: revision, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'Describe the first erasure that covers this revision, instead of the latest one'}
      responses:
        '200': {description: The erasure, content: {application/json: {schema: {$ref: '#/components/schemas/Erasure'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
    post:
      tags: [groups]
      operationId: erase
      summary: Begin to remove what the group has deleted so far from the disks of all nodes
      description: Repeating it begins another erasure, and delays no earlier one. From format 10 on, the group may be a deleted one.
      responses:
        '200': {description: The new erasure, content: {application/json: {schema: {$ref: '#/components/schemas/Erasure'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/moves/explain:
    post:
      tags: [policies]
      operationId: explainMoves
      summary: The moves that another setting or policy would cause
      description: Only an operator of the whole cluster may give a policy.
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/MovesQuestion'}}}}
      responses:
        '200': {description: Nothing is changed, content: {application/json: {schema: {$ref: '#/components/schemas/Moves'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
  /v1/moves/pause:
    put:
      tags: [policies]
      operationId: pauseMoves
      summary: Pause or resume the automatic moves of all groups
      description: Moves that have begun finish.
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [paused], properties: {paused: {type: boolean}}}}}}
      responses:
        '200': {description: The moves afterwards, content: {application/json: {schema: {$ref: '#/components/schemas/Moves'}}}}
        default: {$ref: '#/components/responses/ProblemAnswer'}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: 'A token from `lockstep token create`, a session token, or the token of a task'}
  parameters:
    GroupParam: {name: group, in: path, required: true, schema: {type: string}}
    TopicParam: {name: topic, in: path, required: true, schema: {type: string}}
    ConsumerParam: {name: consumer, in: path, required: true, schema: {type: string}}
    ScheduleParam: {name: schedule, in: path, required: true, schema: {type: string}}
    CallParam: {name: call, in: path, required: true, schema: {type: string}, description: 'The id of a delayed call, percent-encoded: a slash is %2F'}
    IdempotencyKeyParam: {name: Idempotency-Key, in: header, schema: {type: string}, description: 'A retry with the same key is executed only once'}
    TypedExpressionsParam: {name: Prefer, in: header, schema: {type: string}, description: 'Only a group with an older language needs this. With `expressions=typed`, bools, durations and json keep their types in the expressions and unions of SQL results there too. Send it with every request of a transaction function, or with none'}
    NodeParam: {name: node, in: path, required: true, schema: {type: string}}
    SiteParam: {name: site, in: path, required: true, schema: {type: string}, description: 'A value of the node label `site`'}
    TaskParam: {name: task, in: path, required: true, schema: {type: string}}
    OfGroupParam: {name: group, in: query, schema: {type: string}, description: 'Needed for tasks that every group has: primary, verify, backup'}
    WaitParam: {name: wait, in: query, schema: {type: boolean, default: true}, description: 'If false, respond immediately with 202 and a Location to poll'}
    TryParam: {name: dry_run, in: query, schema: {type: boolean}, description: 'Write nothing, and answer as `/v1/groups/{group}/dry-run` does. **A node of the first release ignores this parameter and commits.** If you may reach one, post to that path, which older nodes refuse. Generated clients use it too, because it has the type of the answer.'}
    TraceParam: {name: trace, in: query, schema: {type: boolean}, description: 'In a dry run: list each step with its values'}
    LiftsParam: {name: lifts, in: query, schema: {type: string, enum: [allow, refuse]}, description: 'Without allow, a change that ends a require for the copies of a group fails with lifts_require. A dry run only lists it, unless this is refuse.'}
    DryRunParam: {name: dry_run, in: query, schema: {type: boolean}, description: 'Only check the document'}
    IfNoneMatchParam: {name: If-None-Match, in: header, schema: {type: string, enum: ['*']}, description: 'Only create; 412 if the resource exists'}
    IfMatchParam: {name: If-Match, in: header, schema: {type: string}, description: 'The ETag of the version to replace, or a list of them; 412 if none is current'}
    ConsistencyParam: {name: consistency, in: query, schema: {type: string, enum: [linearizable, session, bounded, local], default: linearizable}}
    AtRevisionParam: {name: at_revision, in: query, schema: {type: integer, format: int64, minimum: 1}, description: 'Read the state at this revision. If it is older than the change feed: 410 `compacted` with the earliest available `revision`'}
    MinRevisionParam: {name: min_revision, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'For session: the revision that the copy must have'}
    MaxLagMsParam: {name: max_lag_ms, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'For bounded: how stale the response may be'}
    AfterParam: {name: after, in: query, schema: {type: string}, description: '`next` from the previous page'}
    WholeListParam: {name: Prefer, in: header, schema: {type: string}, description: '`list=whole` replaces `limit` by 16 MiB, so that all items are of one revision'}
    IfContentParam: {name: If-Match, in: header, schema: {type: string}, description: 'The ETag that the file must have, a list of them, or * for any; otherwise 412'}
    UnmodifiedSinceParam: {name: If-Unmodified-Since, in: header, schema: {type: string}, description: '412 if the file was stored after this second. `If-Match` overrides it'}
    UnlessContentParam: {name: If-None-Match, in: header, schema: {type: string}, description: '304 if the file has one of these ETags'}
    RangeParam: {name: Range, in: header, schema: {type: string}, description: 'One range, such as `bytes=0-99`. Several ranges or an invalid one get the whole file, and a range beyond the end gets 416'}
    IfRangeParam: {name: If-Range, in: header, schema: {type: string}, description: 'Send the whole file instead of the range, unless it has this ETag'}
    FileTokenParam: {name: access_token, in: query, schema: {type: string}, description: 'A session token, for links and images, which can''t set the Authorization header. Other tokens are refused here'}
  headers:
    FileTagHeader: {description: 'The SHA-256 of the whole file, in hex and in quotes', schema: {type: string}}
    RevisionHeader: {description: The revision that the answer reflects, schema: {type: integer, format: int64}}
    LagHeader: {description: Last known number of revisions that this copy is behind the primary, schema: {type: integer, format: int64}}
    FormulasHeader: {description: 'Only for CSV. It begins with `guarded` if text has got an apostrophe, or with `guarded-if-any` if later rows of a stream may get one', schema: {type: string}}
    ETagHeader: {description: The version, schema: {type: string}}
  requestBodies:
    ResumeRequest: {content: {application/json: {schema: {type: object, properties: {skip_missed: {type: boolean, description: 'Count the runs of schedules that are due by now as missed'}}}}}}
    NodeNameRequest: {required: true, content: {application/json: {schema: {type: object, required: [node], properties: {node: {type: string}}}}}}
  responses:
    StoredFileAnswer:
      description: The file is stored. The status is 201 if its path was free
      headers: {ETag: {$ref: '#/components/headers/FileTagHeader'}, Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/FileInfo'}}}
    FileContentAnswer:
      description: The content, with the media type that it was stored with
      headers:
        ETag: {$ref: '#/components/headers/FileTagHeader'}
        Repr-Digest: {description: 'The SHA-256 of the whole file, as `sha-256=:BASE64:`', schema: {type: string}}
        Content-Range: {description: 'With 206: `bytes FIRST-LAST/SIZE`', schema: {type: string}}
        Last-Modified: {description: When the file was stored, schema: {type: string}}
        Lockstep-File-Revision: {description: The revision that stored the file, schema: {type: integer, format: int64}}
        Lockstep-File-Expires: {description: When its retention ends, schema: {type: string, format: date-time}}
        Lockstep-Revision: {$ref: '#/components/headers/RevisionHeader'}
      content: {'*/*': {schema: {type: string, format: binary}}}
    DescriptionAnswer:
      description: OpenAPI 3.0
      content: {application/yaml: {schema: {description: The document. Some generated clients parse it and others return its text}}}
      x-other-content: {application/json: {schema: {type: object, additionalProperties: true}}}
    AuthenticationAnswer:
      description: The authentication mode and the caller
      content:
        application/json:
          schema:
            type: object
            required: [enabled]
            properties:
              enabled: {type: boolean}
              caller: {$ref: '#/components/schemas/Caller'}
              user: {type: string, description: The user of the caller's session}
              groups: {type: array, items: {type: string}, description: The names and patterns of the groups that the caller's roles are for}
              admins: {type: array, items: {type: string}}
              pending: {type: array, items: {type: string}}
              locked_out:
                description: The tasks that have no access, in the answer that turns authentication on
                type: array
                items:
                  type: object
                  required: [task, group, why]
                  properties: {task: {type: string}, group: {type: string}, why: {type: string}}
    AccessChangeAnswer:
      description: The result
      content: {application/json: {schema: {$ref: '#/components/schemas/CallersResult'}}}
    RoleResultAnswer:
      description: The result
      content: {application/json: {schema: {$ref: '#/components/schemas/RoleResult'}}}
    ProblemAnswer: {description: A refusal, content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}}
    ConsumerAnswer: {description: The consumer, content: {application/json: {schema: {$ref: '#/components/schemas/Consumer'}}}}
    TimersAnswer: {description: The timers, content: {application/json: {schema: {$ref: '#/components/schemas/Timers'}}}}
    ScheduleAnswer: {description: The schedule, content: {application/json: {schema: {$ref: '#/components/schemas/Schedule'}}}}
    CallChangeAnswer: {description: The result, content: {application/json: {schema: {type: object, required: [status, revision], properties: {status: {type: string, enum: [pending, forgotten]}, revision: {type: integer, format: int64}}}}}}
    SettledAnswer: {description: All receipts were valid, content: {application/json: {schema: {type: object, required: [revision, count], properties: {revision: {type: integer, format: int64}, count: {type: integer, format: int64}}}}}}
    StateAnswer: {description: The check passed, content: {application/json: {schema: {type: object, required: [status], properties: {status: {type: string}, text_types: {type: boolean, description: 'Of a group: all nodes accept this field of transactions'}}}}}}
    NotServingAnswer: {description: This node has no healthy command of the task, content: {application/json: {schema: {type: object, required: [status], properties: {status: {type: string}}}}}}
    GroupAnswer: {description: The group, content: {application/json: {schema: {$ref: '#/components/schemas/GroupStatus'}}}}
    PartitionAnswer: {description: The copy, content: {application/json: {schema: {$ref: '#/components/schemas/PartitionStatus'}}}}
    RemovalAnswer: {description: Progress of the removal, content: {application/json: {schema: {$ref: '#/components/schemas/Removal'}}}}
    RestoredAnswer:
      description: The group accepts updates
      content:
        application/json:
          schema:
            allOf:
              - {$ref: '#/components/schemas/GroupStatus'}
              - type: object
                required: [recording, restored_revision, restored_time, transactions, digests]
                properties:
                  recording: {type: string, description: 'The recorded group'}
                  restored_revision: {type: integer, format: int64}
                  restored_time: {type: string, format: date-time}
                  transactions: {type: integer, format: int64, description: 'Executed again'}
                  digests: {type: integer, format: int64, description: 'Number of verified digests'}
                  settings_left_out: {type: array, items: {type: string}, description: 'Those of the recorded group that the new one lacks, and labels if it had any'}
                  settings_unknown: {type: boolean, description: 'The recording does not have them'}
                  roles: {type: array, items: {type: string}, description: 'The roles that reach the new group''s data, besides the admins of the cluster. Only those admins get the names'}
                  hidden_roles: {type: integer, format: int64, description: 'The number of such roles, for other callers'}
                  history: {$ref: '#/components/schemas/History'}
                  no_history: {type: boolean, description: 'The new group lacks `history`, which is that of the recorded state'}
    SettingsAnswer: {description: All settings, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
    NodeAnswer: {description: The node, content: {application/json: {schema: {$ref: '#/components/schemas/Node'}}}}
    SitesAnswer: {description: The sites, content: {application/json: {schema: {$ref: '#/components/schemas/SiteStatus'}}}}
    FormatAnswer: {description: The format, content: {application/json: {schema: {$ref: '#/components/schemas/Format'}}}}
    TokensAnswer: {description: The tokens without their secrets, content: {application/json: {schema: {$ref: '#/components/schemas/TokenList'}}}}
    TaskAnswer: {description: The task, headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}, content: {application/json: {schema: {$ref: '#/components/schemas/Task'}}}}
    PolicyResultAnswer: {description: The result, headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}, content: {application/json: {schema: {$ref: '#/components/schemas/PolicyResult'}}}}
    SchemaResultAnswer:
      description: The result
      headers: {ETag: {$ref: '#/components/headers/ETagHeader'}}
      content:
        application/json:
          schema:
            type: object
            required: [group, version, created, changed, dry_run]
            properties: {group: {type: string}, version: {type: integer, format: int64}, created: {type: boolean}, changed: {type: boolean}, dry_run: {type: boolean}, moved: {type: boolean, description: Only files or lines differ}, held: {type: string, description: 'In a dry run, why the change would have to wait'}, plan: {$ref: '#/components/schemas/SchemaPlan'}}
  schemas:
    Problem:
      type: object
      description: Why something was refused (RFC 9457), and what is known of its effect.
      required: [type, title, status, code, outcome, retryable]
      properties:
        type: {type: string, description: /problems/ and the code's kind}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string, description: For people; it may change}
        code: {type: string, description: 'For programs: a server code, or the code of an abort'}
        outcome: {type: string, enum: [not_applied, applied, unknown]}
        retryable: {type: boolean}
        retry_after_ms: {type: integer, format: int64}
        limit: {type: string, enum: [rate, concurrency, max_bytes, cost], description: 'The limit that the caller has reached'}
        caller: {type: string, description: The caller that the limit belongs to}
        max_bytes: {type: integer, format: int64, description: 'The most bytes that the caller may send at once, if that is the limit'}
        opens_at: {type: string, format: date-time, description: When the group accepts such requests again}
        window: {type: string}
        id: {type: string, description: The transaction id}
        revision: {type: integer, format: int64}
        group: {type: string}
        part: {type: integer, format: int64, description: The index of the part that failed}
        step: {type: string, description: The step that aborted}
        source: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}, description: 'The steps of the schema that led to an abort, outermost first, and the check that failed'}
        receipts: {type: array, items: {type: string}, description: Those whose leases were lost}
        explain: {type: object, additionalProperties: true}
        errors:
          type: array
          description: Places in the input
          items: {type: object, required: [pointer, detail], properties: {pointer: {type: string}, detail: {type: string}, snippet: {type: string}}}
        rows_broken: {type: integer, format: int64, description: Rows that break the schema}
        plan: {$ref: '#/components/schemas/SchemaPlan'}
        dropping: {$ref: '#/components/schemas/Dropping'}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        reasons: {type: array, items: {$ref: '#/components/schemas/Unready'}}
    Transaction:
      type: object
      description: 'A procedure of the schema with its params, ad hoc steps, parts in several groups, or a batch of an import.'
      properties:
        id: {type: string, description: 'Ensures that the transaction is executed once, however often it is sent; not for queries'}
        procedure: {type: string}
        params: {type: object, additionalProperties: true}
        body: {type: string, description: 'The steps as text, instead of `steps`'}
        steps: {type: array, items: {type: object, additionalProperties: true}}
        return: {}
        types: {$ref: '#/components/schemas/ParamTypes'}
        text_types: {$ref: '#/components/schemas/TextTypes'}
        parts: {type: array, minItems: 1, maxItems: 32, items: {$ref: '#/components/schemas/Part'}, description: 'All of them happen or none; needs format 4; not for streams'}
        hold: {type: string, description: 'Only prepare the parts, and abort them after this time, such as 30s; at most 5m; needs a role that writes or calls procedures in the group of each part'}
        import: {$ref: '#/components/schemas/ImportBatch'}
        over:
          type: object
          description: >-
            Calls `procedure` for the next rows of a table and moves a recorded cursor; needs format 3. Params that are not in `params` get
            the column of the same name, as key columns must. Without `run` and `rows`, nothing is called. The result has `run`, `called`, `skipped`, `done`, `time`,
            and this batch's `failed` rows with `key`, `code`, `step` and `message`. It has a `warning` if another procedure or text made the run.
          required: [table]
          properties:
            table: {type: string}
            run: {type: integer, format: int64, description: 'The number of the latest run continues it; the next number starts a new run'}
            rows: {type: integer, format: int64, minimum: 0, maximum: 1000}
            skip_failed: {type: boolean, description: 'Pass rows whose call aborts, instead of stopping at the first one'}
    QueryDocument:
      type: object
      description: A procedure of the schema with its params, or ad hoc steps. It only reads.
      properties:
        procedure: {type: string}
        params: {type: object, additionalProperties: true}
        body: {type: string, description: 'The steps as text, instead of `steps`'}
        steps: {type: array, items: {type: object, additionalProperties: true}}
        return: {}
        types: {$ref: '#/components/schemas/ParamTypes'}
        text_types: {$ref: '#/components/schemas/TextTypes'}
    TextTypes:
      description: >-
        Which strings in the params of ad hoc steps stand for another type, such as {"lines": [{"price": "decimal"}]}. Expressions convert them
        where text would fail or mislead. Beside `parts`, it is a list with an object or null for each part. A retry may leave it out.
    ParamTypes:
      type: object
      additionalProperties: true
      description: 'The types of params of ad hoc steps, such as {"at": "timestamp", "lines": [{"id": "int"}]}. Other params get their type from their value.'
    QueryResult:
      type: object
      required: [revision, result]
      properties:
        revision: {type: integer, format: int64}
        result: {nullable: true}
        next: {type: string, description: 'Cursor for the next page; absent at the end'}
        truncated: {type: array, items: {type: string}, description: 'Steps whose scan or loop reached its own `limit` while its range had more rows; absent if there are none'}
        explain: {type: object, additionalProperties: true}
    LiveQueries:
      type: object
      required: [queries]
      properties:
        queries:
          type: array
          minItems: 1
          maxItems: 100
          items:
            type: object
            description: Has either `query` or `sql`
            properties:
              query: {$ref: '#/components/schemas/QueryDocument'}
              sql: {$ref: '#/components/schemas/Statement'}
              hash: {type: string, description: Of the last result; absent at first}
    LiveResults:
      type: object
      required: [revision, results]
      properties:
        revision: {type: integer, format: int64}
        results:
          type: array
          items:
            type: object
            required: [hash]
            description: Has `answer` or `problem` unless the hash equals the one that was sent
            properties:
              hash: {type: string, description: 'Opaque. It covers the result, but not the revision'}
              answer: {type: object, additionalProperties: true, description: 'A QueryResult for `query`, or a StatementResult for `sql`'}
              problem: {$ref: '#/components/schemas/Problem'}
    Statement:
      type: object
      required: [sql]
      properties:
        sql: {type: string}
        params: {description: 'A list for `?` and `$1`, or an object for `:name`'}
        text_types: {description: 'Marks the params that are decimals, as in `["decimal", null]` or `{"price": "decimal"}`. Earlier nodes refuse it'}
    Statements:
      type: object
      required: [statements]
      properties:
        id: {type: string}
        statements:
          type: array
          items:
            type: object
            required: [sql]
            properties:
              sql: {type: string}
              params: {description: 'A list for `?` and `$1`, or an object for `:name`'}
              text_types: {description: 'Marks the params that are decimals, as in `["decimal", null]`'}
              expect_changes: {type: integer, format: int64, minimum: 0, description: 'Another number of changed rows aborts with `unexpected_changes`'}
              rollback_to: {type: integer, format: int64, minimum: 0, description: 'As in `FunctionStatements`. Beside it, `sql` is empty'}
        ticket: {type: string, description: 'The last one of a transaction function'}
        attempt: {type: string, maxLength: 64, description: 'A random name for the call of the function that commits'}
        rollback: {type: boolean, description: 'Aborts the id of a function with `rolled_back`, unless it has an outcome. `statements` is empty'}
        batches:
          type: object
          description: Without `rows`, it only asks for the progress.
          properties:
            run: {type: integer, format: int64, description: 'The latest run of this statement with these params, or the next number to start one'}
            rows: {type: integer, format: int64, minimum: 0, maximum: 4000}
            skip_failed: {type: boolean}
            abandon: {type: string, description: 'The id of an unfinished run to give up. It stands alone, and `statements` is empty'}
    FunctionStatements:
      type: object
      required: [id, statements]
      properties:
        id: {type: string}
        ticket: {type: string, description: Leave it out in the first request of each attempt}
        statements:
          type: array
          maxItems: 1000
          items:
            type: object
            description: 'A statement as in `Statements`, or only `rollback_to`'
            properties:
              sql: {type: string}
              params: {description: 'A list for `?` and `$1`, or an object for `:name`'}
              text_types: {description: 'Marks the params that are decimals, as in `["decimal", null]`'}
              expect_changes: {type: integer, format: int64, minimum: 0}
              rollback_to: {type: integer, format: int64, minimum: 0, description: Undoes the items from this position on. It has a result like a statement}
    FunctionResults:
      type: object
      required: [revision]
      properties:
        revision: {type: integer, format: int64}
        ticket: {type: string}
        results: {type: array, items: {type: object, additionalProperties: true}, description: 'As for `execute`, but only for the items that the ticket lacked, up to one that fails'}
        failed: {$ref: '#/components/schemas/Problem'}
        outcome: {$ref: '#/components/schemas/Outcome'}
    StatementResult:
      type: object
      required: [revision, columns, rows]
      properties:
        revision: {type: integer, format: int64}
        columns:
          type: array
          items:
            type: object
            required: [name, type]
            properties:
              name: {type: string}
              type: {type: string, enum: [bool, int, uint, double, decimal, string, bytes, date, timestamp, duration, json, any]}
        rows: {type: array, items: {type: array, items: {nullable: true}}}
        warnings: {type: array, items: {type: string}, description: Only nodes of earlier releases send this. It names arithmetic that uses only the year of a date}
    RowOrPage:
      description: 'A row if the request has `key`, and otherwise a page. Only a row has `_revision`.'
      anyOf: [{$ref: '#/components/schemas/Row'}, {$ref: '#/components/schemas/Page'}]
    Row:
      type: object
      description: The columns of a row by name.
      required: [_revision]
      properties:
        _revision: {type: integer, format: int64, description: The revision that wrote it last}
      additionalProperties: true
    Page:
      type: object
      required: [revision, rows]
      properties:
        revision: {type: integer, format: int64}
        rows: {type: array, items: {$ref: '#/components/schemas/Row'}}
        next: {type: string, description: 'Cursor for the next page; absent at the end'}
    ChangeEvent:
      type: object
      description: 'The effects of a committed transaction. A heartbeat has only `revision`. A Problem instead of an event ends the feed.'
      required: [revision]
      properties:
        revision: {type: integer, format: int64}
        id: {type: string, description: The transaction id}
        time: {type: string, format: date-time}
        changes: {type: array, items: {$ref: '#/components/schemas/RowChange'}}
        emitted: {type: array, items: {type: object, required: [topic, value], properties: {topic: {type: string}, value: {nullable: true}}}}
        schema:
          type: array
          description: What a schema change did to the tables and topics of the feed. Such an event has no changes or messages.
          items:
            type: object
            required: [op]
            properties:
              op: {type: string, enum: [dropped, created, restored, converted]}
              table: {type: string}
              column: {type: string}
              topic: {type: string}
        tables: {type: array, items: {type: string}, description: The tables that the feed includes}
        messages: {type: boolean, description: The feed includes messages}
        lacks: {type: array, items: {type: string}, description: 'The messages that the caller may not read: `$files` for all about files, or `$tasks/` for that folder'}
        layout: {$ref: '#/components/schemas/Layout'}
        current: {type: boolean, description: 'With `layout`: no later event exists yet'}
    Layout:
      type: object
      required: [history, tables]
      properties:
        history: {type: string, description: 'Changes when the group is restored, recovered or created again'}
        tables: {type: array, items: {$ref: '#/components/schemas/TableLayout'}, description: 'Those of which the caller may read every row'}
        withheld: {type: array, items: {type: integer, format: int64}, description: 'The numbers of the others'}
        primaries: {type: array, items: {$ref: '#/components/schemas/PrimaryStart'}, description: 'With `from=now` and format 8: the latest ones, oldest first'}
    PrimaryStart:
      type: object
      description: The group has lost what a reader saw of this revision or a later one before that time
      required: [since, revision]
      properties:
        since: {type: string, format: date-time}
        revision: {type: integer, format: int64, description: 'Its first one; 0 if the group has forgotten the primaries before it'}
    TableLayout:
      type: object
      required: [id, name, columns, key]
      properties:
        id: {type: integer, format: int64, description: 'Stays when it is renamed'}
        name: {type: string}
        renamed_from: {type: string}
        columns: {type: array, items: {$ref: '#/components/schemas/ColumnLayout'}}
        key: {type: array, items: {type: integer, format: int64}, description: 'The numbers of its columns'}
        expires: {type: integer, format: int64, description: 'The number of the column with the expiry'}
    ColumnLayout:
      type: object
      required: [id, name, type]
      properties:
        id: {type: integer, format: int64, description: 'Stays when it is renamed, but not when it is converted'}
        name: {type: string}
        renamed_from: {type: string}
        type: {type: string}
        scale: {type: integer, format: int64}
        optional: {type: boolean}
        fill: {description: 'The value in rows that are older than the column'}
    RowChange:
      type: object
      required: [table, op, key]
      properties:
        table: {type: string}
        op: {type: string, enum: [insert, update, delete]}
        key: {type: array, items: {}}
        old: {type: object, additionalProperties: true}
        new: {type: object, additionalProperties: true}
        renamed_from: {type: string, description: 'The table''s old name, while that works'}
    ImportBatch:
      type: object
      description: >-
        Rows for one table; needs format 3. The result has `inserted`, `updated`, `skipped`, and `rejected` with `row`, `columns`, `code`
        and `message`, and with `references` if their targets are missing. If `rejected` is not empty, the transaction commits but writes nothing: send the batch again without these rows.
        `more` says that the list is full, and later rows weren't tried. From format 8 on, `held` says why a batch that wrote nothing would have to wait if it did. From format 7 on, the defaults of each row see their own `tx.id`,
        `tx.uuid` and `tx.random`; if the table has such a default, the result has `own_defaults`. Before that, send such rows one at a time.
        From format 8 on, rows may refer to later ones of a batch that has no rejected row; a dry run for a table that refers to itself then has `cycles`.
      required: [table]
      properties:
        table: {type: string}
        columns: {type: array, items: {type: string}, description: The columns of rows that are arrays}
        rows: {type: array, maxItems: 5000, items: {}, description: "Arrays or objects. Null counts as missing if the column can't be null."}
        sequences: {type: object, additionalProperties: true, description: 'An int for each sequence, by column. Its counter rises to that before the rows are written, and never falls.'}
        existing: {type: string, enum: [reject, skip, update], description: 'The default is reject; update sets the given columns and keeps the others'}
        dry_run: {type: boolean}
        id: {type: string, description: The name under which the progress is recorded}
        from: {type: integer, format: int64, description: 'The recorded position, 0 at first; any other aborts with conflict'}
        to: {type: integer, format: int64, description: The new position}
        note: {type: string, maxLength: 8192, description: Stored with the position}
        done: {type: boolean, description: This is the last batch}
    Part:
      type: object
      description: A procedure call or steps in one group.
      required: [group]
      properties:
        group: {type: string}
        procedure: {type: string}
        params: {type: object, additionalProperties: true}
        body: {type: string, description: 'The steps as text, instead of `steps`'}
        steps: {type: array, items: {type: object, additionalProperties: true}}
        return: {}
        types: {$ref: '#/components/schemas/ParamTypes'}
        as: {type: string, description: Names the result}
        with: {type: object, additionalProperties: {type: string}, description: Params as expressions over the results of earlier parts}
        barrier: {type: boolean, description: 'Instead of steps: holds back all writes to the group, for a consistent backup; needs the role admin'}
    Hold:
      type: object
      description: A transaction with a hold, without its results.
      required: [id, owner, status, since, expires, groups]
      properties:
        id: {type: string}
        owner: {type: string, description: The caller that sent it; empty if there was none}
        status: {type: string, description: 'prepared or aborted'}
        since: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        groups: {type: array, items: {type: string}, description: Of its parts}
    InDoubt:
      type: object
      description: A transaction across groups that a group has yet to apply or discard.
      required: [id, coordinator, group, status, since]
      properties:
        id: {type: string}
        owner: {type: string, description: The caller that sent it; only for operators of the coordinator}
        coordinator: {type: string}
        group: {type: string}
        status: {type: string, description: 'Of the part: prepared, or missing after a recovery'}
        since: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: 'The end of its hold, if that is known'}
        tables: {type: array, items: {type: string}}
        rows: {type: array, items: {type: string}, description: Some of the held rows; only for admins}
        remedy: {type: string, description: What to do if it is stuck}
    DryRunReport:
      type: object
      required: [dry_run, status, revision, rows, messages, delayed_calls, cost, cost_limit, steps_executed, rows_read, bytes_written]
      properties:
        dry_run: {type: boolean}
        status: {type: string, description: '`would_commit` or `would_abort`'}
        revision: {type: integer, format: int64, description: Of the snapshot}
        result: {nullable: true}
        code: {type: string}
        step: {type: string}
        message: {type: string}
        source: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}}
        held: {type: string, description: 'Why it would have to wait, such as for a transaction across groups or a closed window'}
        rows: {type: array, items: {$ref: '#/components/schemas/DryRunRow'}}
        messages: {type: array, items: {$ref: '#/components/schemas/DryRunMessage'}}
        delayed_calls: {type: array, items: {$ref: '#/components/schemas/DryRunCall'}}
        acks: {type: integer, format: int64}
        batches:
          type: object
          description: What the rest of a statement's run would do
          required: [table, matches]
          properties:
            table: {type: string}
            matches: {type: integer, format: int64, description: 'The rows that it would change, without those of cascades'}
            cascades: {type: array, items: {type: string}, description: The tables that `on_delete` changes too}
            cascade_counts:
              type: array
              description: What `on_delete` would do in each of these tables. A row counts once, and not if the statement matches it
              items:
                type: object
                required: [table, deleted, set_null]
                properties:
                  table: {type: string}
                  deleted: {type: integer, format: int64}
                  set_null: {type: integer, format: int64, description: The rows that stay with an emptied reference}
            counts_cut: {type: boolean, description: 'There were too many rows, so `cascade_counts` has only those of the first matches'}
            obstacle: {type: string, description: Why `on_delete` would stop it}
            skippable: {type: boolean, description: 'With `skip_failed`, the rows with an obstacle stay whole'}
        trace: {type: array, items: {$ref: '#/components/schemas/DryRunStep'}}
        omitted: {type: object, additionalProperties: {type: integer, format: int64}, description: 'For each list, how many entries were cut or withheld'}
        warnings: {type: array, items: {type: string}, description: Sums over scans that their limit may cut short}
        withheld: {type: array, items: {type: string}, description: 'The rights that the caller lacks to see messages, delayed calls or steps'}
        cost: {type: integer, format: int64}
        cost_limit: {type: integer, format: int64}
        steps_executed: {type: integer, format: int64}
        rows_read: {type: integer, format: int64}
        bytes_written: {type: integer, format: int64}
    SourcePlace:
      type: object
      description: Where a step or a check is in the schema's files. The place `body` is in the transaction's own text. Only statements of a body have a column.
      required: [place, line]
      properties: {place: {type: string}, file: {type: string}, line: {type: integer, format: int64}, column: {type: integer, format: int64}}
    DryRunRow:
      type: object
      required: [table, op, key]
      properties:
        table: {type: string}
        op: {type: string, description: '`insert`, `update` or `delete`'}
        key: {type: array, items: {nullable: true}}
        old: {type: object, additionalProperties: true}
        new: {type: object, additionalProperties: true}
    DryRunMessage:
      type: object
      required: [topic, value]
      properties: {topic: {type: string}, value: {nullable: true}, key: {type: string}, delay_ms: {type: integer, format: int64}}
    DryRunCall:
      type: object
      required: [id, op]
      properties:
        id: {type: string}
        op: {type: string, description: '`later` or `forget`'}
        procedure: {type: string}
        params: {type: object, additionalProperties: true}
        due: {type: string, format: date-time}
        paused: {type: boolean, description: The call would wait until the group's timers are resumed}
    DryRunStep:
      type: object
      required: [step, kind, cost]
      properties:
        step: {type: string}
        kind: {type: string, description: 'That of the step, or `round` for each element of a loop'}
        cost: {type: integer, format: int64, description: With its nested steps}
        values: {type: object, additionalProperties: true, description: 'The names that it has bound, the `row` of a write, the `params` of a call, or the `expr` of an if'}
        oversized: {type: array, items: {type: string}, description: Values that are left out}
    Outcome:
      type: object
      description: The outcome of a transaction.
      required: [id, group, status]
      properties:
        id: {type: string}
        group: {type: string}
        revision: {type: integer, format: int64}
        status: {type: string, enum: [committed, aborted, pending, preparing, prepared]}
        expires: {type: string, format: date-time, description: The end of the hold}
        parts:
          type: array
          items: {type: object, required: [group], properties: {group: {type: string}, as: {type: string}, revision: {type: integer, format: int64}, result: {nullable: true}}}
        part: {type: integer, format: int64, description: The index of the part that aborted}
        warnings: {type: array, items: {type: string}, description: 'Where `with` has computed with text, before language 8; the answer to a retry may lack them'}
        time: {type: string, format: date-time}
        result: {nullable: true, description: Set for a commit}
        code: {type: string, description: Set for an abort}
        source: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}, description: 'For an abort in a stream: as in a problem'}
        failed_sources: {type: array, items: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}}, description: 'For a batch of a run over a table: the source of each row in `result.failed`'}
        message: {type: string}
        step: {type: string}
    Settings:
      type: object
      description: A group's settings.
      required: [last_copy, replace_after, heartbeat, heartbeat_timeout, heartbeat_retries, key_retention, timers_per_second, update_windows, file_quota, file_folders]
      properties:
        last_copy: {type: string, enum: [stop, serve], description: 'What happens when copies fail one after the other'}
        replace_after: {type: string}
        moves: {type: string, enum: [manual, heal, balance], description: Which copies move to other nodes by themselves}
        erase_every: {type: string, description: 'The time between two erasures, or never'}
        heal_after: {type: string, description: How long a node must be silent until its copies are replaced}
        heartbeat: {type: string}
        heartbeat_timeout: {type: string}
        heartbeat_retries: {type: integer, format: int64}
        key_retention: {type: string, description: How long the outcomes of client-supplied ids are kept}
        used_ids: {type: string, enum: [keep, forget], description: 'Whether a committed id stays used after its outcome has ended. Answers leave out the default, keep'}
        quota: {type: string, description: 'The size at which the group refuses what adds data with 409 `group_full`, such as 50GiB, or none. Only an operator of the whole cluster may change it. Answers leave out none'}
        timers_per_second: {type: integer, format: int64, description: The most delayed calls and runs of schedules}
        update_windows: {type: array, items: {type: object, additionalProperties: true}}
        file_quota: {type: string, description: 'The most bytes in files and unfinished uploads, such as 100GiB'}
        file_folders: {type: object, additionalProperties: {$ref: '#/components/schemas/FolderSettings'}, description: By the first name of a path}
    FolderSettings:
      type: object
      properties:
        quota: {type: string, description: 'The most bytes in this folder, such as 10GiB'}
        retain: {type: string, description: 'How long files are kept that are stored from now on, such as 30d'}
    Policy:
      type: object
      description: 'Requirements and preferences for placing a task.'
      required: [policy]
      properties:
        policy: {type: string}
        task: {type: string}
        groups: {type: string}
        require: {type: array, items: {type: string}}
        prefer: {type: array, items: {type: object, required: [expr], properties: {expr: {type: string}, weight: {type: number, format: double}}}}
        spread: {type: string, description: The label of nodes that copies spread over}
        future_labels: {type: array, items: {type: string}, description: Labels that it may read although no node has them}
        hold: {type: string}
        margin: {type: number, format: double}
        priority: {type: integer, format: int64}
        count: {type: integer, format: int64}
        schedule: {type: string}
        enabled: {type: boolean}
        version: {type: integer, format: int64, description: In lists}
        warnings: {type: array, items: {type: string}}
        problem: {type: string, description: Why the node can't use the policy}
    Caller:
      type: object
      description: 'A token without its secret.'
      required: [id, name, roles, made]
      properties:
        id: {type: string}
        name: {type: string}
        roles: {type: array, items: {type: string}}
        certificate: {type: boolean, description: 'The caller uses client certificates with this name instead of a token'}
        rate: {type: integer, format: int64, description: 'Requests and stream lines per second and node; unlimited if absent'}
        concurrency: {type: integer, format: int64, description: 'Requests in flight per node, and lines in flight per stream; unlimited if absent'}
        max_bytes: {type: integer, format: int64, description: 'Largest request body or stream line; the general limit applies if absent'}
        cost: {type: integer, format: int64, description: 'Cost units of transactions and queries per second and node (one transaction may use 1000000); unlimited if absent'}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
    CallerRights:
      type: object
      required: [group, groups, roles, in_cluster, in_group, permits, files]
      properties:
        group: {type: string}
        groups: {type: array, items: {type: string}, description: All groups in which it has a role}
        roles: {type: array, items: {type: string}, description: Its roles in this group}
        in_cluster: {type: array, items: {type: string}, description: 'Its rights that are not about data: view, work, operate, administer and measure'}
        in_group: {type: array, items: {type: string}, description: The same in this group}
        permits: {type: array, items: {$ref: '#/components/schemas/Permit'}, description: 'Each action on each table, public procedure, declared topic and function'}
        files: {$ref: '#/components/schemas/FileRules'}
        reserved: {type: string, description: The beginning of the paths that are refused whatever `files` says}
        emits: {type: array, items: {type: string}, description: 'The topics to which its own steps may emit, declared or not; `*` is all'}
        void: {type: array, items: {type: string}, description: Why rules of its roles permit nothing}
    Permit:
      type: object
      required: [kind, name, action, extent]
      properties:
        kind: {type: string, description: 'table, procedure, topic or function'}
        name: {type: string}
        action: {type: string, description: 'read, write, delete, call, append, consume or evaluate'}
        extent: {type: string, description: 'always, never, or sometimes if conditions apply or it covers only some consumers'}
    CallerSpec:
      type: object
      required: [name, roles]
      properties:
        name: {type: string}
        roles: {type: array, items: {type: string}, description: 'ROLE, or ROLE@GROUP for one group. The built-in roles are reader, writer, operator, admin, metrics and config-reader. The last reads the configuration and the status, but no rows, messages, files or values of variables and headers'}
        expires: {type: string, description: 'Lifetime, such as 90d, 12h or 30m; unlimited by default'}
        certificate: {type: boolean}
        rate: {type: integer, format: int64, minimum: 0}
        concurrency: {type: integer, format: int64, minimum: 0}
        max_bytes: {type: integer, format: int64, minimum: 0}
        cost: {type: integer, format: int64, minimum: 0}
    CallerLimits:
      type: object
      description: 'Only the given limits change; 0 removes a limit.'
      properties:
        rate: {type: integer, format: int64, minimum: 0}
        concurrency: {type: integer, format: int64, minimum: 0}
        max_bytes: {type: integer, format: int64, minimum: 0}
        cost: {type: integer, format: int64, minimum: 0}
    NewCaller:
      type: object
      required: [id, name, roles, made, status]
      properties:
        token: {type: string}
        id: {type: string}
        name: {type: string}
        roles: {type: array, items: {type: string}}
        certificate: {type: boolean}
        rate: {type: integer, format: int64}
        concurrency: {type: integer, format: int64}
        max_bytes: {type: integer, format: int64}
        cost: {type: integer, format: int64}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
        status: {type: string}
        pending: {type: array, items: {type: string}}
    RevocationList:
      type: object
      required: [list]
      properties:
        list: {type: string, description: 'The content of ca.crl: PEM, signed by an authority of the cluster'}
    Revocation:
      type: object
      required: [nodes]
      properties:
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeRevocation'}}
    NodeRevocation:
      type: object
      required: [node, confirmed]
      properties:
        node: {type: string}
        confirmed: {type: boolean}
        reason: {type: string, description: 'Why it has not confirmed'}
    SessionSpec:
      type: object
      required: [role]
      properties:
        role: {type: string, description: 'The only role of the session'}
        expires: {type: string, description: 'Lifetime; 10m by default, at most 12h'}
        user: {type: string, description: 'Whom it stands for, in up to 256 bytes, unique across tenants. Roles and procedures see it as `caller.user`'}
        claims: {type: object, additionalProperties: true, description: 'Up to 1 KiB about the user, without nulls and empty texts: `caller.claims`. A retry needs equal claims'}
        limits: {$ref: '#/components/schemas/UserLimits'}
        inspect: {type: boolean, description: 'For admins: it only reads and makes dry runs as the user, and each request is audited'}
    UserLimits:
      type: object
      description: Limits of the user at each node, on top of those of the token. 0 means none.
      properties: {rate: {type: integer, format: int64}, concurrency: {type: integer, format: int64}, cost: {type: integer, format: int64}}
    Session:
      type: object
      required: [token, caller, expires]
      properties:
        token: {type: string}
        caller: {type: string, description: 'The owner of its ids: the name of the token, and for a user also a colon and that name or a hash'}
        role: {type: string}
        expires: {type: string, format: date-time}
        user: {type: string}
    CallersResult:
      type: object
      required: [status]
      properties:
        status: {type: string}
        pending: {type: array, items: {type: string}, description: 'Groups whose logs do not have it yet'}
    Role:
      type: object
      description: 'What the holders of a role may do. In its lists, * stands for all procedures, tables or topics.'
      required: [role]
      properties:
        role: {type: string}
        group: {type: string, description: 'A name, or a pattern in which * stands for any text; all groups by default'}
        call: {type: array, items: {$ref: '#/components/schemas/Rule'}}
        read: {type: array, items: {$ref: '#/components/schemas/Rule'}}
        write: {type: array, items: {$ref: '#/components/schemas/Rule'}}
        emit: {type: array, items: {type: string}}
        append: {type: array, items: {type: string}}
        consume: {type: array, items: {$ref: '#/components/schemas/Rule'}}
        functions: {type: array, items: {type: string}, description: 'The functions of the schema that their own steps may evaluate. Before format 8, they may evaluate all'}
        files: {$ref: '#/components/schemas/FileRules'}
        users: {type: boolean, description: Its holders may issue sessions with this role that name a user}
        holds: {type: boolean, description: Users with this role may hold rows}
        lookups: {type: object, additionalProperties: {$ref: '#/components/schemas/Lookup'}, description: Rows that its conditions can use by these names}
    Lookup:
      type: object
      required: [table, key]
      properties: {table: {type: string}, key: {type: array, items: {type: string}, description: Expressions}}
    FileRules:
      type: object
      description: 'The beginnings of paths, such as invoices/, or * for all files.'
      properties:
        read: {type: array, items: {type: string}}
        write: {type: array, items: {type: string}, description: Includes reading and removing}
        when: {type: string, description: 'A condition on the caller and on lookups, for all these paths'}
    Rule:
      description: 'The name of a procedure, table or topic, or an object that narrows the right.'
      oneOf: [{type: string}, {$ref: '#/components/schemas/DetailedRule'}]
    DetailedRule:
      type: object
      properties:
        procedure: {type: string, description: In `call`}
        table: {type: string, description: In `read` and `write`}
        topic: {type: string, description: In `read` and `consume`}
        consumer: {type: string, description: In `consume`}
        when: {type: string, description: A condition on the params or the row}
        rows: {type: object, additionalProperties: {type: string}, description: 'In `call`: conditions on rows, by table'}
        writes: {type: object, additionalProperties: {type: string}, description: 'In `call`: conditions only on the rows that it changes, by table'}
    RoleResult:
      type: object
      required: [role, version, created, changed, dry_run, document]
      properties:
        role: {type: string}
        version: {type: integer, format: int64}
        created: {type: boolean}
        changed: {type: boolean}
        dry_run: {type: boolean}
        bound_ms: {type: integer, format: int64, description: 'In a dry run, when the role was created or last rebound. Its names keep their meaning of that time'}
        unchecked: {type: array, items: {type: string}, description: 'Groups that have no schema, or whose copies do not answer'}
        warnings: {type: array, items: {type: string}, description: 'Where a schema lets the holders do more than the rules suggest'}
        document: {$ref: '#/components/schemas/Role'}
        status: {type: string}
        pending: {type: array, items: {type: string}}
    Action:
      type: object
      description: 'An entry of the audit log.'
      required: [number, time, caller, from, node, action, status, request]
      properties:
        number: {type: integer, format: int64}
        time: {type: string, format: date-time}
        caller: {type: string, description: 'Empty if anonymous'}
        token: {type: string}
        from: {type: string, description: 'The address of the client'}
        node: {type: string}
        action: {type: string}
        group: {type: string}
        target: {type: string}
        status: {type: integer, format: int64, description: 'The HTTP status, or 0 if the node stopped before it responded'}
        detail: {type: string}
        request: {type: string}
    Duration: {type: string, description: 'Such as 500ms, 30s or 7d'}
    Receipts: {type: array, maxItems: 1000, items: {type: string}}
    TopicPosition: {description: 'The start, the end, or the messages after a revision', oneOf: [{type: string, enum: [start, end]}, {type: integer, format: int64, minimum: 0}]}
    NewMessage:
      type: object
      required: [value]
      properties:
        value: {nullable: true, description: 'Of the topic''s type'}
        key: {type: string, description: 'Messages with the same key are delivered in order'}
        id: {type: string, description: 'Repeating it appends nothing. Another message with it gets `idempotency_key_reused`, and any after `key_retention` gets `message_id_used`. It belongs to the caller: if another has used it, readers see it with a suffix'}
        delay: {$ref: '#/components/schemas/Duration'}
    Appended:
      type: object
      required: [revision, appended, duplicates]
      properties:
        revision: {type: integer, format: int64}
        appended: {type: integer, format: int64}
        duplicates: {type: integer, format: int64}
        first_offset: {type: integer, format: int64}
        id: {type: string, description: 'Of a single message'}
    Message:
      type: object
      required: [id, offset, revision, value, time]
      properties:
        id: {type: string}
        offset: {type: integer, format: int64}
        revision: {type: integer, format: int64}
        key: {type: string}
        value: {nullable: true}
        time: {type: string, format: date-time}
        dead: {type: object, properties: {topic: {type: string}, consumer: {type: string}, id: {type: string}, attempts: {type: integer, format: int64}, reason: {type: string}}, description: 'Where a dead letter comes from'}
        dead_revision: {type: integer, format: int64, description: 'When it died, or 0 if that was before format 7; only in a list of dead messages'}
        receipt: {type: string, description: 'Of this delivery; only from receive'}
        attempt: {type: integer, format: int64, description: 'From 1; only from receive'}
    Topic:
      type: object
      required: [name, messages, bytes, max_size, first_offset, next_offset, consumers]
      properties:
        name: {type: string}
        messages: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        max_size: {type: integer, format: int64}
        first_offset: {type: integer, format: int64}
        next_offset: {type: integer, format: int64}
        oldest: {type: string, format: date-time}
        consumers: {type: array, items: {$ref: '#/components/schemas/Consumer'}}
    Push:
      type: object
      required: [url]
      properties:
        url: {type: string}
        headers: {type: object, additionalProperties: {type: string}, description: 'Only operators see the values'}
        secret: {type: string, description: 'The name of a secret in the nodes'' configuration'}
    CallStatistics:
      type: object
      required: [group, nodes, calls, aborts, slow, evicted]
      properties:
        group: {type: string}
        nodes: {type: array, items: {$ref: '#/components/schemas/CallsNode'}}
        calls: {type: array, items: {$ref: '#/components/schemas/CallTotals'}, description: 'The highest total time first'}
        aborts: {type: array, items: {$ref: '#/components/schemas/RecentCall'}, description: 'Newest first: at most 50, and 5 with the same name and code'}
        slow: {type: array, items: {$ref: '#/components/schemas/RecentCall'}, description: 'The same for transactions from 10 ms, reads and SQL from 100 ms'}
        evicted: {type: integer, format: int64, description: 'How many names were merged into `(other)`'}
    CallsNode:
      type: object
      required: [node]
      properties:
        node: {type: string}
        since: {type: string, format: date-time, description: 'When its copy was opened, or the statistics were reset'}
        error: {type: string, description: 'Why its calls are missing'}
    CallTotals:
      type: object
      required: [kind, name, calls, aborts, total_ms, mean_ms, p99_ms, max_ms, rows_read, budget]
      properties:
        kind: {type: string, description: '`transaction`, `query` or `sql`'}
        name: {type: string, description: 'A procedure, the hash of a statement, `(steps)`, `(import)`, `(execute)` for SQL writes in the log, or `(other)`'}
        statement: {type: string, description: 'Without its values'}
        calls: {type: integer, format: int64, description: 'A statement of a SQL transaction counts once for each evaluation or batch'}
        aborts:
          type: object
          additionalProperties: {type: integer, format: int64}
          description: 'By code. `contended` counts the conflicts of a statement, even if a later evaluation has committed.'
        total_ms: {type: number, format: double, description: 'Of the execution, without the waits for the log and the network'}
        mean_ms: {type: number, format: double}
        p99_ms: {type: number, format: double, description: 'An estimate'}
        max_ms: {type: number, format: double}
        rows_read: {type: integer, format: int64}
        budget: {type: number, format: double, description: 'The highest share of a limit that one call has used, from 0 to 1'}
    RecentCall:
      type: object
      description: 'What the caller may not see is `(hidden)`.'
      required: [time, node, kind, name, revision, schema_version, time_ms, rows_read, budget]
      properties:
        time: {type: string, format: date-time}
        node: {type: string}
        kind: {type: string}
        name: {type: string}
        id: {type: string, description: 'Of the transaction, the delayed call, or the request of a read'}
        caller: {type: string}
        revision: {type: integer, format: int64}
        schema_version: {type: integer, format: int64}
        time_ms: {type: number, format: double}
        rows_read: {type: integer, format: int64}
        budget: {type: number, format: double}
        code: {type: string}
        step: {type: string}
        message: {type: string}
        source: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}, description: 'As in a problem, or the procedure itself. Only calls under the present schema have it.'}
    Timers:
      type: object
      required: [paused, schedules, calls, expiry]
      properties:
        paused: {type: boolean, description: 'No schedule and no delayed call runs. A forked or restored group begins like this.'}
        schedules: {type: array, items: {$ref: '#/components/schemas/Schedule'}}
        calls:
          type: object
          required: [pending, failed, made]
          properties:
            pending: {type: integer, format: int64}
            failed: {type: integer, format: int64, description: 'Calls that have used up their attempts'}
            made: {type: integer, format: int64, description: 'Calls that have committed since the group began'}
            next: {type: string, format: date-time, description: 'When the first pending call is due'}
        expiry:
          type: object
          required: [removed, tables]
          properties:
            removed: {type: integer, format: int64, description: 'Expired rows that were removed since the group began'}
            tables: {type: array, items: {type: object, required: [name], properties: {name: {type: string}, next: {type: string, format: date-time, description: 'When its first row expires'}}}}
    Schedule:
      type: object
      required: [name, procedure, missed_policy, paused, all_paused, committed, failed, missed, runs]
      properties:
        name: {type: string}
        cron: {type: string}
        time_zone: {type: string}
        every: {type: string}
        procedure: {type: string}
        over: {type: string, description: 'The table whose rows each get a call'}
        missed_policy: {type: string, enum: [catch_up, latest, skip]}
        paused: {type: boolean, description: 'The schedule was paused by its name'}
        all_paused: {type: boolean, description: 'All timers of the group are paused'}
        next: {type: string, format: date-time, description: 'The next due time, or the next attempt of an unfinished run. It is in the past if the schedule is behind.'}
        unreadable: {type: string, description: 'Why this node cannot compute `next`'}
        committed: {type: integer, format: int64}
        failed: {type: integer, format: int64, description: 'Runs that have used up their attempts'}
        missed: {type: integer, format: int64}
        has_failed_rows: {type: boolean, description: 'A row has used up its attempts, perhaps in a run that is no longer listed'}
        runs: {type: array, description: 'The last ten, newest first', items: {$ref: '#/components/schemas/ScheduleRun'}}
    ScheduleRun:
      type: object
      required: [due, outcome, aborted]
      properties:
        due: {type: string, format: date-time}
        outcome: {type: string, enum: [committed, failed, missed, retrying, pending, running]}
        manual: {type: boolean, description: 'It is an extra run'}
        rows:
          type: object
          description: 'The progress of a run over a table. Waiting and failed rows are delayed calls.'
          required: [called, waiting, failed, skipped]
          properties:
            called: {type: integer, format: int64, description: 'Rows whose call has committed'}
            waiting: {type: integer, format: int64, description: 'Rows that get another attempt'}
            failed: {type: integer, format: int64, description: 'Rows that have used up their attempts'}
            skipped: {type: integer, format: int64, description: 'Waiting or failed rows that were deleted or forgotten'}
            last_key: {type: string, description: 'The last row that the run has passed, for people. A long key is cut.'}
        missed: {type: integer, format: int64, description: 'How many runs were missed in a row; `due` is that of the last one'}
        time: {type: string, format: date-time, description: 'Of the last attempt'}
        revision: {type: integer, format: int64}
        next: {type: string, format: date-time, description: 'The next attempt'}
        aborted: {type: integer, format: int64, description: 'Attempts that have aborted'}
        error: {$ref: '#/components/schemas/CallFailure'}
    DelayedCall:
      type: object
      required: [id, status, procedure, params, due, attempts, revision, aborted]
      properties:
        id: {type: string}
        status: {type: string, enum: [pending, retrying, failed]}
        procedure: {type: string}
        schedule: {type: string, description: 'The schedule that has set a row or a failed run aside. `params` then has the key of that row, or is empty.'}
        params_hidden: {type: boolean, description: 'Whether the node has withheld the params. It is present if they have the text `(hidden)`.'}
        params: {type: object, additionalProperties: true}
        due: {type: string, format: date-time}
        attempts: {type: integer, format: int64, description: 'How many attempts it gets'}
        revision: {type: integer, format: int64, description: 'Of the transaction that asked for the call'}
        stored: {type: string, description: 'The procedure, params, time, retries and sender in Base64, if they were asked for. A row that a schedule has set aside has none.'}
        next: {type: string, format: date-time, description: 'The next attempt'}
        aborted: {type: integer, format: int64, description: 'Attempts that have aborted'}
        error: {$ref: '#/components/schemas/CallFailure'}
    CallRestoration:
      type: object
      additionalProperties: false
      properties:
        stored: {type: string, description: 'That of the call in the other group. Without it, the call that `replaces` names is only deleted.'}
        revision: {type: integer, format: int64, description: 'That of the call in the other group'}
        replaces: {type: integer, format: int64, description: 'The revision of the call that must have this id now. Without it, there must be none.'}
        overdue: {type: boolean, description: 'Accept a call whose time has come'}
    CallFailure:
      type: object
      description: Why the last attempt aborted
      required: [code]
      properties:
        code: {type: string}
        step: {type: string}
        message: {type: string}
        source: {type: array, items: {$ref: '#/components/schemas/SourcePlace'}, description: 'As in a problem. A delayed call has it only if it was stored under the present schema.'}
    FileInfo:
      type: object
      required: [path, size, sha256, type, revision, modified]
      properties:
        path: {type: string}
        size: {type: integer, format: int64}
        sha256: {type: string, description: In hex}
        type: {type: string, description: The media type}
        revision: {type: integer, format: int64, description: The revision that stored the file}
        modified: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: When its retention ends}
    FilePage:
      type: object
      required: [revision, files]
      properties:
        revision: {type: integer, format: int64}
        files: {type: array, items: {$ref: '#/components/schemas/FileInfo'}}
        next: {type: string, description: 'The last path, if more files follow'}
        usage: {$ref: '#/components/schemas/FileUsage'}
    FileUsage:
      type: object
      description: 'What the prefix''s folder stores, or else the group. A page has it if the caller may read all of that.'
      required: [files, bytes, uploads, upload_bytes]
      properties:
        folder: {type: string}
        files: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        uploads: {type: integer, format: int64, description: Unfinished uploads}
        upload_bytes: {type: integer, format: int64}
        quota: {type: integer, format: int64, description: The limit of bytes plus upload_bytes}
    FileProgress:
      type: object
      required: [status, path, received]
      properties:
        status: {type: string, description: Always `incomplete`}
        path: {type: string}
        received: {type: integer, format: int64, description: 'The bytes that the upload has, which is the offset to continue at'}
        max_bytes: {type: integer, format: int64, description: 'The most bytes that the caller may send in a request, if it has a limit'}
    Upload:
      type: object
      required: [path, id, owner, received, expires]
      properties:
        path: {type: string}
        id: {type: string, description: 'Its `Idempotency-Key`'}
        owner: {type: string, description: 'The caller that began it; empty without authentication'}
        received: {type: integer, format: int64, description: The bytes that it has}
        size: {type: integer, format: int64, description: 'The size of the whole file, if it was announced'}
        expires: {type: string, format: date-time, description: 'When it is deleted, unless more data arrives'}
    UploadPage:
      type: object
      required: [revision, uploads]
      properties:
        revision: {type: integer, format: int64}
        uploads: {type: array, items: {$ref: '#/components/schemas/Upload'}}
        next: {type: string, description: 'The value of `after` for the next page, if more uploads follow'}
    UploadCancellation:
      type: object
      required: [status, path, received, revision]
      properties:
        status: {type: string, description: '`cancelled`, or `absent` if there was no such upload'}
        path: {type: string}
        received: {type: integer, format: int64, description: The bytes that were freed}
        revision: {type: integer, format: int64}
    FileRemoval:
      type: object
      required: [status, path, revision]
      properties:
        status: {type: string, description: Always `removed`}
        path: {type: string}
        revision: {type: integer, format: int64}
    ConsumerSpec:
      type: object
      properties:
        from: {$ref: '#/components/schemas/TopicPosition'}
        mode: {type: string, enum: [ordered, shared], description: The default is shared}
        lease: {$ref: '#/components/schemas/Duration'}
        attempts: {type: integer, format: int64, description: 'By default 5 with dead_letters, and otherwise unlimited'}
        dead_letters: {type: string, description: 'A declared topic'}
        filter: {type: string, description: 'An expression over value and key'}
        push: {$ref: '#/components/schemas/Push'}
        expect: {type: object, additionalProperties: true, description: 'All settings of the consumer, as GET has shown them. If it has others by now, the request fails with changed'}
        only_create: {type: boolean, description: 'If the consumer exists, the request fails with changed'}
    Consumer:
      type: object
      required: [name, topic, mode, lease, paused, waiting, leased, acknowledged, redelivered, dead]
      properties:
        name: {type: string}
        topic: {type: string}
        mode: {type: string, enum: [ordered, shared]}
        lease: {$ref: '#/components/schemas/Duration'}
        attempts: {type: integer, format: int64}
        dead_letters: {type: string}
        filter: {type: string}
        push: {$ref: '#/components/schemas/Push'}
        began: {type: string, description: 'Where it began when it was created: `end` or a revision. It is missing for the start'}
        moved: {type: string, description: 'Where its last seek has put it: `start`, `end` or a revision. It is missing if it began there too'}
        paused: {type: boolean}
        waiting: {type: integer, format: int64, description: 'Includes delayed messages, and those that the filter has not seen yet'}
        leased: {type: integer, format: int64}
        acknowledged: {type: integer, format: int64}
        redelivered: {type: integer, format: int64}
        dead: {type: integer, format: int64}
        oldest: {type: string, format: date-time, description: 'When the first unacknowledged message became due'}
        last_error: {type: string}
        broken: {type: string, description: 'How a schema change has broken its filter or its dead letters'}
        warnings: {type: array, items: {type: string}, description: 'Likely mistakes in the filter. Only the answer to a PUT has them'}
    ClusterStatus:
      type: object
      description: 'The cluster, as the node that answers sees it.'
      required: [nodes, groups]
      properties:
        cluster: {type: string}
        node: {type: string, description: 'The responding node'}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeStatus'}}
        groups: {type: array, items: {$ref: '#/components/schemas/GroupStatus'}}
        catalog: {$ref: '#/components/schemas/CatalogStatus'}
        open: {type: boolean, description: 'Other machines can reach the cluster, and authentication is off'}
        format: {$ref: '#/components/schemas/Format'}
        troubles: {type: array, items: {$ref: '#/components/schemas/Trouble'}, description: 'Sorted by severity, worst first'}
        in_doubt: {type: array, items: {$ref: '#/components/schemas/InDoubt'}, description: 'The oldest of each group; a trouble says if there are more'}
        mirrors: {type: array, items: {$ref: '#/components/schemas/MirrorStatus'}}
        latency: {$ref: '#/components/schemas/Latency'}
        backup: {$ref: '#/components/schemas/ClusterBackup'}
        moves: {type: array, items: {$ref: '#/components/schemas/Move'}, description: 'The first 20 of /v1/moves, running and blocked ones first'}
        moves_paused: {type: boolean}
    Erasure:
      type: object
      required: [group, status, revision, erased_revision, nodes, remains]
      properties:
        group: {type: string}
        status: {type: string, enum: [none, waiting, cleaning, done], description: 'It waits for the past to end, and then the nodes clean their files'}
        deleted: {type: boolean, description: 'The group no longer exists, so the erasure concerns all its data, and its revisions are 0'}
        revision: {type: integer, format: int64, description: It erases what was deleted up to this revision}
        erased_revision: {type: integer, format: int64, description: 'That of the latest erasure that is done, or 0'}
        began: {type: string, format: date-time}
        due: {type: string, format: date-time, description: When it is done at the latest if all nodes work}
        finished: {type: string, format: date-time}
        next: {type: string, format: date-time, description: 'From when on erase_every begins one, if none covers the revision yet. An idle group waits for a write'}
        overdue: {type: boolean}
        waits_for: {type: array, items: {type: string}, description: What the oldest waiting erasure waits for}
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeErasure'}}
        remains: {type: array, items: {$ref: '#/components/schemas/Remainder'}}
        keeps_id_hashes: {type: boolean, description: 'The hashes of committed ids stay, because the setting `used_ids` is keep'}
    NodeErasure:
      type: object
      required: [node, confirmed]
      properties:
        node: {type: string}
        confirmed: {type: boolean}
        detail: {type: string, description: 'What it does, or why it can''t'}
    Remainder:
      type: object
      description: A place that may still have erased data. No erasure deletes it.
      required: [kind]
      properties:
        kind: {type: string, description: 'Such as messages, backups, fork, mirror, set-aside data or absent node'}
        name: {type: string}
        node: {type: string}
        count: {type: integer, format: int64}
        until: {type: string, format: date-time, description: 'When it ends by itself, if that is known'}
        never: {type: boolean, description: It is known not to end by itself}
        do: {type: string}
    Moves:
      type: object
      required: [paused, moves, recent, modes, seen_by]
      properties:
        paused: {type: boolean}
        moves: {type: array, items: {$ref: '#/components/schemas/Move'}, description: 'Those that run, and then the next one of each group, in the order in which they begin'}
        recent: {type: array, items: {$ref: '#/components/schemas/Move'}, description: 'The latest automatic moves that have ended, the newest first'}
        modes: {type: object, additionalProperties: {type: string}, description: 'The setting moves, by group'}
        warnings: {type: array, items: {type: string}, description: 'What may surprise in the policies; only operators of the cluster get them'}
        seen_by: {type: string, description: 'The leader of the catalog, if it answers'}
        note: {type: string, description: Why another node has answered}
    Move:
      type: object
      description: A copy that goes to another node.
      required: [group, from, cause, reason, status]
      properties:
        group: {type: string}
        from: {type: string}
        to: {type: string, description: Missing if no node can take the copy}
        cause: {type: string, enum: [heal, policy, balance, operator]}
        reason: {type: string}
        status: {type: string, enum: [running, next, waiting, blocked, done, cancelled], description: 'A waiting move begins once its cause is gone, and a blocked one needs an operator'}
        detail: {type: string, description: 'Why it waits, is blocked or was cancelled'}
        do: {type: string, description: The remedy for a blocked move}
        rests: {type: boolean, description: "Balancing waits because of the group's earlier moves, usually for up to an hour"}
        due: {type: string, format: date-time, description: 'When it begins, if it only waits for that time'}
        began: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        progress: {$ref: '#/components/schemas/Progress'}
        bytes: {type: integer, format: int64, description: The size of a copy on disk}
    MovesQuestion:
      type: object
      properties:
        as: {type: string, enum: [manual, heal, balance], description: Replaces the setting moves}
        group: {type: string, description: 'The only group to which `as` applies'}
        policy: {$ref: '#/components/schemas/Policy'}
    ClusterBackup:
      type: object
      description: 'The backup that nodes with backup.cluster make of the whole cluster.'
      required: [node, when]
      properties:
        node: {type: string, description: 'The one that writes it now'}
        when: {type: string, description: 'continuous, or a schedule'}
        point: {type: string, format: date-time, description: 'All groups can be restored up to this time; absent before the first backup'}
        age_seconds: {type: integer, format: int64}
        checked: {type: string, format: date-time, description: 'When a node last read all files of the newest point, and found them right'}
        full: {type: string, format: date-time, description: 'The time of the oldest full backup that the newest point needs'}
        folder: {type: string, description: 'The folder with the newest point; only for operators'}
        note: {type: string, description: 'Why the backup has begun anew within the last day; only for operators'}
    ClusterFolder:
      type: object
      description: 'A folder with the backup of a whole cluster.'
      required: [folder, cluster, points]
      properties:
        folder: {type: string}
        cluster: {type: string, description: 'The cluster that wrote it'}
        node: {type: string, description: 'A node that has it'}
        current: {type: boolean, description: 'The nodes write to it now'}
        points: {type: integer, format: int64, description: 'The number of its points'}
        oldest: {type: string, format: date-time}
        newest: {type: string, format: date-time}
        encrypted: {type: boolean, description: 'Describes the newest point; absent if that does not say'}
        group: {$ref: '#/components/schemas/SavedLog'}
        error: {type: string, description: 'Why it can''t be read'}
    SavedLog:
      type: object
      description: 'How far the newest point in a folder has the log of the group that was asked for.'
      required: [folder, group, shard, revision]
      properties:
        folder: {type: string}
        group: {type: string}
        shard: {type: integer, format: int64, description: 'Identifies the log. A recovered or recreated group has another'}
        revision: {type: integer, format: int64}
        encrypted: {type: boolean}
        overlaps: {type: boolean, description: 'In a recovery''s plan: another folder got the same log at the same time, so this one may be a clone''s'}
    BackupPurge:
      type: object
      description: 'The result of purging a group''s past from the backups.'
      required: [group, exists, places]
      properties:
        group: {type: string}
        exists: {type: boolean, description: 'The group lives, and keeps a fresh full backup'}
        places: {type: array, items: {type: string}, description: 'The folders from which files were removed'}
        failures: {type: array, items: {type: string}, description: 'Where files of the group may be left, and what to do'}
    FullBackup:
      type: object
      description: 'The progress of a fresh full backup.'
      required: [since, node, ordered, done, folder, bytes, encrypted]
      properties:
        since: {type: string, format: date-time, description: 'No group''s full backup may be older'}
        node: {type: string, description: 'The one that writes the backup now'}
        ordered: {type: boolean, description: 'False if that node does not know of the order, as after a takeover. Repeat the order then, with `since`'}
        done: {type: boolean}
        folder: {type: string}
        bytes: {type: integer, format: int64, description: 'What that node has written since the order'}
        encrypted: {type: boolean}
        error: {type: string, description: 'Why the node fails. It keeps trying'}
    LogEnds:
      type: object
      required: [backup, time, groups]
      properties:
        backup: {type: string, description: 'The name of the folder for the backup'}
        time: {type: string, format: date-time, description: 'The groups have all that was acknowledged before it'}
        groups: {type: array, items: {$ref: '#/components/schemas/LogEnd'}}
    LogEnd:
      type: object
      required: [group, shard, first_shard]
      properties:
        group: {type: string}
        shard: {type: integer, format: int64, description: 'The number of the log'}
        first_shard: {type: integer, format: int64, description: 'Identifies the group throughout its recoveries'}
        index: {type: integer, format: int64}
        revision: {type: integer, format: int64}
        time_ms: {type: integer, format: int64}
        digest: {type: string, description: 'The running digest in Base64'}
        error: {type: string, description: 'Why the end is unknown'}
        diverged: {type: string, format: date-time, description: 'When a copy was last found to differ'}
    ClusterRestore:
      type: object
      required: [status]
      properties:
        status: {type: string, description: 'none, restoring or paused'}
        point: {type: string, description: 'The text of the point that it is restored to'}
        restored: {type: array, items: {type: string}, description: 'The groups of that point that exist'}
    RestoreStep:
      type: object
      properties:
        point: {type: string, description: 'The text of a point of the backup; the first step needs it'}
        table: {type: string, description: 'The table of the catalog that gets the rows'}
        rows: {type: array, items: {type: object, additionalProperties: true}}
        finish: {type: boolean, description: 'End the restore, once all groups exist'}
    Latency:
      type: object
      description: 'How long the available nodes took to answer single transactions in about the last five seconds. A forwarded request counts on both nodes. Only callers who may read /metrics get it.'
      properties:
        p50_ms: {type: number, format: double, description: 'Estimated from buckets; absent without transactions'}
        p99_ms: {type: number, format: double}
        unmeasured: {type: array, items: {type: string}, description: 'Nodes whose version does not report latency'}
    MirrorStatus:
      type: object
      required: [mirror, group, target, schema, phase, revision, delay_ms]
      properties:
        mirror: {type: string, description: 'The name of its task'}
        group: {type: string}
        target: {type: string}
        schema: {type: string}
        node: {type: string}
        epoch: {type: integer, format: int64}
        version: {type: integer, format: int64, description: 'That of the definition which the other members are about'}
        phase: {type: string, description: 'starting, loading, following, retrying, stopped, paused or vacant'}
        revision: {type: integer, format: int64, description: 'The one in PostgreSQL'}
        delay_ms: {type: integer, format: int64, description: 'The age of the newest time up to which that is complete'}
        table: {type: string, description: 'The table that is being loaded'}
        rows: {type: integer, format: int64, description: 'The rows of that load so far'}
        last_error: {type: string, description: 'Without values of rows'}
        row: {type: string, description: 'The key of the row that it is about. Only admins get it'}
        cause: {type: string, description: 'A message of PostgreSQL that may have values of rows. Only admins get it'}
        last_error_time: {type: string, format: date-time}
        waits_for: {type: string, description: 'After a restore or recovery: the value of `reload` that lets it go on'}
    MirrorReport:
      type: object
      required: [revision, present, equal, tables]
      properties:
        revision: {type: integer, format: int64, description: 'That of the mirror'}
        present: {type: integer, format: int64, description: 'That of the group when the comparison began'}
        equal: {type: boolean}
        tables: {type: array, items: {$ref: '#/components/schemas/MirroredTable'}}
    MirroredTable:
      type: object
      required: [table, rows, differing]
      properties:
        table: {type: string}
        rows: {type: integer, format: int64, description: 'Those of the group'}
        differing: {type: integer, format: int64}
        examples: {type: array, items: {$ref: '#/components/schemas/DifferingRow'}, description: 'The first ten'}
    DifferingRow:
      type: object
      required: [key, is]
      properties:
        key: {type: string, description: 'A list in JSON'}
        is: {type: string, description: 'missing, extra or changed in PostgreSQL'}
    Format:
      type: object
      description: 'The format of the cluster''s logs and data.'
      required: [version, newest]
      properties:
        version: {type: integer, format: int64}
        newest: {type: integer, format: int64, description: 'The latest format that all nodes support'}
        of_node: {type: integer, format: int64, description: 'The latest format of the node that answers, if that is later than newest'}
        pending: {type: array, items: {type: string}, description: 'Groups that still write an earlier one'}
        language: {type: integer, format: int64, description: The language version of new groups}
        old_languages:
          type: array
          description: Groups with an earlier language version
          items: {type: object, required: [group, language], properties: {group: {type: string}, language: {type: integer, format: int64}}}
    NodeStatus:
      type: object
      description: 'One node.'
      required: [name, status, http, version, heartbeat_age_ms]
      properties:
        name: {type: string}
        status: {type: string}
        http: {type: string}
        version: {type: string}
        time_zones: {type: string, description: 'The release of tzdata that it uses for schedules, such as 2026f'}
        reason: {type: string, description: 'Explains `status`. `code` is the short form, and `since` is when the status changed'}
        code: {type: string}
        since: {type: string, format: date-time}
        heartbeat_age_ms: {type: integer, format: int64, description: 'Time since the last heartbeat'}
        labels: {type: object, additionalProperties: {type: string}}
        os: {type: string}
        arch: {type: string}
        uptime_seconds: {type: integer, format: int64}
        cpu: {type: number, format: double, description: '`cpu`, `memory_free` and `disk_free` are fractions; absent if unknown'}
        memory_free: {type: number, format: double}
        disk_free: {type: number, format: double}
        clock_ahead_ms: {type: integer, format: int64, description: 'How far its clock is ahead of the time that the nodes agree on; absent if unknown'}
        disk_low: {type: boolean, description: 'The node lacks the disk space to accept writes'}
        dedicated: {type: string, description: 'The group that the node is reserved for, if any'}
        holds: {type: array, items: {type: string}, description: 'The tasks that the node holds, as group/task'}
        failing: {type: array, items: {$ref: '#/components/schemas/TaskFailure'}, description: 'Held tasks that fail; a long list is truncated'}
        certificate: {$ref: '#/components/schemas/CertificateStatus'}
    CertificateStatus:
      type: object
      description: 'The expiry of a node''s certificates.'
      required: [ends]
      properties:
        ends: {type: string, format: date-time, description: 'The earliest expiry'}
        soon: {type: boolean, description: 'It is time to replace it'}
        rejected: {type: string, description: 'Why the node rejects the certificate files that are on its disk now. It keeps using the previous ones.'}
    Quota:
      type: object
      description: "The limit of a group's size, and how much of it the group uses"
      required: [limit_bytes, used_bytes]
      properties:
        limit_bytes: {type: integer, format: int64}
        used_bytes: {type: integer, format: int64}
        measuring: {type: boolean, description: '`used_bytes` still lacks the data that is older than the quota'}
    GroupStatus:
      type: object
      description: 'One group as this node sees it.'
      required: [name, primary, revision, schema_version, key_window_seconds, tolerates, partitions]
      properties:
        name: {type: string}
        primary: {type: string, description: 'A node''s name; empty while there is none'}
        revision: {type: integer, format: int64}
        incarnation: {type: integer, format: int64, description: 'How often the group was rebuilt from one of its copies'}
        schema_version: {type: integer, format: int64}
        key_window_seconds: {type: integer, format: int64}
        time_ahead_ms: {type: integer, format: int64, description: 'How far the time of the group (`tx.now`) is ahead of the clocks of the nodes, if at all'}
        durability: {type: string}
        tolerates: {type: integer, format: int64, description: 'How many arbitrary members can fail now without stopping updates; -1 if updates have already stopped because the group has no majority, no primary or no disk space, or is held'}
        held: {type: string, description: 'If set, why the group accepts no changes and what to do'}
        fault: {$ref: '#/components/schemas/GroupFault'}
        full: {type: array, items: {type: string}, description: 'Nodes with a copy and a nearly full disk, if there are enough of them to block writes'}
        labels: {type: object, additionalProperties: {type: string}}
        partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        begins_after: {type: integer, format: int64, description: 'Above the revisions of the deleted groups that had this name'}
        quota: {$ref: '#/components/schemas/Quota'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}, description: 'All recoveries, newest first'}
        status: {type: string}
        reason: {type: string}
        wanted: {type: string, description: 'The node that the policies want as primary, if it is not the current one. `wanted_why` explains the difference'}
        wanted_why: {type: string}
        pinned: {type: string, description: The node that an operator has chosen as primary and not released}
        tasks: {type: array, items: {$ref: '#/components/schemas/TaskBrief'}, description: 'A limited number of tasks that have or need a holder'}
    GroupFault:
      type: object
      description: 'A transaction that triggers a bug. Affected copies store later entries without executing them.'
      required: [id, revision, reason, nodes]
      properties:
        id: {type: string, description: 'The transaction id; empty for other log entries'}
        revision: {type: integer, format: int64}
        reason: {type: string}
        nodes: {type: array, items: {type: string}, description: 'Nodes whose copies are stuck'}
    PartitionStatus:
      type: object
      description: 'One copy of a group.'
      required: [node, role, status, revision, lag]
      properties:
        node: {type: string}
        role: {type: string}
        status: {type: string}
        revision: {type: integer, format: int64}
        lag: {type: integer, format: int64}
        lag_ms: {type: integer, format: int64, description: 'For a standby: the age of the oldest revision that it lacks'}
        kind: {type: string, description: 'Data, standby or witness. A standby has data but no vote, and its `role` is joining until it has caught up. A witness votes but has no data'}
        votes: {type: boolean, description: 'The copy counts towards majorities: it has joined and was not replaced'}
        leaving: {type: boolean, description: 'The copy is being removed and wiped'}
        replaces: {type: string, description: 'The node whose copy leaves when this one votes'}
        progress: {$ref: '#/components/schemas/Progress'}
        reason: {type: string, description: 'Why the copy is not available, if known'}
        divergence: {$ref: '#/components/schemas/Divergence'}
    Progress:
      type: object
      description: 'How far a joining copy has caught up.'
      required: [revision, of]
      properties:
        revision: {type: integer, format: int64, description: 'The revision of the copy; `of` is that of the primary'}
        of: {type: integer, format: int64}
        received_bytes: {type: integer, format: int64, description: 'How much of the state has arrived; `revision` moves once all has'}
    Divergence:
      type: object
      description: 'How a copy was found to differ from the majority.'
      required: [found, kind, reason, equal_revision, revision, replica, evidence]
      properties:
        found: {type: string, format: date-time}
        kind: {type: string, description: 'The digest that showed it: running or content'}
        reason: {type: string}
        equal_revision: {type: integer, format: int64, description: 'The last revision at which the copy was known to be equal, or 0. It differed at `revision`'}
        revision: {type: integer, format: int64}
        replica: {type: integer, format: int64, description: 'The replica id; the rebuilt copy gets a new one'}
        evidence: {type: string, description: 'File on the node'}
    CatalogStatus:
      type: object
      description: 'The health of the cluster''s catalog.'
      required: [status]
      properties:
        status: {type: string, description: 'Available, or no_quorum'}
        reason: {type: string}
        voters: {type: array, items: {type: string}, description: 'The nodes that vote on it, and `away` those of them that do not answer'}
        away: {type: array, items: {type: string}}
        incarnation: {type: integer, format: int64, description: 'How often the catalog was rebuilt from one copy. `recoveries` has the details'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}}
    Recovered:
      type: object
      description: 'The record of a recovery.'
      required: [time, node, revision]
      properties:
        time: {type: string, format: date-time}
        by: {type: string}
        node: {type: string, description: '`node` and `revision` identify the copy that the group was rebuilt from'}
        revision: {type: integer, format: int64}
        backup: {type: string, description: 'The recording that the group was restored from'}
        failover: {type: string, description: 'The site that took over, if the recovery was part of a failover'}
        no_history: {type: boolean, description: 'The restore or fork has left out the history of the recording'}
        may_be_lost: {type: array, items: {$ref: '#/components/schemas/LostRevisions'}}
    History:
      type: object
      description: 'What the state of a group has besides its rows. A copy without history keeps only its files, delayed calls and unfinished runs.'
      required: [ids, messages, dead_messages, drops, failed_calls, files, delayed_calls, unfinished_runs]
      properties:
        since_revision: {type: integer, format: int64, description: 'How far back the change feed and earlier revisions reach, with deleted and replaced rows'}
        since_time: {type: string, format: date-time}
        ids: {type: integer, format: int64, description: 'Those of transactions, with their outcomes, and of messages'}
        more_ids: {type: boolean, description: 'The count has stopped at a million'}
        messages: {type: integer, format: int64}
        dead_messages: {type: integer, format: int64}
        drops: {type: integer, format: int64, description: 'Dropped tables and columns that can be restored'}
        failed_calls: {type: integer, format: int64}
        schema_change: {type: boolean, description: 'One is in progress'}
        files: {type: integer, format: int64}
        delayed_calls: {type: integer, format: int64}
        unfinished_runs: {type: integer, format: int64, description: 'Runs over a table. Each has its params and the key at which it stands'}
    LostRevisions:
      type: object
      description: 'Revisions on an unavailable copy.'
      required: [node, from, to]
      properties:
        node: {type: string}
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
    TaskBrief:
      type: object
      description: 'A task and its holder.'
      required: [task, epoch, since, reason]
      properties:
        task: {type: string}
        holder: {type: string, description: 'Empty: nobody'}
        epoch: {type: integer, format: int64}
        since: {type: string, format: date-time}
        reason: {type: string}
        why: {type: string}
    TaskFailure:
      type: object
      description: 'A task that fails on its holder.'
      required: [group, task, why]
      properties:
        group: {type: string}
        task: {type: string}
        refused: {type: boolean, description: 'The node''s configuration forbids the task. Otherwise `times` counts consecutive failures of its command or webhook'}
        times: {type: integer, format: int64}
        why: {type: string}
    Trouble:
      type: object
      description: 'Something that is wrong, what it affects, and what to do.'
      required: [severity, what]
      properties:
        severity: {type: string, description: 'Critical (requests are refused), warning or notice'}
        node: {type: string}
        group: {type: string}
        what: {type: string}
        affects: {type: string}
        do: {type: string}
        output: {type: string, description: 'The last lines of a failed task, if the caller may read its logs'}
    SchemaChange:
      type: object
      description: 'A schema change in progress. Clients do not see the new schema yet.'
      required: [change, version, state, started, rows_done]
      properties:
        change: {type: integer, format: int64, description: 'Its number in the group'}
        version: {type: integer, format: int64, description: 'The version of the schema that is still current'}
        state: {type: string, description: 'Building, built or failed'}
        started: {type: string, description: 'RFC 3339'}
        rows_done: {type: integer, format: int64, description: 'Rows scanned so far. `rows_total` is an estimate, or 0 while the rows are being counted'}
        rows_total: {type: integer, format: int64}
    SchemaPlan:
      type: object
      description: 'The effects of a schema document by path, such as tables.accounts.columns.limit or procedures.transfer.'
      properties:
        adds: {type: array, items: {type: string}}
        changes: {type: array, items: {type: string}, description: 'Such as rebuilt indexes and changed procedures'}
        drops: {type: array, items: {type: string}, description: 'Dropped with all their data'}
        renames:
          type: array
          description: Renamed with all their data
          items: {type: object, properties: {place: {type: string}, from: {type: string, description: The old name}}}
        retires:
          type: array
          description: Old names that stop working
          items: {type: object, properties: {place: {type: string}, from: {type: string, description: The old name}}}
        lost: {type: array, items: {$ref: '#/components/schemas/SchemaLoss'}, description: 'The data that is dropped or deleted'}
        passes: {type: array, items: {$ref: '#/components/schemas/SchemaPass'}}
        dependants: {type: array, items: {$ref: '#/components/schemas/SchemaDependant'}, description: 'What the change breaks, up to 1,000 of them'}
        breaches:
          type: array
          description: How the change would let a role do more than its conditions say, or the edits of roles and policies that a switch needs. Only a refusal has them.
          items:
            type: object
            required: [detail]
            properties:
              role: {type: string, description: Missing if the caller may not read roles}
              policies: {type: array, items: {type: string}, description: One of these policies needs the edit}
              detail: {type: string, description: 'The place, the problem and the edit'}
        more_dependants: {type: integer, format: int64, description: How many the list leaves out}
        warnings: {type: array, items: {type: string}, description: What the change does that may be unexpected; each starts with its place}
    SchemaDependant:
      type: object
      description: 'Something outside of the schema that a change breaks.'
      required: [kind, detail]
      properties:
        kind: {type: string, description: 'One of role, delayed_calls, schedule, consumer, messages, topic, column, run, callers and feed'}
        name: {type: string, description: 'Only admins of the whole cluster see the names of roles'}
        count: {type: integer, format: int64, description: 'Of the calls, runs or messages, or of the roles that are not named'}
        detail: {type: string}
    SchemaLoss:
      type: object
      description: 'A table, a column or a topic that loses data.'
      required: [place, rows, all]
      properties:
        place: {type: string}
        deletes: {type: string, description: 'Which rows are deleted for good. A drop has no such field'}
        expired: {type: integer, format: int64, description: 'Counted rows that a new expiry deletes at once'}
        rows: {type: integer, format: int64, description: 'Affected rows that were counted'}
        all: {type: boolean, description: 'The count is complete'}
    Dropping:
      type: object
      description: 'Details about a schema or a deletion that would drop data.'
      required: [schema, revision, log_from_start]
      properties:
        schema: {type: integer, format: int64, description: 'The current schema version. Send it as If-Match to drop no more than the plan lists'}
        revision: {type: integer, format: int64, description: 'The current revision, which still has the data'}
        log_from_start: {type: boolean, description: 'The copy''s log has the whole history, so `lockstep group fork` can restore any revision'}
        kept: {type: boolean, description: '`lockstep schema restore` can bring the data back for a day'}
    SchemaPass:
      type: object
      description: 'A table that a change must scan.'
      required: [table, for, rows, all]
      properties:
        table: {type: string}
        for: {type: array, items: {type: string}, description: 'The new indexes and checks'}
        rows: {type: integer, format: int64, description: 'Rows that were scanned'}
        all: {type: boolean, description: 'The whole table was scanned'}
    Node:
      type: object
      description: 'One node.'
      required: [name, id, status, http, raft, version, os, arch, primaries, partitions]
      properties:
        name: {type: string}
        id: {type: string}
        status: {type: string, description: 'Available, unavailable, draining or drained; removed in the response to a removal'}
        http: {type: string}
        raft: {type: string}
        version: {type: string}
        os: {type: string}
        arch: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        dedicated: {type: string, description: 'The group that the node is reserved for'}
        evacuating: {type: boolean, description: 'Its copies are moving to other nodes, or to `successor` if that is set. With `removing`, the node then leaves the cluster'}
        removing: {type: boolean}
        successor: {type: string}
        catalog: {type: string, description: 'Its role in the system group: leader, voter or follower'}
        primaries: {type: array, items: {type: string}, description: 'The groups that it leads. `partitions` lists those that it has a copy of'}
        partitions: {type: array, items: {type: string}}
        blocked: {type: array, items: {type: string}, description: 'Why draining makes no progress'}
        misplaced: {type: array, items: {type: string}, description: 'After a change of labels: the copies that they forbid'}
        admitted: {type: array, items: {type: string}, description: 'After a change of labels: the groups that no longer exclude the node'}
    NodeChange:
      type: object
      description: 'Changes to a node. Omitted fields stay unchanged.'
      properties:
        dedicated: {type: string, nullable: true}
        labels: {type: object, additionalProperties: {type: string, nullable: true}, description: 'Overrides of the configured labels; null removes an override'}
    GroupSpec:
      type: object
      description: 'A group to create.'
      required: [name]
      properties:
        name: {type: string}
        nodes: {type: array, items: {type: string}}
        copies: {type: integer, format: int64}
        labels: {type: object, additionalProperties: {type: string}}
        settings: {type: object, additionalProperties: true}
        overrule_policy: {type: boolean, description: 'Admits nodes that the policy for copy excludes, but none without room. The audit log records it'}
    PartitionSpec:
      type: object
      description: 'A copy to add.'
      required: [node]
      properties:
        node: {type: string}
        replaces: {type: string, description: 'The node whose copy of the group leaves when this one votes'}
        from: {type: string, description: 'Another group that the node leaves'}
        kind: {type: string, enum: [data, standby], description: 'A standby has no vote, and needs format 7. The default is the kind of the replaced copy, or else data'}
        overrule_policy: {type: boolean, description: 'Admits nodes that the policy for copy excludes, but none without room. The audit log records it'}
    PartitionChange:
      type: object
      description: 'The kind that a copy gets.'
      required: [kind]
      properties:
        kind: {type: string, enum: [data, standby], description: 'A standby has no vote, and needs format 7'}
    Removal:
      type: object
      description: 'The progress of removing copies.'
      required: [group, status]
      properties:
        group: {type: string}
        node: {type: string}
        status: {type: string, description: 'Removed, or removing'}
        waiting: {type: array, items: {type: string}, description: 'Nodes that have not wiped their copy. Unavailable nodes do so when they return'}
        lost: {type: string, description: 'The writes of a deleted group that the backup may lack'}
    Handover:
      type: object
      description: 'The result of a planned handover.'
      required: [name, primary, revision, schema_version, key_window_seconds, tolerates, partitions, from, changed, pause_ms]
      properties:
        name: {type: string}
        primary: {type: string, description: 'A node''s name; empty while there is none'}
        revision: {type: integer, format: int64}
        incarnation: {type: integer, format: int64, description: 'How often the group was rebuilt from one of its copies'}
        schema_version: {type: integer, format: int64}
        key_window_seconds: {type: integer, format: int64}
        time_ahead_ms: {type: integer, format: int64, description: 'How far the time of the group (`tx.now`) is ahead of the clocks of the nodes, if at all'}
        durability: {type: string}
        tolerates: {type: integer, format: int64, description: 'How many arbitrary members can fail now without stopping updates; -1 if updates have already stopped because the group has no majority, no primary or no disk space, or is held'}
        held: {type: string, description: 'If set, why the group accepts no changes and what to do'}
        fault: {$ref: '#/components/schemas/GroupFault'}
        full: {type: array, items: {type: string}, description: 'Nodes with a copy and a nearly full disk, if there are enough of them to block writes'}
        labels: {type: object, additionalProperties: {type: string}}
        partitions: {type: array, items: {$ref: '#/components/schemas/PartitionStatus'}}
        schema_change: {$ref: '#/components/schemas/SchemaChange'}
        begins_after: {type: integer, format: int64, description: 'Above the revisions of the deleted groups that had this name'}
        quota: {$ref: '#/components/schemas/Quota'}
        recoveries: {type: array, items: {$ref: '#/components/schemas/Recovered'}, description: 'All recoveries, newest first'}
        status: {type: string}
        reason: {type: string}
        wanted: {type: string, description: 'The node that the policies want as primary, if it is not the current one. `wanted_why` explains the difference'}
        wanted_why: {type: string}
        pinned: {type: string, description: The node that an operator has chosen as primary and not released}
        tasks: {type: array, items: {$ref: '#/components/schemas/TaskBrief'}, description: 'A limited number of tasks that have or need a holder'}
        from: {type: string, description: 'The previous primary'}
        changed: {type: boolean, description: 'False if the node was already primary'}
        pause_ms: {type: number, format: double, description: 'How long the group''s transactions waited, in milliseconds'}
    VerifyReport:
      type: object
      description: 'Compares a group''s copies at one revision.'
      required: [group, revision, equal, partitions]
      properties:
        group: {type: string}
        revision: {type: integer, format: int64}
        equal: {type: boolean}
        partitions: {type: array, items: {$ref: '#/components/schemas/VerifiedCopy'}}
    VerifiedCopy:
      type: object
      description: 'One copy''s digest, or why there is none.'
      required: [node, revision]
      properties:
        node: {type: string}
        revision: {type: integer, format: int64}
        digest: {type: string}
        error: {type: string}
    RecoveryPlan:
      type: object
      description: 'A proposed recovery for an operator to approve.'
      required: [group, token, node, revision, unapplied, copies, may_be_lost, warnings]
      properties:
        group: {type: string}
        token: {type: string, description: 'Identifies the plan. Sending it back executes the plan, unless the facts have changed'}
        may_revive_access: {type: boolean, description: 'Revoked tokens may work again, which the order must confirm'}
        takes_choices: {type: boolean, description: 'Missing at a node before version 0.2.0, which refuses `keep_sequences` and `revive_access`, and moves no sequence'}
        node: {type: string, description: 'The node with the copy to rebuild from: the reachable one that would win an election'}
        revision: {type: integer, format: int64, description: 'The applied revision of that copy. `unapplied` counts its later log entries, which are applied first'}
        unapplied: {type: integer, format: int64}
        copies: {type: array, items: {$ref: '#/components/schemas/SurvivingCopy'}, description: 'All copies. Unavailable ones have their last known state'}
        may_be_lost: {type: array, items: {$ref: '#/components/schemas/LostRevisions'}, description: 'Revisions that only unavailable copies are known to have'}
        saved: {$ref: '#/components/schemas/SavedLog'}
        warnings: {type: array, items: {type: string}, description: 'Warnings for the operator'}
    SurvivingCopy:
      type: object
      description: 'A copy of a group without a majority.'
      required: [node, status, kind, revision]
      properties:
        node: {type: string}
        status: {type: string, description: 'Available, unavailable, diverged, replaced (while its node was down, so it lacks later updates) or none (it has no data)'}
        kind: {type: string}
        revision: {type: integer, format: int64}
        last_term: {type: integer, format: int64, description: '`last_term` and `last_index` identify its last log entry'}
        last_index: {type: integer, format: int64}
        last_heard: {type: string, format: date-time, description: 'The last contact with an unavailable copy'}
    RecoveryOrder:
      type: object
      description: 'The approval of a plan.'
      required: [token]
      properties:
        token: {type: string}
        by: {type: string, description: 'Who decided, for the record'}
        resume: {type: boolean, description: 'Leave schedules, delayed calls and push consumers running. By default they are paused, because they could repeat what was lost'}
        keep_sequences: {type: boolean, description: 'Don''t let sequences jump by a million, although they may then issue a number twice'}
        revive_access: {type: boolean, description: 'Confirms that revoked tokens may work again. It is required if the plan has `may_revive_access`'}
    RecoveryResult:
      type: object
      description: 'A group that was rebuilt.'
      required: [group, status, node, incarnation, revision]
      properties:
        group: {type: string}
        status: {type: string, description: 'Recovered, or recovering'}
        node: {type: string}
        incarnation: {type: integer, format: int64, description: 'How often the group was rebuilt. Each recovery skips a million revisions'}
        revision: {type: integer, format: int64}
    SiteStatus:
      type: object
      description: 'The sites of a cluster, as one node sees them.'
      required: [active, standby, failovers, pending, sites, groups]
      properties:
        active: {type: string, description: 'The site that votes. It and `standby` are empty if the cluster has no standby'}
        standby: {type: string}
        failovers: {type: integer, format: int64, description: 'Grows with each failover, and is 0 before the first'}
        fenced: {type: string, description: 'If set, why this node takes no part in its groups, and what to do'}
        pending: {type: array, items: {type: string}, description: 'What does not match the sites yet. It is empty once a change is complete'}
        sites: {type: array, items: {$ref: '#/components/schemas/Site'}}
        groups: {type: array, items: {$ref: '#/components/schemas/StandbyGroup'}}
    Site:
      type: object
      description: 'The nodes with one value of the label `site`.'
      required: [name, nodes]
      properties:
        name: {type: string, description: 'Empty for the nodes without that label'}
        nodes: {type: array, items: {type: string}}
        away: {type: array, items: {type: string}, description: 'Those of `nodes` that do not answer'}
    StandbyGroup:
      type: object
      description: 'How far the standby site is behind in one group.'
      required: [group, revision, copies, lag, lag_ms]
      properties:
        group: {type: string}
        revision: {type: integer, format: int64}
        copies: {type: integer, format: int64, description: 'The copies in the site that answer and have caught up once'}
        node: {type: string, description: 'The node with the best copy in the site, if there is one'}
        lag: {type: integer, format: int64, description: 'The revisions that this copy lacks'}
        lag_ms: {type: integer, format: int64, description: 'The age of the oldest of them'}
        reason: {type: string, description: 'Why the site has no copy, or why the figures are old'}
    FailoverPlan:
      type: object
      description: 'A proposed failover for an operator to approve.'
      required: [site, token, groups, warnings]
      properties:
        site: {type: string}
        token: {type: string, description: 'Identifies the plan. It is empty if the site is active already'}
        may_revive_access: {type: boolean, description: 'Revoked tokens may work again, which the order must confirm'}
        takes_choices: {type: boolean, description: 'Missing at a node before version 0.2.0, which refuses `keep_sequences` and `revive_access`, and moves no sequence'}
        groups: {type: array, items: {$ref: '#/components/schemas/KeptGroup'}, description: 'The catalog, named system, and each group of which the site has a copy'}
        warnings: {type: array, items: {type: string}}
    KeptGroup:
      type: object
      description: 'How much of a group a failover keeps at least.'
      required: [group, node, revision]
      properties:
        group: {type: string}
        node: {type: string, description: 'The node with the copy to rebuild from'}
        revision: {type: integer, format: int64}
        time: {type: string, format: date-time, description: 'The time of that revision'}
        unapplied: {type: integer, format: int64, description: 'Later entries in that copy''s log, which are kept too'}
        heard: {type: integer, format: int64, description: 'The highest revision that the lost site has reported, if that is higher'}
    FailoverOrder:
      type: object
      description: 'The approval of a failover plan.'
      required: [token]
      properties:
        token: {type: string}
        by: {type: string, description: 'Who decided, for the record'}
        resume: {type: boolean, description: 'Leave schedules, delayed calls and push consumers running. By default they are paused, because they could repeat what was lost'}
        keep_sequences: {type: boolean, description: 'Don''t let sequences jump by a million, although they may then issue a number twice'}
        revive_access: {type: boolean, description: 'Confirms that revoked tokens may work again. It is required if the plan has `may_revive_access`'}
    Overridden:
      type: object
      description: 'The nodes whose fence an operator has opened.'
      required: [site, nodes]
      properties:
        site: {type: string}
        nodes: {type: array, items: {type: string}}
    TokenList:
      type: object
      description: 'The join tokens without their secrets.'
      required: [required, tokens]
      properties:
        required: {type: boolean, description: 'Nodes need a token to join'}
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
      description: 'A new join token. Its secret is shown only once.'
      required: [token, id, made]
      properties:
        token: {type: string}
        id: {type: string}
        made: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        expired: {type: boolean}
    Task:
      type: object
      description: 'A task and its current and past holders.'
      required: [task, group, kind, status, holder, epoch, history]
      properties:
        task: {type: string}
        group: {type: string}
        kind: {type: string, description: 'Application, push, or the name of a task that every group has'}
        status: {type: string, description: 'Assigned or unassigned'}
        holder: {type: string, description: 'A node; empty if unassigned'}
        epoch: {type: integer, format: int64, description: 'The epoch of the last assignment, or 0 if there was none'}
        since: {type: string, format: date-time, description: '`since`, `reason` and `why` describe the last assignment'}
        reason: {type: string}
        why: {type: string}
        holders: {type: array, items: {$ref: '#/components/schemas/TaskHolder'}, description: 'The slots of a task with several holders'}
        version: {type: integer, format: int64, description: '`version` and the definition are set for application tasks'}
        labels: {type: object, additionalProperties: {type: string}}
        payload: {description: 'Any JSON, for use by the application'}
        run: {type: array, items: {type: string}, description: 'A command and its arguments, which the node''s configuration must allow. `webhook` is the alternative. With neither, the application watches who holds the task'}
        webhook: {type: string}
        restart: {type: string, description: 'When to restart a command that has exited: always (the default), on-failure or never'}
        stop_timeout: {type: string, description: 'Time between SIGTERM and SIGKILL; 10s by default'}
        health: {$ref: '#/components/schemas/TaskHealth'}
        role: {type: string, description: 'The role of the token that the command gets in `LOCKSTEP_TOKEN`'}
        env: {type: object, additionalProperties: {type: string}, description: 'Variables for the command. Nodes need the setting `tasks.deployed`'}
        secrets: {type: object, additionalProperties: {type: string}, description: 'Variables, each with the name of a secret in the node''s configuration. A new name that no node has is refused'}
        program: {$ref: '#/components/schemas/TaskProgram'}
        mirror: {$ref: '#/components/schemas/TaskMirror'}
        healthy_for: {type: string, description: 'How long a new version must stay healthy on each holder; 10s by default'}
        verify: {type: array, items: {type: string}, description: 'A command that must then exit with 0'}
        healthy_within: {type: string, description: 'The time that each holder has for all that, including the download; 5m by default'}
        deployed: {type: string, description: 'The id of the version that the definition belongs to'}
        rollout: {$ref: '#/components/schemas/TaskRollout'}
        execution: {$ref: '#/components/schemas/TaskExecution'}
        runs: {type: array, items: {$ref: '#/components/schemas/TaskRun'}, description: 'The latest runs of verify or backup, newest first. `schedule` is a cron expression in UTC, or empty if the task only runs on request'}
        schedule: {type: string}
        stale: {type: boolean, description: 'No majority of the group could confirm this'}
        history: {type: array, items: {$ref: '#/components/schemas/TaskAssignment'}, description: 'The latest assignments, oldest first'}
        truncated: {type: array, items: {type: string}, description: 'Which of `runs` and `history` may omit older entries'}
        warnings: {type: array, items: {type: string}, description: 'Valid but probably unintended settings, such as a command without a role while authentication is on. Only the answer to a PUT has them'}
    SetAsideList:
      type: object
      description: 'Data from before a failover.'
      required: [copies]
      properties:
        copies: {type: array, items: {$ref: '#/components/schemas/SetAside'}}
        missing: {type: array, items: {type: string}, description: 'Nodes that did not answer, or are still setting their data aside'}
    SetAside:
      type: object
      description: 'A node''s data of a group, with revisions that the cluster may lack.'
      required: [group, node, failover, kept_revision, last_revision]
      properties:
        group: {type: string}
        node: {type: string}
        id: {type: string, description: 'The same for the copies that were given up together'}
        cause: {type: string, enum: [failover, recovery, divergence]}
        failover: {type: integer, format: int64, description: 'The number of the failover that gave it up, or 0'}
        kept_revision: {type: integer, format: int64, description: 'The last revision that the cluster has too'}
        kept_at_least: {type: boolean, description: 'The cluster may have a few more, or other transactions under the next revisions'}
        unknown_group: {type: boolean, description: 'The cluster has kept nothing of the group'}
        last_revision: {type: integer, format: int64}
        error: {type: string, description: 'Why the data can''t be read'}
        incomplete: {type: string, description: 'Why the data lacks the end of its log'}
    Salvage:
      type: object
      description: 'A page of the transactions that only set-aside data has.'
      required: [from, transactions]
      properties:
        from: {$ref: '#/components/schemas/SetAside'}
        fork: {type: string}
        transactions: {type: array, items: {$ref: '#/components/schemas/LostTransaction'}}
        next: {type: integer, format: int64, description: 'The `after` of the next page. The last page has none'}
        notes: {type: array, items: {type: string}, description: 'What the list lacks'}
        missing: {type: array, items: {type: string}, description: 'Nodes that did not answer, or are still setting their data aside'}
    LostTransaction:
      type: object
      description: 'An event of the change feed, with its caller.'
      required: [revision, time, id, changes, emitted]
      properties:
        revision: {type: integer, format: int64}
        time: {type: string, format: date-time}
        id: {type: string}
        caller: {type: string}
        changes: {type: array, items: {$ref: '#/components/schemas/RowChange'}}
        emitted: {type: array, items: {type: object, required: [topic, value], properties: {topic: {type: string}, value: {nullable: true}}}}
    BackupList:
      type: object
      description: 'Backups and their locations.'
      required: [cluster, backups, places]
      properties:
        cluster: {type: string, description: 'This cluster, as its backups name it'}
        backups: {type: array, items: {$ref: '#/components/schemas/Backup'}}
        places: {type: array, items: {$ref: '#/components/schemas/BackupPlace'}}
        clusters: {type: array, items: {$ref: '#/components/schemas/ClusterFolder'}, description: 'Backups of whole clusters, the newest first'}
        missing: {type: array, items: {type: string}, description: 'Nodes that did not answer'}
    Backup:
      type: object
      description: 'One backup, or the log between two.'
      required: [name, group, time, bytes, place, node]
      properties:
        name: {type: string}
        group: {type: string}
        time: {type: string, format: date-time}
        bytes: {type: integer, format: int64}
        log: {type: boolean, description: 'A log that can restore any time since the previous backup. It requires that backup'}
        cluster: {type: string, description: 'The cluster that created it. If absent, no cluster deletes it'}
        shard: {type: integer, format: int64, description: 'Identifies the group''s log in that cluster. A recreated group has a different one'}
        place: {type: string, description: 'A folder of the node, or s3://BUCKET/PREFIX'}
        node: {type: string, description: 'A node that has it'}
    BackupPlace:
      type: object
      description: 'A folder or a bucket in which nodes keep backups.'
      required: [place, nodes, encrypts]
      properties:
        place: {type: string}
        nodes: {type: array, items: {type: string}}
        encrypts: {type: boolean, description: 'New backups are encrypted'}
        error: {type: string, description: 'Why it can''t be listed'}
    BackupCheck:
      type: object
      description: 'A backup whose checksums are all correct.'
      required: [name, node, group, from, to, time, transactions]
      properties:
        name: {type: string}
        node: {type: string, description: 'The node that read it'}
        group: {type: string}
        log: {type: boolean}
        from: {type: integer, format: int64, description: '`from` and `to` are revisions; `time` belongs to the last one'}
        to: {type: integer, format: int64}
        time: {type: string, format: date-time}
        transactions: {type: integer, format: int64}
    TaskHolder:
      type: object
      description: 'One slot of a task with several holders.'
      required: [slot, holder, epoch, since, reason]
      properties:
        slot: {type: string, description: 'Its name in the log and in expect_task: task, task#2 …'}
        holder: {type: string}
        epoch: {type: integer, format: int64}
        since: {type: string, format: date-time}
        reason: {type: string}
        why: {type: string}
        execution: {$ref: '#/components/schemas/TaskExecution'}
    TaskAssignment:
      type: object
      description: 'One assignment.'
      required: [holder, epoch, since, reason]
      properties:
        slot: {type: string, description: 'For a task with several holders; absent for the first slot'}
        holder: {type: string, description: 'Empty if the task was unassigned'}
        epoch: {type: integer, format: int64}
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
        text: {type: string, description: 'The task''s secrets and its token are replaced with `***`'}
        version: {type: integer, format: int64, description: 'For a deployed task: the version of the definition that the line belongs to'}
    TaskDefinition:
      type: object
      description: 'The definition of an application task.'
      required: [group]
      properties:
        group: {type: string}
        labels: {type: object, additionalProperties: {type: string}}
        payload: {description: 'Any JSON, for use by the application'}
        run: {type: array, items: {type: string}, description: 'A command and its arguments, which the node''s configuration must allow. `webhook` is the alternative. With neither, the application watches who holds the task'}
        webhook: {type: string}
        restart: {type: string, description: 'When to restart a command that has exited: always (the default), on-failure or never'}
        stop_timeout: {type: string, description: 'Time between SIGTERM and SIGKILL; 10s by default'}
        health: {$ref: '#/components/schemas/TaskHealth'}
        role: {type: string, description: 'The role of the token that the command gets in `LOCKSTEP_TOKEN`'}
        env: {type: object, additionalProperties: {type: string}, description: 'Variables for the command. Nodes need the setting `tasks.deployed`'}
        secrets: {type: object, additionalProperties: {type: string}, description: 'Variables, each with the name of a secret in the node''s configuration. A new name that no node has is refused'}
        program: {$ref: '#/components/schemas/TaskProgram'}
        mirror: {$ref: '#/components/schemas/TaskMirror'}
        healthy_for: {type: string, description: 'How long a new version must stay healthy on each holder; 10s by default'}
        verify: {type: array, items: {type: string}, description: 'A command that must then exit with 0'}
        healthy_within: {type: string, description: 'The time that each holder has for all that, including the download; 5m by default'}
    TaskMirror:
      type: object
      description: 'Makes the task keep a copy of its group in PostgreSQL. It needs a `role`.'
      required: [target]
      properties:
        target: {type: string, description: 'A name in the nodes'' setting `tasks.mirror_targets`'}
        schema: {type: string, description: 'The group''s name by default'}
        tables: {type: array, items: {type: string}, description: 'All by default'}
        round_times: {type: boolean, description: 'Round nanoseconds to microseconds'}
        replace_nul: {type: boolean, description: 'Write U+FFFD for NUL'}
        paused: {type: boolean}
        reload: {type: string, description: 'The `waits_for` of its status lets it replace all rows'}
    TaskProgram:
      type: object
      description: 'The code of a deployed task. Store its content first, as the file `$tasks/TASK/programs/SHA256` of the group.'
      required: [sha256]
      properties:
        sha256: {type: string}
        archive: {type: string, description: 'One of tar, tar.gz and zip. Leave it out for a single executable'}
    TaskVersions:
      type: object
      required: [task, group, versions]
      properties:
        task: {type: string}
        group: {type: string}
        versions: {type: array, items: {$ref: '#/components/schemas/TaskVersion'}}
    TaskVersion:
      type: object
      required: [id, stored, bytes, status, definition]
      properties:
        id: {type: string, description: The SHA-256 of the definition without its group}
        stored: {type: string, format: date-time, description: When it was last deployed}
        bytes: {type: integer, format: int64, description: The size of its program}
        status: {type: string, enum: [current, former, rolling_out, failed, earlier, stored]}
        definition: {$ref: '#/components/schemas/TaskDefinition'}
    TaskRollout:
      type: object
      description: 'How a version of a deployed task replaces another.'
      required: [id, to, status, started]
      properties:
        id: {type: integer, format: int64}
        from: {type: string, description: 'The former version, unless this is the first'}
        to: {type: string}
        status: {type: string, description: 'Running, done, returning (it has failed, and holders get the former version back) or failed'}
        started: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        passed: {type: array, items: {type: string}, description: 'The slots where the new version has passed'}
        slot: {type: string, description: 'The slot that changes now'}
        why: {type: string, description: 'What it waits for, or why it has failed'}
        node: {type: string}
        output: {type: array, items: {type: string}, description: 'The last lines of the failed version. Only operators see them'}
        down: {type: string, description: 'The slots where the former version has returned and does not stay up, with the reasons. It is absent again once they do'}
    TaskHealth:
      type: object
      description: 'A health check for a running command.'
      properties:
        http: {type: string, description: 'A URL that must return 2xx or 3xx. Alternatively, `run` is a command that must exit with 0'}
        run: {type: array, items: {type: string}}
        interval: {type: string, description: 'Time between checks (5s). Each takes at most `timeout` (1s), and `failures` (3) consecutive failures restart the command. The first check runs after `delay` (one `interval`)'}
        timeout: {type: string}
        failures: {type: integer, format: int64}
        delay: {type: string}
    TaskExecution:
      type: object
      description: 'A node''s report on a task that it holds or is releasing.'
      required: [group, task, epoch, phase, since]
      properties:
        group: {type: string}
        task: {type: string}
        epoch: {type: integer, format: int64}
        phase: {type: string}
        detail: {type: string, description: 'Why, and what to do'}
        since: {type: string, format: date-time}
        pid: {type: integer, format: int64}
        restarts: {type: integer, format: int64, description: 'Since it was assigned'}
        failures: {type: integer, format: int64, description: 'Consecutive failures of the command or webhook'}
        exit: {type: string, description: 'How the command ended last'}
        next: {type: string, format: date-time, description: 'When it is started or called again'}
        health: {type: string, description: 'Healthy or unhealthy, as last checked'}
        unproven: {type: boolean, description: 'The command has yet to stay healthy for `healthy_for`, or has failed for good before that'}
        version: {type: integer, format: int64, description: 'Of the definition that runs, or is to run next'}
        trial: {type: string, description: 'The verdict on a new version: running, passed or failed'}
        trial_detail: {type: string, description: 'Why it has failed, or what it waits for'}
    TaskRun:
      type: object
      description: 'One run of a job.'
      required: [id, group, task, node, epoch, by, started, status]
      properties:
        id: {type: integer, format: int64}
        group: {type: string}
        task: {type: string}
        node: {type: string}
        epoch: {type: integer, format: int64, description: 'The epoch under which the task was held, or 0 if it had no holder'}
        by: {type: string}
        started: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        status: {type: string}
        detail: {type: string, description: 'The error or the progress'}
        result: {}
    PolicyResult:
      type: object
      description: 'The result of storing a policy.'
      required: [policy, version, created, changed, dry_run, document]
      properties:
        policy: {type: string}
        version: {type: integer, format: int64, description: 'The current version, or 0 if there is none'}
        created: {type: boolean, description: 'There was none before'}
        changed: {type: boolean, description: 'False if the same policy was already stored'}
        dry_run: {type: boolean}
        warnings: {type: array, items: {type: string}}
        lifts: {type: array, items: {type: string}, description: The requires that end for existing groups}
        document: {description: 'The policy with defaults filled in'}
    Explanation:
      type: object
      description: 'The reasons for a placement decision.'
      required: [task, kind, choice, reason, policy, candidates]
      properties:
        group: {type: string}
        task: {type: string}
        kind: {type: string}
        choice: {type: string, description: 'Empty: nobody'}
        choices: {type: array, items: {type: string}, description: 'Set if there are several holders or slots'}
        holder: {type: string}
        best: {type: string, description: 'The best candidate, ignoring hold and margin'}
        reason: {type: string}
        cause: {type: string, description: 'The cause of a change'}
        policy: {type: string}
        hold: {type: string}
        margin: {type: number, format: double}
        candidates: {type: array, items: {$ref: '#/components/schemas/CandidateExplanation'}}
        not_used: {type: array, items: {$ref: '#/components/schemas/NotUsed'}}
    CandidateExplanation:
      type: object
      description: 'The evaluation of one candidate.'
      required: [node, eligible, score, require, prefer]
      properties:
        node: {type: string}
        eligible: {type: boolean}
        score: {type: number, format: double}
        reason: {type: string, description: 'Why it is not eligible'}
        require: {type: array, items: {$ref: '#/components/schemas/RequireExplained'}}
        prefer: {type: array, items: {$ref: '#/components/schemas/PreferExplained'}}
    RequireExplained:
      type: object
      description: 'The result of one require expression.'
      required: [expr]
      properties:
        expr: {type: string}
        value: {}
        error: {type: string}
    PreferExplained:
      type: object
      description: 'The result of one prefer expression.'
      required: [expr, weight, points]
      properties:
        expr: {type: string}
        weight: {type: number, format: double}
        value: {}
        points: {type: number, format: double, description: 'What it adds to the score'}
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
      description: 'A reason why a node is not ready.'
      required: [code, detail]
      properties:
        code: {type: string, description: 'Starting, draining, no_primary …'}
        group: {type: string}
        detail: {type: string}
