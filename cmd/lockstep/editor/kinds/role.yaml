role:
  doc: "A role, for lockstep role apply."
  required: [role]
  fields:
    role: {type: string, doc: "The name of the role."}
    group: {type: string, doc: "The group in which it applies. * stands for any text. The default is all groups."}
    call:
      doc: "Procedures that its holders may call, or \"*\"."
      type: array
      items:
        type: [string, object]
        required: [procedure]
        fields:
          procedure: {type: string, doc: "The name of the procedure."}
          when: {type: string, doc: "A condition on caller and params. \"true\" says that the role's other conditions are not meant for this procedure."}
          rows: {type: object, additionalProperties: {type: string}, doc: "Conditions by table for every row that the procedure reads or writes. They see caller, params and row."}
          writes: {type: object, additionalProperties: {type: string}, doc: "Like rows, but only for the rows that it changes. Its checks see all rows."}
    read:
      doc: "Tables that they may read, or \"*\"; and topics."
      type: array
      items:
        anyOf:
          - {is: table_rule}
          - {required: [topic], fields: {topic: &topic {type: string, doc: "The name of a declared topic."}}}
    write: {type: array, items: {is: table_rule}, doc: "Tables that their own steps may write and read, or \"*\"."}
    functions: {is: names, doc: "Functions of the schema that their own steps may evaluate. Before format 8, they may evaluate all."}
    users: {type: boolean, doc: "Whether they may issue sessions with this role that name a user."}
    holds: {type: boolean, doc: "Whether users with this role may hold rows."}
    lookups:
      doc: "Rows that conditions can use by these names, such as a membership. A missing one is null."
      type: object
      additionalProperties:
        required: [table, key]
        fields:
          table: {type: string, doc: "The name of the table."}
          key: {type: array, items: {type: string}, doc: "An expression for each column of its key."}
    emit: {is: names, doc: "Topics to which their own steps may emit."}
    append: {is: names, doc: "Declared topics to which they may append."}
    consume:
      doc: "Declared topics whose messages they may receive."
      type: array
      items:
        type: [string, object]
        required: [topic]
        fields:
          topic: *topic
          consumer: {type: string, doc: "Allows only this consumer."}
    files:
      doc: "Files that they may use."
      fields:
        read: {is: names, doc: "Folders that they may read, each with a slash at its end, such as invoices/, or \"*\"."}
        write: {is: names, doc: "Folders that they may write and read."}
        when: {type: string, doc: "A condition on caller and lookups, for all these paths."}

table_rule:
  type: [string, object]
  required: [table]
  fields:
    table: {type: string, doc: "The name of the table."}
    when: {type: string, doc: "A condition on caller and row."}
