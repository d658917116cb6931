# A bank with a ledger. Each transfer writes a row with its id and revision, so a
# transfer that is executed twice leaves two rows. Replaying the rows in revision
# order must reproduce every balance.
tables:
  accounts:
    columns:
      id:      {type: string}
      balance: {type: int}
    key: [id]
    checks:
      - {expr: "row.balance >= 0", code: overdraft}

  ledger:
    columns:
      id:             {type: string}
      revision:       {type: int}
      source:         {type: string}
      target:         {type: string}
      amount:         {type: int}
      source_balance: {type: int}
      target_balance: {type: int}
    key: [id, revision]

  # Registers, for histories of single keys.
  cells:
    columns:
      id:    {type: string}
      value: {type: int}
    key: [id]

  # Lists that are appended to, for histories of whole transactions.
  elements:
    columns:
      list:     {type: string}
      position: {type: int}
      number:   {type: int}
    key: [list, position]

  # Money that moves across groups. Each part of a payment leaves a leg.
  wallets:
    columns:
      id:      {type: int}
      balance: {type: int}
    key: [id]
    checks:
      - {expr: "row.balance >= 0", code: overdraft}

  legs:
    columns:
      payment:  {type: string}
      revision: {type: int}
      wallet:   {type: int}
      amount:   {type: int}
    key: [payment, revision]

procedures:
  # Opens an account with an initial balance.
  open:
    params: {id: string, owner: string, balance: int}
    steps:
      - insert: {table: accounts, row: {id: "params.id", balance: "params.balance"}}

  # Moves an amount from one account to another, and records it in the ledger.
  transfer:
    params: {from: string, to: string, amount: int}
    steps:
      - require: {expr: "params.amount > 0", code: bad_amount}
      - get:     {table: accounts, key: ["params.from"], as: src}
      - require: {expr: "src.balance >= params.amount", code: insufficient_funds}
      - update:  {table: accounts, key: ["params.from"], set: {balance: "row.balance - params.amount"}, as: source}
      - update:  {table: accounts, key: ["params.to"],   set: {balance: "row.balance + params.amount"}, as: target}
      - insert:
          table: ledger
          row:
            id: "tx.id"
            revision: "tx.revision"
            source: "params.from"
            target: "params.to"
            amount: "params.amount"
            source_balance: "source.balance"
            target_balance: "target.balance"

  # Returns a register's value.
  peek:
    params: {id: string}
    steps:
      - get: {table: cells, key: ["params.id"], as: cell}
    return: "cell.value"

  # Sets a register.
  write:
    params: {id: string, value: int}
    steps:
      - upsert: {table: cells, row: {id: "params.id", value: "params.value"}}

  # Sets a register if it has the expected value.
  swap:
    params: {id: string, old: int, new: int}
    steps:
      - get:     {table: cells, key: ["params.id"], as: cell}
      - require: {expr: "cell.value == params.old", code: mismatch}
      - update:  {table: cells, key: ["params.id"], set: {value: "params.new"}}

  # Reads lists and appends to them, in the given order. An operation without a number reads.
  visit:
    params: {visits: [{list: string, "number?": int}]}
    steps:
      - each:
          in: params.visits
          as: v
          do:
            - scan: {table: elements, prefix: ["v.list"], limit: 1000, as: found}
            - if:
                expr: "v.number != null"
                then:
                  - insert: {table: elements, row: {list: "v.list", position: "size(found)", number: "v.number"}}
          collect: "found.map(e, e.number)"
          into: seen
    return: "seen"

  # Reads several lists at one moment. It only reads, so any replica can answer it.
  look:
    params: {lists: [string]}
    steps:
      - each:
          in: params.lists
          as: list
          do:
            - scan: {table: elements, prefix: ["list"], limit: 1000, as: found}
          collect: "found.map(e, e.number)"
          into: seen
    return: "seen"

  # Adds an amount, which may be negative, to a wallet. It is one part of a payment.
  pay:
    params: {payment: string, wallet: int, amount: int}
    steps:
      - update: {table: wallets, key: ["params.wallet"], set: {balance: "row.balance + params.amount"}}
      - insert:
          table: legs
          row: {payment: "params.payment", revision: "tx.revision", wallet: "params.wallet", amount: "params.amount"}
    return: "{'amount': params.amount}"

  # Returns how often a payment was applied in this group.
  count_legs:
    params: {payment: string}
    steps:
      - scan: {table: legs, prefix: ["params.payment"], limit: 1000, as: found}
    return: "size(found)"

  # Returns the balances of all wallets.
  wallet_balances:
    steps:
      - scan: {table: wallets, limit: 1000, as: found}
    return: "found.map(w, w.balance)"
