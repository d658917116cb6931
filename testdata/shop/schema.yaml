# The shop of TPC-C (TPC Benchmark C, Standard Specification, Revision 5.11): a
# wholesaler with warehouses, each of ten districts, whose customers order, pay,
# ask and are delivered to. Money is in cents; rates and discounts are in
# ten-thousandths. The tables are those of clause 1.3, the names without prefixes.
tables:
  warehouse:
    columns:
      id:       {type: int}
      name:     {type: string}
      street_1: {type: string}
      street_2: {type: string}
      city:     {type: string}
      state:    {type: string}
      zip:      {type: string}
      tax:      {type: int}
      ytd:      {type: int}
    key: [id]
  district:
    columns:
      w:        {type: int}
      id:       {type: int}
      name:     {type: string}
      street_1: {type: string}
      street_2: {type: string}
      city:     {type: string}
      state:    {type: string}
      zip:      {type: string}
      tax:      {type: int}
      ytd:      {type: int}
      next_o:   {type: int}
    key: [w, id]
  customer:
    columns:
      w:            {type: int}
      d:            {type: int}
      id:           {type: int}
      first:        {type: string}
      middle:       {type: string}
      last:         {type: string}
      street_1:     {type: string}
      street_2:     {type: string}
      city:         {type: string}
      state:        {type: string}
      zip:          {type: string}
      phone:        {type: string}
      since:        {type: timestamp}
      credit:       {type: string}
      credit_lim:   {type: int}
      discount:     {type: int}
      balance:      {type: int}
      ytd_payment:  {type: int}
      payment_cnt:  {type: int}
      delivery_cnt: {type: int}
      data:         {type: string}
    key: [w, d, id]
    indexes:
      by_last: {columns: [w, d, last, first]}
    checks:
      - {expr: "row.credit in ['GC', 'BC']", code: bad_credit}
  # The specification gives history no key: here it is the customer and the number
  # of the payment.
  history:
    columns:
      c_w:    {type: int}
      c_d:    {type: int}
      c:      {type: int}
      n:      {type: int}
      w:      {type: int}
      d:      {type: int}
      date:   {type: timestamp}
      amount: {type: int}
      data:   {type: string}
    key: [c_w, c_d, c, n]
    indexes:
      by_district: {columns: [w, d]}
  new_order:
    columns:
      w: {type: int}
      d: {type: int}
      o: {type: int}
    key: [w, d, o]
  orders:
    columns:
      w:         {type: int}
      d:         {type: int}
      id:        {type: int}
      c:         {type: int}
      entry_d:   {type: timestamp}
      carrier:   {type: int, optional: true}
      ol_cnt:    {type: int}
      all_local: {type: bool}
    key: [w, d, id]
    indexes:
      by_customer: {columns: [w, d, c, id]}
  order_line:
    columns:
      w:          {type: int}
      d:          {type: int}
      o:          {type: int}
      number:     {type: int}
      i:          {type: int}
      supply_w:   {type: int}
      delivery_d: {type: timestamp, optional: true}
      quantity:   {type: int}
      amount:     {type: int}
      dist_info:  {type: string}
    key: [w, d, o, number]
  item:
    columns:
      id:    {type: int}
      im:    {type: int}
      name:  {type: string}
      price: {type: int}
      data:  {type: string}
    key: [id]
  stock:
    columns:
      w:          {type: int}
      i:          {type: int}
      quantity:   {type: int}
      dist_01:    {type: string}
      dist_02:    {type: string}
      dist_03:    {type: string}
      dist_04:    {type: string}
      dist_05:    {type: string}
      dist_06:    {type: string}
      dist_07:    {type: string}
      dist_08:    {type: string}
      dist_09:    {type: string}
      dist_10:    {type: string}
      ytd:        {type: int}
      order_cnt:  {type: int}
      remote_cnt: {type: int}
      data:       {type: string}
    key: [w, i]

procedures:
  # Clause 2.4. An unknown item rolls back the whole order. The specification requires
  # that for one order in a hundred.
  new_order:
    params: {w: int, d: int, c: int, lines: [{i: int, supply_w: int, quantity: int}]}
    body: |
      require size(params.lines) >= 5 && size(params.lines) <= 15 else bad_lines
          message 'an order has from 5 to 15 lines'
      get warehouse[params.w] as warehouse
      update district[params.w, params.d] set next_o = row.next_o + 1 as district
      get customer[params.w, params.d, params.c] as customer
      let o = district.next_o - 1
      insert orders {w: params.w, d: params.d, id: o, c: params.c, entry_d: tx.now, ol_cnt: size(params.lines),
          all_local: params.lines.all(l, l.supply_w == params.w)}
      insert new_order {w: params.w, d: params.d, o: o}
      each line, n in params.lines
          collect {'i': line.i, 'supply_w': line.supply_w, 'name': item.name, 'quantity': line.quantity,
              'stock': stock.quantity,
              'brand_generic': item.data.contains('ORIGINAL') && stock.data.contains('ORIGINAL') ? 'B' : 'G',
              'price': item.price, 'amount': added.amount}
          into lines:
        get item[line.i] optional as item
        require item != null else unused_item
            message 'item number is not valid: order ' + string(o) + ' of ' + customer.last + ', credit '
                + customer.credit
        update stock[line.supply_w, line.i]
            set quantity = row.quantity >= line.quantity + 10 ? row.quantity - line.quantity
                : row.quantity - line.quantity + 91,
            ytd = row.ytd + line.quantity, order_cnt = row.order_cnt + 1,
            remote_cnt = row.remote_cnt + (line.supply_w == params.w ? 0 : 1) as stock
        insert order_line {w: params.w, d: params.d, o: o, number: n + 1, i: line.i, supply_w: line.supply_w,
            quantity: line.quantity, amount: line.quantity * item.price,
            dist_info: [stock.dist_01, stock.dist_02, stock.dist_03, stock.dist_04, stock.dist_05, stock.dist_06,
                stock.dist_07, stock.dist_08, stock.dist_09, stock.dist_10][params.d - 1]}
            as added
      scan order_line prefix [params.w, params.d, o] as added
      let net = muldiv(sum(added.map(l, l.amount)), 10000 - customer.discount, 10000)
      return {'o': o, 'last': customer.last, 'credit': customer.credit, 'discount': customer.discount,
          'w_tax': warehouse.tax, 'd_tax': district.tax, 'entry_d': tx.now, 'lines': lines,
          'total': muldiv(net, 10000 + warehouse.tax + district.tax, 10000)}

  # Clause 2.5. The customer is selected by number or by last name. Customers with that
  # name are sorted by first name, and the middle one is used (rounded up).
  payment:
    params: {w: int, d: int, c_w: int, c_d: int, "c?": int, "last?": string, amount: int}
    body: |
      require (params.c == null) != (params.last == null) else bad_customer
          message 'give the number c or the name last'
      if params.last != null:
        scan customer index by_last prefix [params.c_w, params.c_d, params.last] as named
        require size(named) > 0 else no_such_name message 'nobody is called ' + params.last
        let c = named[(size(named) - 1) / 2].id
      else:
        let c = int(coalesce(params.c, 0))
      update warehouse[params.w] set ytd = row.ytd + params.amount as warehouse
      update district[params.w, params.d] set ytd = row.ytd + params.amount as district
      let note = [string(c), string(params.c_d), string(params.c_w), string(params.d), string(params.w),
          string(params.amount)].join(' ') + '|'
      update customer[params.c_w, params.c_d, c] set balance = row.balance - params.amount,
          ytd_payment = row.ytd_payment + params.amount, payment_cnt = row.payment_cnt + 1,
          data = row.credit == 'GC' ? row.data : (note + row.data).substring(0, min([500, size(note + row.data)]))
          as customer
      insert history {c_w: params.c_w, c_d: params.c_d, c: c, n: customer.payment_cnt, w: params.w, d: params.d,
          date: tx.now, amount: params.amount, data: warehouse.name + '    ' + district.name}
      return {'c': c, 'first': customer.first, 'middle': customer.middle, 'last': customer.last,
          'credit': customer.credit, 'discount': customer.discount, 'balance': customer.balance, 'date': tx.now,
          'data': customer.credit == 'BC' ? customer.data.substring(0, min([200, size(customer.data)])) : ''}

  # Clause 2.6: a customer's last order. It only reads.
  order_status:
    params: {w: int, d: int, "c?": int, "last?": string}
    body: |
      require (params.c == null) != (params.last == null) else bad_customer
          message 'give the number c or the name last'
      if params.last != null:
        scan customer index by_last prefix [params.w, params.d, params.last] as named
        require size(named) > 0 else no_such_name message 'nobody is called ' + params.last
        let c = named[(size(named) - 1) / 2].id
      else:
        let c = int(coalesce(params.c, 0))
      get customer[params.w, params.d, c] as customer
      scan orders index by_customer prefix [params.w, params.d, c] order desc limit 1 as latest
      each o in latest
          collect {'o': o.id, 'entry_d': o.entry_d, 'carrier': o.carrier,
              'lines': lines.map(l, {'i': l.i, 'supply_w': l.supply_w, 'quantity': l.quantity, 'amount': l.amount,
              'delivery_d': l.delivery_d})}
          into shown:
        scan order_line prefix [o.w, o.d, o.id] as lines
      return {'c': c, 'first': customer.first, 'middle': customer.middle, 'last': customer.last,
          'balance': customer.balance, 'order': when(size(shown) > 0, shown[0])}

  # Clause 2.7, done at once rather than queued: the oldest new order of each district
  # that has one. Answers with the orders delivered.
  delivery:
    params: {w: int, carrier: int}
    body: |
      require params.carrier >= 1 && params.carrier <= 10 else bad_carrier
      scan district prefix [params.w] as districts
      each district in districts collect {'d': district.id, 'orders': oldest.map(n, n.o)} into delivered:
        scan new_order prefix [district.w, district.id] limit 1 as oldest
        each due in oldest:
          delete new_order[due.w, due.d, due.o]
          update orders[due.w, due.d, due.o] set carrier = params.carrier as done
          scan order_line prefix [due.w, due.d, due.o] as lines
          each line in lines:
            update order_line[line.w, line.d, line.o, line.number] set delivery_d = tx.now
          update customer[due.w, due.d, done.c] set balance = row.balance + sum(lines.map(l, l.amount)),
              delivery_cnt = row.delivery_cnt + 1
      return delivered.filter(r, size(r.orders) > 0).map(r, {'d': r.d, 'o': r.orders[0]})

  # Clause 2.8: of the items in a district's last 20 orders, how many different ones
  # are low in stock. It only reads.
  stock_level:
    params: {w: int, d: int, threshold: int}
    body: |
      get district[params.w, params.d] as district
      scan order_line prefix [params.w, params.d] from [district.next_o - 20] to [district.next_o] as recent
      each line, n in recent collect stock.quantity < params.threshold ? [line.i, n] : [] into looked:
        get stock[params.w, line.i] as stock
      let low = looked.filter(x, size(x) > 0)
      return size(low.filter(x, !low.exists(y, y[0] == x[0] && y[1] < x[1])))

  # Clause 3.3.2: conditions that must be true between transactions, and so for every
  # query. This checks conditions 1 and 8 for a warehouse.
  check_warehouse:
    params: {w: int}
    body: |
      get warehouse[params.w] as warehouse
      scan district prefix [params.w] as districts
      scan history index by_district prefix [params.w] limit 9000 as paid
      require size(paid) < 9000 else too_much_to_check
      require warehouse.ytd == sum(districts.map(d, d.ytd)) else inconsistent message 'condition 1'
      require warehouse.ytd == sum(paid.map(h, h.amount)) else inconsistent message 'condition 8'

  # Conditions 2 to 7, 9 and 11 for a district, given the number of orders that were
  # loaded as delivered. Condition 11 is adjusted for later orders.
  check_district:
    params: {w: int, d: int, delivered: int}
    body: |
      get district[params.w, params.d] as district
      scan orders prefix [params.w, params.d] as all
      scan new_order prefix [params.w, params.d] as due
      scan order_line prefix [params.w, params.d] limit 7000 as lines
      require size(lines) < 7000 else too_much_to_check
      scan history index by_district prefix [params.w, params.d] as paid
      scan customer prefix [params.w, params.d] where row.delivery_cnt > 0 as served
      require district.next_o - 1 == max(all.map(o, o.id))
          && (size(due) == 0 || district.next_o - 1 == due[size(due) - 1].o)
          else inconsistent message 'condition 2'
      require size(due) == 0 || due[size(due) - 1].o - due[0].o + 1 == size(due) else inconsistent
          message 'condition 3'
      require sum(all.map(o, o.ol_cnt)) == size(lines) else inconsistent message 'condition 4'
      let oldest = size(due) == 0 ? district.next_o : due[0].o
      require all.all(o, (o.carrier == null) == (o.id >= oldest)) else inconsistent message 'condition 5'
      require lines.all(l, (l.delivery_d == null) == (l.o >= oldest)) else inconsistent message 'condition 7'
      require district.ytd == sum(paid.map(h, h.amount)) else inconsistent message 'condition 9'
      require size(all) - size(due) == params.delivered + sum(served.map(c, c.delivery_cnt)) else inconsistent
          message 'condition 11'
      each o in all:
        scan order_line prefix [o.w, o.d, o.id] count as lines_of
        require o.ol_cnt == lines_of else inconsistent message 'condition 6, order ' + string(o.id)
      return size(all)

  # Conditions 10 and 12, of a customer.
  check_customer:
    params: {w: int, d: int, c: int}
    body: |
      get customer[params.w, params.d, params.c] as customer
      scan orders index by_customer prefix [params.w, params.d, params.c] where row.carrier != null as delivered
      scan history prefix [params.w, params.d, params.c] as paid
      each o in delivered collect sum(lines.map(l, l.amount)) into amounts:
        scan order_line prefix [o.w, o.d, o.id] as lines
      require customer.balance == sum(amounts) - sum(paid.map(h, h.amount)) else inconsistent message 'condition 10'
      require customer.balance + customer.ytd_payment == sum(amounts) else inconsistent message 'condition 12'
