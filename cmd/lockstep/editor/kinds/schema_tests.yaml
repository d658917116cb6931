schema_tests:
  doc: "Tests for lockstep schema test."
  required: [schema, tests]
  fields:
    schema: {anyOf: [{type: string}, {is: schema}], doc: "A file or folder relative to this file, or the schema itself."}
    language: {type: [integer, string], doc: "The language version. The default is the newest that accepts the schema."}
    time: &time {type: string, doc: "The first tx.now. The default is 2026-01-01T00:00:00Z."}
    seed: &seed {is: text, doc: "Any text. It seeds tx.uuid and tx.random."}
    given: &given {type: [object, "null"], additionalProperties: {is: rows}, doc: "Rows that exist at the start, by table. They have plain values."}
    tests:
      doc: "The tests. Each begins from a fresh state."
      type: [array, "null"]
      items:
        required: [name]
        fields:
          name: {is: text, doc: "What the test shows."}
          time: *time
          seed: *seed
          given: *given
          transactions: {type: [array, "null"], items: {is: action}, doc: "What happens, in order."}
          rows: {is: expected_rows, doc: "The rows at the end, by table."}

rows: {type: [array, "null"], items: {type: object}}
expected_rows:
  type: [object, "null"]
  additionalProperties:
    doc: "A list of all rows, or has and lacks."
    type: [array, object, "null"]
    items: {type: object}
    fields:
      has: {is: rows, doc: "Rows that must exist."}
      lacks: {is: rows, doc: "Rows that must not exist."}

action:
  fields:
    procedure: &procedure {is: text, doc: "The procedure to call."}
    params: &params {type: [object, "null"], doc: "Plain values by name."}
    body: &body {type: string, doc: "Instead of a procedure: the transaction's own steps, as text."}
    steps: &steps {is: steps, doc: "Instead of body: the steps as a list."}
    return: &return {is: expr, doc: "With steps: an expression for the result."}
    types: &types {type: [object, "null"], additionalProperties: {is: type}, doc: "With body or steps: the types of params."}
    query: {fields: {procedure: *procedure, params: *params, body: *body, steps: *steps, return: *return, types: *types}, doc: "A query instead of a transaction."}
    id: {is: text, doc: "tx.id. The default is t1, t2 and so on."}
    after: {is: text, doc: "The time that passes first, such as 5m. Timers run meanwhile."}
    wait: {is: text, doc: "Only lets time pass, such as 31d. Timers run meanwhile."}
    assign: {is: text, doc: "Assigns this task, under the epochs 1, 2 and so on."}
    caller:
      doc: "What expressions see as caller: a name, or an object."
      type: [string, number, boolean, object]
      fields:
        name: {is: text, doc: "caller.name"}
        roles: {type: [array, "null"], items: {is: text}, doc: "caller.roles. They restrict nothing: role does."}
        user: {is: text, doc: "caller.user"}
        claims: {type: object, doc: "caller.claims"}
        role: {is: text, doc: "The file of a role. The caller has only its rights."}
    consumer:
      doc: "Creates or changes a consumer."
      required: [topic, name]
      fields:
        topic: &topic {is: text, doc: "The name of the topic."}
        name: &consumer {is: text, doc: "The name of the consumer."}
        mode: {is: text, examples: [shared, ordered], doc: "How workers share the messages."}
        lease: {is: text, doc: "How long a worker has for a message, such as 30s."}
        attempts: {type: [integer, string], doc: "How often a message is delivered at most."}
        dead_letters: {is: text, doc: "The topic for messages without attempts left."}
        filter: {is: text, doc: "A condition on value and key."}
    append:
      doc: "Appends a message to a topic."
      required: [topic, value]
      fields:
        topic: *topic
        value: {doc: "The message."}
        key: {is: text, doc: "Messages with the same key are delivered in order."}
        id: {is: text, doc: "The id of the message."}
        delay: {is: text, doc: "Hides the message from consumers for this long."}
    receive:
      doc: "Receives messages. In later params, $receipt1 is the receipt of the test's first one."
      required: [topic, consumer]
      fields:
        topic: *topic
        consumer: *consumer
        max: {type: [integer, string], doc: "The most messages."}
    expect:
      doc: "The outcome. Without expect, a transaction must commit. --update fills in an empty one."
      type: [object, "null"]
      fields:
        status: {is: text, examples: [committed, answered, aborted, refused], doc: "committed (for a query: answered), aborted or refused."}
        result: {doc: "The result."}
        code: &code {doc: "The code of the abort."}
        step: &step {doc: "The step that aborts, such as \"steps[2]\"."}
        message: &message {doc: "The message of the abort."}
        emitted: {type: [array, "null"], doc: "All emitted messages, each with topic and value."}
        rows: {is: expected_rows, doc: "The rows right afterwards, by table."}
        pending:
          doc: "All delayed calls that wait afterwards, in the order of their ids. An id alone is enough."
          type: [array, "null"]
          items:
            type: [string, number, object]
            fields:
              id: &id {is: text, doc: "The id of the delayed call."}
              call: &call {is: text, doc: "The procedure that is called."}
              due: &due {is: text, doc: "The call's tx.due."}
              params: *params
        timer_aborts:
          doc: "All attempts of timers that aborted while the time passed. A code alone is enough."
          type: [array, "null"]
          items:
            type: [string, object]
            fields:
              code: *code
              step: *step
              message: *message
              id: *id
              call: *call
              due: *due
              schedule: {is: text, doc: "The schedule that made the call."}
              key: {type: array, doc: "The key of the row, if the schedule has over."}
