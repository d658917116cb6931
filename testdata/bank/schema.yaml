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
    body: |
      require params.amount > 0 else bad_amount
      get accounts[params.from] as src
      get accounts[params.to] as dst
      require src.balance >= params.amount else insufficient_funds
      update accounts[params.from] set balance = row.balance - params.amount
      update accounts[params.to] set balance = row.balance + params.amount as paid
      return {'from': src.id == dst.id ? paid.balance : src.balance - params.amount, 'to': paid.balance}

  # Opens an account with an initial balance.
  open:
    params: {id: string, owner: string, balance: int}
    body: |
      insert accounts {id: params.id, owner: params.owner, balance: params.balance, opened: tx.now} as account
      return account

  # Pays an amount into an account.
  deposit:
    params: {id: string, amount: int}
    body: |
      require params.amount > 0 else bad_amount
      update accounts[params.id] set balance = row.balance + params.amount as account
      return account.balance

  # Returns the balance of an account. It only reads, so it also works as a query.
  balance:
    params: {id: string}
    body: |
      get accounts[params.id] as account
      return account.balance

  # Closes an account that is empty.
  close:
    params: {id: string}
    body: |
      get accounts[params.id] as account
      require account.balance == 0 else not_empty
          message 'account ' + account.id + ' still holds ' + string(account.balance)
      delete accounts[params.id]

  # SmallBank. Amounts are in cents.

  # Creates customers with their initial balances.
  open_customers:
    params: {customers: [{id: int, name: string, savings: int, checking: int}]}
    body: |
      each c in params.customers:
        insert customers {name: c.name, id: c.id}
        insert savings {id: c.id, balance: c.savings}
        insert checking {id: c.id, balance: c.checking}
      return size(params.customers)

  # Bal: a customer's total balance. It only reads.
  customer_balance:
    params: {name: string}
    body: |
      get customers[params.name] as customer
      get savings[customer.id] as saved
      get checking[customer.id] as checked
      return saved.balance + checked.balance

  # DC: pays into a checking account.
  deposit_checking:
    params: {name: string, amount: int}
    body: |
      require params.amount >= 0 else bad_amount
      get customers[params.name] as customer
      update checking[customer.id] set balance = row.balance + params.amount as checked
      return checked.balance

  # TS: pays into savings, or withdraws up to the balance.
  transact_savings:
    params: {name: string, amount: int}
    body: |
      get customers[params.name] as customer
      update savings[customer.id] set balance = row.balance + params.amount as saved
      return saved.balance

  # Amg: moves all of a customer's money to another customer's checking account.
  amalgamate:
    params: {from: string, to: string}
    body: |
      require params.from != params.to else same_customer
      get customers[params.from] as giver
      get customers[params.to] as taker
      get savings[giver.id] as saved
      get checking[giver.id] as checked
      update savings[giver.id] set balance = 0
      update checking[giver.id] set balance = 0
      update checking[taker.id] set balance = row.balance + saved.balance + checked.balance as now
      return now.balance

  # WC: cashes a check against both accounts together. If they don't cover it, it costs
  # a dollar more.
  write_check:
    params: {name: string, amount: int}
    body: |
      require params.amount >= 0 else bad_amount
      get customers[params.name] as customer
      get savings[customer.id] as saved
      get checking[customer.id] as checked
      let fee = saved.balance + checked.balance < params.amount ? 100 : 0
      update checking[customer.id] set balance = row.balance - params.amount - fee as now
      return now.balance

  # SP: moves money between checking accounts, if the balance covers it.
  send_payment:
    params: {from: string, to: string, amount: int}
    body: |
      require params.amount > 0 else bad_amount
      require params.from != params.to else same_customer
      get customers[params.from] as giver
      get customers[params.to] as taker
      get checking[giver.id] as src
      require src.balance >= params.amount else insufficient_funds
          message params.from + ' has ' + string(src.balance) + ' of the ' + string(params.amount) + ' to be sent'
      update checking[giver.id] set balance = row.balance - params.amount
      update checking[taker.id] set balance = row.balance + params.amount
      return src.balance - params.amount
