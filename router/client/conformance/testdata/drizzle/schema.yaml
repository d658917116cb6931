tables:
  shelves:
    key: [id]
    columns:
      id:    {type: int, sequence: true}
      token: {type: string, default: tx.uuid(0)}
      state: {type: string, one_of: [open, closed], default: "'open'"}
      label: {type: string, computed: "'shelf ' + string(row.id)"}
      above: {type: int, optional: true, references: shelves}
  things:
    key: [id]
    columns:
      id:       {type: int}
      shelf_id: {type: int, references: shelves}
      flag:     {type: bool, optional: true}
      whole:    {type: int, optional: true}
      count:    {type: uint, optional: true}
      ratio:    {type: double, optional: true}
      price:    {type: decimal, scale: 18, optional: true}
      name:     {type: string, optional: true}
      raw:      {type: bytes, optional: true}
      at:       {type: timestamp, optional: true}
      day:      {type: date, optional: true}
      took:     {type: duration, optional: true}
      doc:      {type: json, optional: true}
