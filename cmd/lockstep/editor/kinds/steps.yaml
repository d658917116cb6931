expr: {type: [string, number, boolean, "null"]}
exprs: {type: array, items: {is: expr}}
named_exprs:
  type: object
  additionalProperties: {is: expr, doc: "A CEL expression. Text needs inner quotes: \"'open'\"."}

condition:
  required: [expr, code]
  fields:
    expr: {is: expr, doc: "The transaction aborts unless this expression is true."}
    code: {type: string, doc: "The code of the abort, for programs."}
    message: {is: expr, doc: "An expression for the message, for people. The default is the text of expr."}

steps: {type: array, items: {is: step}}
step:
  minProperties: 1
  maxProperties: 1
  fields:
    get:
      doc: "Reads a row by its key. Aborts with not_found if there is none."
      required: [table, key]
      fields:
        table: &table {type: string, doc: "The name of the table."}
        key: &key {is: exprs, doc: "An expression for each column of the key."}
        as: &as {type: string, doc: "The name under which later steps see the row."}
        optional: &optional {type: boolean, doc: "A missing row gives null instead of an abort."}
    scan:
      doc: "Reads rows in the order of the key or an index."
      required: [table]
      fields:
        table: *table
        index: &index {type: string, doc: "The index to use instead of the key."}
        prefix: &prefix {is: exprs, doc: "Values that the first columns must have."}
        from: &from {is: exprs, doc: "The lower bound, inclusive."}
        to: &to {is: exprs, doc: "The upper bound, exclusive."}
        where: &where {is: expr, doc: "A condition on row. Rows that fail it are still read."}
        order: &order {enum: [asc, desc], doc: "The direction. The default is asc."}
        limit: {is: expr, doc: "The most rows, up to 10,000. Without it, more than 1,000 rows abort."}
        partial: {type: boolean, doc: "Says that the rows up to the limit are enough, so their sum gets no warning. From language 8 on."}
        count: {type: boolean, doc: "Gives only the number of rows."}
        as: {type: string, doc: "The name under which later steps see the list or the count."}
    insert:
      doc: "Creates a row. Aborts with already_exists if its key is taken."
      required: [table, row]
      fields:
        table: *table
        row: &row {is: named_exprs, doc: "An expression for each column. Omitted ones get their default."}
        as: *as
    update:
      doc: "Changes columns of a row. Aborts with not_found if there is none."
      required: [table, key, set]
      fields:
        table: *table
        key: *key
        set: &set {is: named_exprs, doc: "An expression for each column to change. They see the old row as row."}
        as: *as
    upsert:
      doc: "With row, replaces or inserts a whole row. With key and set, changes a row, or inserts one while row is null."
      required: [table]
      anyOf: [{required: [row]}, {required: [key, set]}]
      fields: {table: *table, row: *row, key: *key, set: *set, as: *as}
    delete:
      doc: "Removes a row. Aborts with not_found if there is none."
      required: [table, key]
      fields: {table: *table, key: *key, as: *as, optional: *optional}
    require: {is: condition, doc: "Aborts the transaction unless a condition is true."}
    let: {is: named_exprs, doc: "Names values. The names of one let can't refer to each other."}
    if:
      doc: "Runs one of two lists of steps. A name stays in scope if both bind it with the same type."
      required: [expr, then]
      fields:
        expr: {is: expr, doc: "The condition."}
        then: {is: steps, doc: "The steps if it is true."}
        else: {is: steps, doc: "The steps if it is false."}
    each:
      doc: "Runs steps for each element of a list, or each row of a range. For a large table, use a schedule with over."
      required: [as]
      anyOf: [{required: [in]}, {required: [scan]}]
      fields:
        in: {is: expr, doc: "An expression for the list."}
        scan:
          doc: "Instead of in: a range of a table. Later rounds see the writes of earlier ones. Language 8."
          required: [table]
          fields:
            table: *table
            index: *index
            prefix: *prefix
            from: *from
            to: *to
            where: *where
            order: *order
            limit: {is: expr, doc: "The most rounds."}
            partial: {type: boolean, doc: "Says that the rounds up to the limit are enough, so their sum gets no warning."}
        as: {type: string, doc: "The name of the element."}
        index: {type: string, doc: "The name of its position, which counts from 0."}
        do: {is: steps, doc: "The steps. Their names are local to the loop."}
        collect: {is: expr, doc: "An expression that is evaluated after the steps of each element."}
        into: {type: string, doc: "The name of the list of collected values."}
    var:
      doc: "Declares a name that assign can change. It is local to its list of steps. Language 8."
      required: [name, value]
      fields:
        name: &variable {type: string, doc: "The name of the variable."}
        value: {is: expr, doc: "An expression for its first value."}
        type: {anyOf: [{type: [string, array]}, {is: types}], doc: "A type like that of a param, or a table's name. The default is that of the first value."}
        optional: {type: boolean, doc: "With type: allows null."}
    assign:
      doc: "Changes a variable. Language 8."
      required: [name, value]
      fields:
        name: *variable
        value: {is: expr, doc: "An expression for its new value."}
    break: {type: object, maxProperties: 0, doc: "Ends the innermost each. Write {}. Language 8."}
    continue: {type: object, maxProperties: 0, doc: "Begins the next round of the innermost each. Write {}. Language 8."}
    return:
      doc: "Ends the procedure early, inside if or each. Language 8."
      fields:
        value: {is: expr, doc: "An expression for the result."}
    call:
      doc: "Runs another procedure in the same transaction and budget. Language 7."
      required: [procedure]
      fields:
        procedure: &procedure {type: string, doc: "The name of the procedure."}
        params: &params {is: named_exprs, doc: "An expression for each param."}
        as: {type: string, doc: "The name under which later steps see the result."}
    emit:
      doc: "Sends a message if the transaction commits."
      required: [topic, value]
      fields:
        topic: {type: string, doc: "The name of the topic. Only a declared one keeps messages for consumers."}
        value: {is: expr, doc: "An expression for the message."}
        key: {is: expr, doc: "An expression for a string. Messages with the same key are delivered in order."}
        delay: {is: expr, doc: "Hides the message from consumers: a duration such as 14d, or an expression for one."}
    ack:
      doc: "Acknowledges a received message. Aborts with lease_lost if it is settled or went to another worker."
      required: [receipt]
      fields:
        receipt: {is: expr, doc: "An expression for the message's receipt."}
        topic: {type: string, doc: "Accepts only receipts of this topic."}
        consumer: {type: string, doc: "Accepts only receipts of this consumer."}
    later:
      doc: "Calls a procedure at a later time, if the transaction commits."
      required: [id, call]
      fields:
        id: {is: expr, doc: "An expression for a string. A call with the same id is replaced."}
        in: {is: expr, doc: "The delay: a duration such as 30m, or an expression for one."}
        at: {is: expr, doc: "Instead of in: an expression for a timestamp."}
        call: *procedure
        params: *params
        retry: {is: retry, doc: "How the call is tried again if it aborts. By default it has one attempt."}
        shared: &shared {type: boolean, doc: "In a procedure: the step may replace or forget another caller's call. Language 10."}
        run_as: {enum: [caller, group], doc: "Whose rights the call has. In a procedure, the default is group. Language 8."}
    forget:
      doc: "Deletes a delayed call, if there is one."
      required: [id]
      fields:
        id: {is: expr, doc: "An expression for the id of the call."}
        shared: *shared
        as: {type: string, doc: "The name under which later steps see whether there was such a call."}
    expect:
      doc: "Aborts with conflict if a row has changed since a client read it."
      required: [table, key, revision]
      fields:
        table: *table
        key: *key
        revision: {is: expr, doc: "The _revision that was read, or 0 for a missing row."}
    expect_task:
      doc: "Aborts with fenced unless a task is still held under an epoch."
      required: [epoch]
      fields:
        task: {type: string, doc: "The name of the task. It is not an expression."}
        task_expr: {is: expr, doc: "Instead of task: an expression for the name. Language 7."}
        epoch: {is: expr, doc: "An expression for the epoch."}
