# Who is billed, and at what price. All amounts are euros.
tables:
  plans:
    columns:
      id:    {type: string}
      price: {type: decimal, scale: 2} # for a month, without VAT
    key: [id]
    checks:
      - {expr: "row.price > 0", code: bad_price}
  vat_rates:
    columns:
      country: {type: string}
      percent: {type: decimal, scale: 2}
    key: [country]
    checks:
      - {expr: "row.percent >= 0 && row.percent < 100", code: bad_rate}
  customers:
    columns:
      id:      {type: string}
      name:    {type: string}
      country: {type: string, references: vat_rates}
      plan:    {type: string, references: plans}
      status:  {type: string, one_of: [active, cancelled], default: "'active'"}
    key: [id]

procedures:
  set_plan:
    params: {id: string, price: decimal}
    body: |
      upsert plans {id: params.id, price: params.price}
  set_vat:
    params: {country: string, percent: decimal}
    body: |
      upsert vat_rates {country: params.country, percent: params.percent}
  sign_up:
    params: {id: string, name: string, country: string, plan: string}
    body: |
      insert customers {id: params.id, name: params.name, country: params.country, plan: params.plan}
  cancel:
    params: {customer: string}
    body: |
      update customers[params.customer] set status = 'cancelled'
