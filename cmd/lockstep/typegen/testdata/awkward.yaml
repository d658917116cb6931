# A schema with every type, and with names that the languages or the generated code use.
# router/client/conformance compiles and runs its code.
tables:
  things:
    columns:
      id:       {type: int}
      flag:     {type: bool}
      count:    {type: uint}
      ratio:    {type: double}
      class:    {type: string}
      bytes:    {type: bytes}
      from:     {type: timestamp}
      span:     {type: duration}
      extra:    {type: json}
      type:     {type: int, optional: true}
      revision: {type: int, default: 7}
    key: [id]
    indexes:
      by_class: {columns: [class]}
  constructor:
    columns:
      z: {type: string}
      y: {type: bytes}
      x: {type: timestamp}
      w: {type: bool}
      v: {type: uint}
    key: [z, y, x, w, v]
  class:
    columns: {id: {type: int}, i_d: {type: int}, line_1: {type: int}, line1: {type: int}}
    key: [id]
  bills:
    columns:
      date:   {type: date}
      amount: {type: decimal, scale: 2}
      number: {type: int, sequence: true}
      thing:  {type: int, optional: true, references: things}
      status: {type: string, one_of: [open, Open, "*/ \"%s\n", ""], default: "'open'"}
      row:    {type: int, optional: true, one_of: [-1, 9007199254740993]}
    key: [date, amount]
topics:
  events: {value: {id: int, "note?": string, "in_1?": [{at: timestamp, from: duration}]}}
  2nd.try-again: {value: int}
  2nd_try_again: {value: [bytes]}
  None: {}
procedures:
  put:
    params: {id: int, flag: bool, count: uint, ratio: double, class: string, bytes: bytes, from: timestamp, span: duration,
             extra: json, "type?": int}
    steps:
      - insert:
          table: things
          as: thing
          row: {id: params.id, flag: params.flag, count: params.count, ratio: params.ratio, class: params.class,
                bytes: params.bytes, from: params.from, span: params.span, extra: params.extra, type: params.type}
      - insert: {table: constructor, row: {z: params.class, y: params.bytes, x: params.from, w: params.flag, v: params.count}}
    return: thing
  list:
    steps:
      - scan: {table: things, as: all}
    return: all
  from:
    params: {"id?": int}
    steps:
      - get: {table: things, key: ["params.id == null ? 0 : params.id"], as: thing, optional: true}
    return: thing
  import:
    params: {lines: [{id: int, "tags?": [string]}], grid: [[int]], "self?": {def: bytes}}
    steps:
      - let: {p: params}
    return: p
  odd_keys:
    params: {n: int}
    steps:
      - let: {n: params.n}
    return: >-
      {'': n, 'a,b': n, '*/ """ `${x}`\n\\': n, '__proto__': n, 'größe\u2028😀': {'a': n, 'A': 'text', '1': null}, 'UnmarshalJSON': {}}
  dynamic:
    params: {n: int, key: string}
    steps:
      - let: {n: params.n}
    return: "{'by_text': {params.key: [n]}, 'by_number': {(n): n}, 'mixed': [1, 'one'], 'gaps': [n, 0].map(i, when(i > 0, i)), 'never': null}"
  then:
    steps:
      - emit: {topic: events, value: "{'id': 1}"}
  bill:
    params: {date: date, amount: decimal}
    steps:
      - call: {procedure: hidden, params: {amount: params.amount}}
      - insert: {table: bills, row: {date: params.date, amount: params.amount}, as: bill}
    return: bill
  hidden:
    private: true
    params: {amount: decimal}
    steps: [{require: {expr: "params.amount != 0", code: no_amount}}]
  tables:   {steps: [{let: {n: 1}}], return: n}
  class:    {steps: [{let: {n: 2}}], return: n}
  class_:   {steps: [{let: {n: 3}}], return: n}
  read_byte: {steps: [{let: {n: 4}}], return: tx.id}
