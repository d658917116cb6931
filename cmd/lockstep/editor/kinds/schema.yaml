schema:
  doc: "A group's schema, or one file of a folder with it."
  fields:
    tables: {type: [object, "null"], additionalProperties: {is: table}, doc: "Tables by name. One that is left out is dropped with its rows."}
    procedures: {type: [object, "null"], additionalProperties: {is: procedure}, doc: "Transactions that are called by name."}
    functions: {type: [object, "null"], additionalProperties: {is: function}, doc: "Functions for all expressions of the schema. Language 7."}
    topics: {type: [object, "null"], additionalProperties: {is: topic}, doc: "Topics that keep their messages for consumers."}
    schedules: {type: [object, "null"], additionalProperties: {is: schedule}, doc: "Calls that the group makes by itself, exactly once for each due time."}
    time_zones: {type: [array, "null"], items: {type: string}, doc: "The IANA zones that expressions use, such as Europe/Berlin. Their rules are stored with the schema. Language 7."}

# JSONSchema adds scalar_type, with the names from router/columntype.
type:
  anyOf: [{is: scalar_type}, {type: array, items: {is: type}, minItems: 1, maxItems: 1}, {is: types}]
types: {type: object, additionalProperties: {is: type}}
on_delete: {enum: [restrict, cascade, set_null]}

table:
  required: [columns, key]
  fields:
    columns: {type: object, additionalProperties: {is: column}, doc: "Columns by name."}
    key: {is: names, doc: "The columns that identify a row. Rows are sorted by them."}
    indexes: {type: object, additionalProperties: {is: index}, doc: "Other orders of the rows, by name."}
    checks: {type: array, items: {is: condition}, doc: "Conditions that every written row must pass. They see it as row."}
    references: {type: object, additionalProperties: {is: reference}, doc: "References of several columns, by name. Language 7."}
    expires: {type: string, doc: "A timestamp column. The row ends at that time, or never if it is null."}
    renamed_from: &renamed {type: string, doc: "The former name. Both names work while this field is there."}

column:
  required: [type]
  fields:
    type: {is: scalar_type, doc: "The type of the values. decimal and date need language 7."}
    optional: {type: boolean, doc: "Allows null."}
    default: {is: expr, doc: "An expression for rows that omit the column. It sees tx. Text needs inner quotes: \"'open'\"."}
    scale: {type: integer, minimum: 0, maximum: 38, doc: "The digits after the point; required for a decimal. Storing a value that needs rounding aborts."}
    one_of: {type: array, minItems: 1, items: {type: [string, number]}, doc: "The only values allowed. They are plain values, not expressions. Language 7."}
    sequence: {type: boolean, doc: "Numbers inserted rows from 1, without gaps after aborts. For an int. Language 7."}
    references: {type: string, doc: "A table that must have a row with this key, unless the value is null. Language 7."}
    on_delete: &on_delete {is: on_delete, doc: "What deleting the referenced row does: abort (restrict, the default), delete this row (cascade), or clear the reference (set_null)."}
    from: {is: expr, doc: "An expression that converts or computes the column in existing rows. It sees the row as old."}
    computed: {is: expr, doc: "An expression that gives the value whenever the row is written. It sees the other columns as row. Language 8."}
    sql_name: {type: string, doc: "The column's name in SQL's results, such as CustomerID. Language 10."}
    sql_hidden: {type: boolean, doc: "Leaves the column out of SQL's *, and of an INSERT that names no columns. Language 10."}
    again: {type: integer, minimum: 1, doc: "Repeats a from that has already run: 1 for the first repeat, 2 for the next. Language 8."}
    renamed_from: *renamed

index:
  required: [columns]
  fields:
    columns: {is: names, doc: "The columns to sort by."}
    unique: {type: boolean, doc: "Forbids two rows with the same values, unless one of the values is null."}
    where: {is: expr, doc: "A condition on row. The index has only the rows that pass it. Language 8."}
    renamed_from: *renamed

reference:
  required: [columns, table]
  fields:
    columns: {is: names, doc: "Columns of this table, in the order of the other table's key."}
    table: {type: string, doc: "The table that must have the row."}
    on_delete: *on_delete

procedure:
  fields:
    params: {type: [object, "null"], additionalProperties: {is: type}, doc: "Types by name: int, a list [int], or an object {id: int}. A name that ends in ? is optional."}
    body: {type: string, doc: "The steps as text, one statement in each line. They commit together or not at all. Begin it with |."}
    steps: {is: steps, doc: "Instead of body: the steps as a list."}
    return: {is: expr, doc: "An expression for the result."}
    private: {type: boolean, doc: "Only the schema's own steps and schedules can call it. Language 7."}
    parts: {type: boolean, doc: "With false, no part of a transaction across groups can run it, so nobody sees its result and then aborts. With true, even a caller that may not read its rows can. Language 7."}
    renamed_from: *renamed

function:
  required: [expr]
  fields:
    params: {type: [object, array, "null"], additionalProperties: {is: type}, items: {is: types}, doc: "Types by name. Arguments are given in this order."}
    expr: {is: expr, doc: "The result. It sees only the params, by their names."}

topic:
  type: [object, "null"]
  fields:
    value: {is: type, doc: "The type of the messages, written like that of a param. The default is json."}
    max_size: {type: [string, integer], doc: "Beyond this size, emit aborts with topic_full. The default is 10GiB."}
    retain:
      doc: "Messages stay until they exceed age or size, or longer if a consumer needs them. The default is 7d and half of max_size."
      fields:
        age: {type: string, doc: "A duration, such as 7d."}
        size: {type: [string, integer], doc: "A size, such as 1GiB."}

schedule:
  required: [call]
  fields:
    cron: {type: string, doc: "Minute, hour, day of month, month and day of week, such as \"0 3 * * *\"."}
    time_zone: {type: string, doc: "The IANA zone of cron. The default is UTC."}
    every: {type: string, doc: "Instead of cron: a duration of at least 1s."}
    call: {type: string, doc: "The procedure to call."}
    over: {type: string, doc: "A table. Each row gets a call with its own budget, and omitted params get the column of their name. Language 7."}
    params: {is: named_exprs, doc: "An expression for each param. They see tx, and with over also row."}
    missed: {enum: [catch_up, latest, skip], doc: "After downtime or a pause, make all runs (catch_up, the default), the last one (latest), or none that is over a minute late (skip)."}
    retry: {is: retry, doc: "How a call that aborts is tried again. By default it has one attempt, or three with over."}

retry:
  required: [attempts]
  fields:
    attempts: {type: integer, minimum: 1, maximum: 100, doc: "Attempts in total."}
    after: {type: string, doc: "The first pause, by default 10s. It doubles up to an hour."}
