# The table of YCSB (Cooper et al.: Benchmarking Cloud Serving Systems with YCSB, SoCC
# 2010): records of ten fields under one key. Updates are the clients' own documents.
tables:
  usertable:
    columns:
      key:    {type: string}
      field0: {type: string}
      field1: {type: string}
      field2: {type: string}
      field3: {type: string}
      field4: {type: string}
      field5: {type: string}
      field6: {type: string}
      field7: {type: string}
      field8: {type: string}
      field9: {type: string}
    key: [key]

procedures:
  insert:
    params: {key: string, fields: [string]}
    steps:
      - insert:
          table: usertable
          row:
            key: params.key
            field0: "params.fields[0]"
            field1: "params.fields[1]"
            field2: "params.fields[2]"
            field3: "params.fields[3]"
            field4: "params.fields[4]"
            field5: "params.fields[5]"
            field6: "params.fields[6]"
            field7: "params.fields[7]"
            field8: "params.fields[8]"
            field9: "params.fields[9]"

  # Records in the order of their keys, from one on. It only reads.
  range:
    params: {start: string, count: int}
    steps:
      - scan: {table: usertable, from: ["params.start"], limit: params.count, as: found}
    return: found
