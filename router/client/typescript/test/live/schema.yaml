topics:
  orders: { value: { id: string, total: int } }
  jobs: { value: int }
  slow: {}
  dead: {}
tables:
  records: { key: [key], columns: { key: { type: string } } }
  counters: { key: [id], columns: { id: { type: string }, n: { type: int } } }
  values:
    key: [id, tag]
    columns:
      id: { type: int }
      tag: { type: bytes }
      u: { type: uint }
      d: { type: double }
      at: { type: timestamp }
      span: { type: duration }
      doc: { type: json }
  owners:
    key: [id]
    columns: { id: { type: int, sequence: true }, name: { type: string }, visits: { type: int, default: 0 } }
    indexes: { by_name: { columns: [name], unique: true } }
  things:
    key: [id]
    columns:
      id: { type: int, sequence: true }
      owner: { type: int, optional: true, references: owners }
      flag: { type: bool, optional: true }
      seconds: { type: int, optional: true }
      at: { type: timestamp, optional: true }
      doc: { type: json, optional: true }
      price: { type: decimal, scale: 2, optional: true }
      ratio: { type: double, optional: true }
      big: { type: int, optional: true }
      raw: { type: bytes, optional: true }
      digits: { type: bytes, optional: true }
procedures:
  record:
    params: { key: string }
    steps:
      - insert: { table: records, row: { key: params.key } }
    return: params.key
  store:
    params: { id: int, tag: bytes, u: uint, d: double, at: timestamp, span: duration, doc: json }
    steps:
      - upsert:
          table: values
          row:
            {
              id: params.id,
              tag: params.tag,
              u: params.u,
              d: params.d,
              at: params.at,
              span: params.span,
              doc: params.doc,
            }
          as: stored
    return: stored
  finish:
    params: { receipt: string }
    steps:
      - ack: { topic: jobs, consumer: worker, receipt: params.receipt }
