# The bank: accounts that hold money, and atomic transfers between them. The
# documentation uses this example, and "lockstep dev" starts with it. It also contains
# SmallBank, a published benchmark.
tables:
  accounts:
    columns:
      id:      {type: string}
      owner:   {type: string}
      balance: {type: int}
      opened:  {type: timestamp, optional: true}
    key: [id]
    indexes:
      by_owner: {columns: [owner]}
    checks:
      - {expr: "row.balance >= 0", code: overdraft, message: "'account ' + row.id + ' would be overdrawn'"}

  # SmallBank's tables: a customer is found by name, and has one account of each
  # kind under one number. A checking account may go below zero.
  customers:
    columns:
      name: {type: string}
      id:   {type: int}
    key: [name]
    indexes:
      by_id: {columns: [id], unique: true}
  savings:
    columns:
      id:      {type: int}
      balance: {type: int}
    key: [id]
    checks:
      - {expr: "row.balance >= 0", code: savings_overdrawn, message: "'the savings of customer ' + string(row.id) + ' would be overdrawn'"}
  checking:
    columns:
      id:      {type: int}
      balance: {type: int}
    key: [id]

procedures:
  # Moves an amount from one account to another.
  transfer:
    params: {from: string, to: string, amount: int}
    steps:
      - require: {expr: "params.amount > 0", code: bad_amount}
      - get:     {table: accounts, key: ["params.from"], as: src}
      - get:     {table: accounts, key: ["params.to"], as: dst}
      - require: {expr: "src.balance >= params.amount", code: insufficient_funds}
      - update:  {table: accounts, key: ["params.from"], set: {balance: "row.balance - params.amount"}}
      - update:  {table: accounts, key: ["params.to"],   set: {balance: "row.balance + params.amount"}}
    return: "{'from': src.balance - params.amount, 'to': dst.balance + params.amount}"

  # Opens an account with an initial balance.
  open:
    params: {id: string, owner: string, balance: int}
    steps:
      - insert:
          table: accounts
          row: {id: "params.id", owner: "params.owner", balance: "params.balance", opened: "tx.now"}
          as: account
    return: "account"

  # Pays an amount into an account.
  deposit:
    params: {id: string, amount: int}
    steps:
      - require: {expr: "params.amount > 0", code: bad_amount}
      - update:  {table: accounts, key: ["params.id"], set: {balance: "row.balance + params.amount"}, as: account}
    return: "account.balance"

  # Returns the balance of an account. It only reads, so it also works as a query.
  balance:
    params: {id: string}
    steps:
      - get: {table: accounts, key: ["params.id"], as: account}
    return: "account.balance"

  # Closes an account that is empty.
  close:
    params: {id: string}
    steps:
      - get:     {table: accounts, key: ["params.id"], as: account}
      - require: {expr: "account.balance == 0", code: not_empty, message: "'account ' + account.id + ' still holds ' + string(account.balance)"}
      - delete:  {table: accounts, key: ["params.id"]}

  # SmallBank. Amounts are in cents.

  # Creates customers with their initial balances.
  open_customers:
    params: {customers: [{id: int, name: string, savings: int, checking: int}]}
    steps:
      - each:
          in: params.customers
          as: c
          do:
            - insert: {table: customers, row: {name: "c.name", id: "c.id"}}
            - insert: {table: savings,   row: {id: "c.id", balance: "c.savings"}}
            - insert: {table: checking,  row: {id: "c.id", balance: "c.checking"}}
    return: "size(params.customers)"

  # Bal: a customer's total balance. It only reads.
  customer_balance:
    params: {name: string}
    steps:
      - get: {table: customers, key: ["params.name"], as: customer}
      - get: {table: savings,   key: ["customer.id"], as: saved}
      - get: {table: checking,  key: ["customer.id"], as: checked}
    return: "saved.balance + checked.balance"

  # DC: pays into a checking account.
  deposit_checking:
    params: {name: string, amount: int}
    steps:
      - require: {expr: "params.amount >= 0", code: bad_amount}
      - get:     {table: customers, key: ["params.name"], as: customer}
      - update:  {table: checking, key: ["customer.id"], set: {balance: "row.balance + params.amount"}, as: checked}
    return: "checked.balance"

  # TS: pays into savings, or withdraws up to the balance.
  transact_savings:
    params: {name: string, amount: int}
    steps:
      - get:    {table: customers, key: ["params.name"], as: customer}
      - update: {table: savings, key: ["customer.id"], set: {balance: "row.balance + params.amount"}, as: saved}
    return: "saved.balance"

  # Amg: moves all of a customer's money to another customer's checking account.
  amalgamate:
    params: {from: string, to: string}
    steps:
      - require: {expr: "params.from != params.to", code: same_customer}
      - get:     {table: customers, key: ["params.from"], as: giver}
      - get:     {table: customers, key: ["params.to"],   as: taker}
      - get:     {table: savings,   key: ["giver.id"],    as: saved}
      - get:     {table: checking,  key: ["giver.id"],    as: checked}
      - update:  {table: savings,   key: ["giver.id"], set: {balance: 0}}
      - update:  {table: checking,  key: ["giver.id"], set: {balance: 0}}
      - update:  {table: checking,  key: ["taker.id"], set: {balance: "row.balance + saved.balance + checked.balance"}, as: now}
    return: "now.balance"

  # WC: cashes a check against both accounts together. If they don't cover it, it costs
  # a dollar more.
  write_check:
    params: {name: string, amount: int}
    steps:
      - require: {expr: "params.amount >= 0", code: bad_amount}
      - get:     {table: customers, key: ["params.name"], as: customer}
      - get:     {table: savings,   key: ["customer.id"], as: saved}
      - get:     {table: checking,  key: ["customer.id"], as: checked}
      - let:     {fee: "saved.balance + checked.balance < params.amount ? 100 : 0"}
      - update:  {table: checking, key: ["customer.id"], set: {balance: "row.balance - params.amount - fee"}, as: now}
    return: "now.balance"

  # SP: moves money between checking accounts, if the balance covers it.
  send_payment:
    params: {from: string, to: string, amount: int}
    steps:
      - require: {expr: "params.amount > 0", code: bad_amount}
      - require: {expr: "params.from != params.to", code: same_customer}
      - get:     {table: customers, key: ["params.from"], as: giver}
      - get:     {table: customers, key: ["params.to"],   as: taker}
      - get:     {table: checking,  key: ["giver.id"],    as: src}
      - require:
          expr: "src.balance >= params.amount"
          code: insufficient_funds
          message: "params.from + ' has ' + string(src.balance) + ' of the ' + string(params.amount) + ' to be sent'"
      - update:  {table: checking, key: ["giver.id"], set: {balance: "row.balance - params.amount"}}
      - update:  {table: checking, key: ["taker.id"], set: {balance: "row.balance + params.amount"}}
    return: "src.balance - params.amount"
