package load

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
	"lockstep/testdata/shop"
)

// wholesaler is the workload of the example shop: the transaction mix of TPC-C. Its check computes
// TPC-C's consistency conditions (clause 3.3.2) from the rows.
type wholesaler struct {
	example
	size shop.Size
}

// shopBatch is the number of transactions in a request that loads data; each has fifty rows.
const shopBatch = 20

// ShopSize returns the size of a shop with a share of TPC-C's customers and items.
func ShopSize(warehouses int, scale float64) shop.Size {
	size := shop.Full(warehouses)
	size.Customers = max(3, int(math.Round(float64(size.Customers)*scale)))
	size.Items = max(20, int(math.Round(float64(size.Items)*scale)))
	return size
}

func makeShop(cfg *Options) workload {
	size := ShopSize(cfg.Size, cfg.Scale)
	return &wholesaler{example{NewRun(), cfg.Seed, func(seed uint64) string { return shop.NewTraffic(seed, size).Next() }}, size}
}

func (s *wholesaler) schema() string { return shop.Schema }

func (s *wholesaler) fill(ctx context.Context, g *Group) error {
	return listed("the shop", s.run, shop.Load(s.seed, s.size), shopBatch).send(ctx, g.servers, g.progress)
}

// district contains the values that different tables have for a district, which must agree.
type district struct {
	next, ytd         int // from its row
	orders, last      int // number of order rows, and the highest order number
	lines, counted    int // number of order lines, and the number according to the orders
	paid              int // payments made in it
	fresh, first, top int // number of rows of new_order, and their lowest and highest order number
	deliveries        int // to its customers
}

// books contains the totals from the tables, by key.
type books struct {
	warehouses map[int]int // year to date
	districts  map[[2]int]*district
	orders     map[[3]int]*order
	customers  map[[3]int]*customer
	payments   int
}

type order struct {
	customer                int
	lines, counted          int
	delivered, fresh, mixed bool // it has a carrier; it is in new_order; a line disagrees
	amount                  int
}

type customer struct{ balance, ytd, paid, owed int }

func (b *books) district(w, d int) *district {
	return entryOf(b.districts, [2]int{w, d})
}

// entryOf returns a map's value, and creates it if it doesn't exist.
func entryOf[K comparable, V any](m map[K]*V, key K) *V {
	v := m[key]
	if v == nil {
		v = new(V)
		m[key] = v
	}
	return v
}

// TableReader calls row with each row of a table as a JSON object, in any order.
type TableReader func(table string, row func(json.RawMessage) error) error

// read reads all tables and computes the totals.
func (b *books) read(each TableReader) error {
	type row struct {
		W, D, ID, O, C, Amount, Balance int
		YTD                             int
		NextO                           int `json:"next_o"`
		Count                           int `json:"ol_cnt"`
		Paid                            int `json:"ytd_payment"`
		Deliveries                      int `json:"delivery_cnt"`
		CustomerW                       int `json:"c_w"`
		CustomerD                       int `json:"c_d"`
		Carrier                         *int
		Delivered                       *string `json:"delivery_d"`
	}
	for _, table := range []struct {
		name string
		add  func(r row)
	}{
		{"warehouse", func(r row) { b.warehouses[r.ID] = r.YTD }},
		{"district", func(r row) { d := b.district(r.W, r.ID); d.next, d.ytd = r.NextO, r.YTD }},
		{"customer", func(r row) {
			c := entryOf(b.customers, [3]int{r.W, r.D, r.ID})
			c.balance, c.ytd = r.Balance, r.Paid
			b.district(r.W, r.D).deliveries += r.Deliveries
		}},
		{"history", func(r row) {
			b.payments++
			b.district(r.W, r.D).paid += r.Amount
			entryOf(b.customers, [3]int{r.CustomerW, r.CustomerD, r.C}).paid += r.Amount
		}},
		{"orders", func(r row) {
			d := b.district(r.W, r.D)
			d.orders, d.last, d.counted = d.orders+1, max(d.last, r.ID), d.counted+r.Count
			o := entryOf(b.orders, [3]int{r.W, r.D, r.ID})
			o.customer, o.counted, o.delivered = r.C, r.Count, r.Carrier != nil
		}},
		{"new_order", func(r row) {
			d := b.district(r.W, r.D)
			if d.fresh == 0 {
				d.first = r.O
			}
			d.fresh++
			d.first, d.top = min(d.first, r.O), max(d.top, r.O)
			entryOf(b.orders, [3]int{r.W, r.D, r.O}).fresh = true
		}},
		{"order_line", func(r row) {
			b.district(r.W, r.D).lines++
			o := entryOf(b.orders, [3]int{r.W, r.D, r.O})
			o.lines, o.amount = o.lines+1, o.amount+r.Amount
			o.mixed = o.mixed || (r.Delivered != nil) != o.delivered
		}},
	} {
		err := each(table.name, func(text json.RawMessage) error {
			var r row
			if err := client.Unmarshal(text, &r); err != nil {
				return err
			}
			table.add(r)
			return nil
		})
		if err != nil {
			return err
		}
	}
	for key, o := range b.orders {
		if o.delivered {
			entryOf(b.customers, [3]int{key[0], key[1], o.customer}).owed += o.amount
		}
	}
	return nil
}

func (s *wholesaler) check(ctx context.Context, g *Group, b book) (check.Results, error) {
	each := func(table string, row func(json.RawMessage) error) error {
		_, _, err := cluster.EachRawRow(ctx, g.cluster, g.Name, table, row)
		return err
	}
	ordered, paid := s.acknowledged(b)
	return CheckShop(each, s.size, ordered, paid)
}

// CheckShop checks TPC-C's conditions of consistency in any database, and that it has as many new
// orders and payments as were acknowledged.
func CheckShop(each TableReader, size shop.Size, ordered, paid int) (check.Results, error) {
	all := &books{
		warehouses: map[int]int{}, districts: map[[2]int]*district{}, orders: map[[3]int]*order{}, customers: map[[3]int]*customer{},
	}
	if err := all.read(each); err != nil {
		return nil, err
	}
	return check.Results{all.consistent(size), all.complete(size, ordered, paid)}, nil
}

// consistent checks the conditions 1 to 12; condition 11 in the form that holds after further
// orders.
func (b *books) consistent(size shop.Size) check.Result {
	var f check.Finding
	must := func(holds bool, condition int, what string, where any) {
		if !holds {
			f.Add("condition %d is violated by %s %v", condition, what, where)
		}
	}
	ytd, paid := map[int]int{}, map[int]int{}
	for key, d := range b.districts {
		ytd[key[0]] += d.ytd
		paid[key[0]] += d.paid
		must(d.next-1 == d.last && (d.fresh == 0 || d.top == d.last), 2, "district", key)
		must(d.fresh == 0 || d.top-d.first+1 == d.fresh, 3, "district", key)
		must(d.counted == d.lines, 4, "district", key)
		must(d.ytd == d.paid, 9, "district", key)
		must(d.orders-d.fresh == size.Delivered()+d.deliveries, 11, "district", key)
	}
	for w, sum := range b.warehouses {
		must(sum == ytd[w], 1, "warehouse", w)
		must(sum == paid[w], 8, "warehouse", w)
	}
	for key, o := range b.orders {
		must(o.delivered != o.fresh, 5, "order", key)
		must(o.counted == o.lines, 6, "order", key)
		must(!o.mixed, 7, "order", key)
	}
	for key, c := range b.customers {
		must(c.balance == c.owed-c.paid, 10, "customer", key)
		must(c.balance+c.ytd == c.owed, 12, "customer", key)
	}
	return f.Result("tpcc_consistent", "12 conditions, %d warehouses, %d orders, %d customers", len(b.warehouses), len(b.orders), len(b.customers))
}

// acknowledged counts the orders and payments that committed.
func (s *wholesaler) acknowledged(b book) (ordered, paid int) {
	b.each(func(worker, number int, a answer) {
		if !a.committed() {
			return
		}
		switch doc := s.next(hash(s.seed, worker, number)); {
		case strings.HasSuffix(doc, `"procedure":"new_order"}`):
			ordered++
		case strings.HasSuffix(doc, `"procedure":"payment"}`):
			paid++
		}
	})
	return ordered, paid
}

// complete checks that the numbers of orders and payments are the acknowledged ones.
func (b *books) complete(size shop.Size, ordered, paid int) check.Result {
	var f check.Finding
	loaded := size.Warehouses * size.Districts * size.Customers
	if len(b.orders) != loaded+ordered {
		f.Add("there are %d orders, but %d were loaded and %d acknowledged", len(b.orders), loaded, ordered)
	}
	if b.payments != loaded+paid {
		f.Add("there are %d payments, but %d were loaded and %d acknowledged", b.payments, loaded, paid)
	}
	return f.Result("orders_as_acknowledged", "%s", fmt.Sprintf("%d orders, %d payments", ordered, paid))
}
