package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/cmd/lockstep/dev"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

var billingCustomers = flag.Int("billing.customers", 5000, "how many customers the monthly run bills")

const (
	billingExample = project + "/testdata/billing"
	billingKills   = 2
)

// The example's bill does nothing if the month has an invoice, which would hide a second call. So
// the schedule calls it through this procedure, which records every call.
const billingRecorder = `
tables:
  calls:
    columns: {id: {type: int, sequence: true}, customer: {type: string}}
    key: [id]
procedures:
  record_and_bill:
    private: true
    params: {customer: string}
    steps:
      - insert: {table: calls, row: {customer: params.customer}}
      - call: {procedure: bill, params: {customer: params.customer}}
`

// A schedule with over "calls its procedure exactly once for each row" (timers.md), also if the
// primary is killed at full speed.
func TestSlowBillingSurvivesKilledPrimaries(t *testing.T) {
	t.Parallel()
	// A run that outpaces the kills proves too little, so it is repeated with more customers.
	for _, factor := range []int{1, 2, 8, 32} {
		if billWithKills(t, factor*(*billingCustomers)) == billingKills || t.Failed() {
			return
		}
	}
	t.Fatal("every run ended before the last kill")
}

// billing is a cluster with the example.
type billing struct {
	*testing.T
	info      dev.Info
	client    *client.Client
	customers int
	net, vat  int // the expected totals in cents
}

// billWithKills makes and verifies a run. It returns the number of kills that interrupted it.
func billWithKills(t *testing.T, customers int) (kills int) {
	p, info := startDev(t, "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, 3)), "--group", "billing", "--schema", billingSchema(t))
	defer p.end(syscall.SIGTERM)
	cl := connect(t, addresses(info))
	b := &billing{T: t, info: info, client: cl, customers: customers}
	b.load()

	start := time.Now()
	if _, err := cl.Timers("billing").RunSchedule(t.Context(), "monthly"); err != nil {
		t.Fatal(err)
	}
	for kills < billingKills {
		b.awaitCalls(b.calls() + customers/8)
		if !b.interrupt() {
			break
		}
		kills++
	}
	b.awaitCalls(customers)
	run := wait.Until(t, "the run has ended", func() (client.ScheduleRun, bool) {
		run := b.progress()
		return run, run.Outcome != "running"
	})
	t.Logf("billed %d customers in %s, including %d kills and restarts", customers, time.Since(start).Round(time.Millisecond), kills)
	if run.Outcome != "committed" || run.Rows.Called != uint64(customers) {
		t.Errorf("the run is %s, with %+v", run.Outcome, *run.Rows)
	}
	b.verify()
	return kills
}

// billingSchema copies the example's schema and adds the recorder. It also moves the regular run
// half a year away, because a month may begin during the test.
func billingSchema(t *testing.T) string {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(billingExample+"/schema")); err != nil {
		t.Fatal(err)
	}
	original := readFile(t, filepath.Join(dir, "invoices.yaml"))
	invoices := strings.NewReplacer(
		"call: bill", "call: record_and_bill",
		"0 0 1 * *", fmt.Sprintf("0 0 1 %d *", time.Now().AddDate(0, 6, 0).Month()),
	).Replace(string(original))
	for name, text := range map[string]string{"invoices.yaml": invoices, "recorder.yaml": billingRecorder} {
		writeFileIn(t, dir, name, text)
	}
	return dir
}

func (b *billing) lockstep(args ...string) string {
	b.Helper()
	return must(b, append(args, "--server", addresses(b.info), "--timeout", patience.String())...)
}

func hundredths(n int) string { return fmt.Sprintf("%d.%02d", n/100, n%100) }

// load imports the customers. It computes their totals with ints, independently of decimals.
func (b *billing) load() {
	prices := []int{999, 4950}    // cents; 19% of 49.50 ends in half a cent
	rates := []int{1900, 2550, 0} // hundredths of a percent
	for i, price := range prices {
		b.lockstep("tx", "billing", "set_plan", fmt.Sprint("id=p", i), "price="+hundredths(price))
	}
	for i, rate := range rates {
		b.lockstep("tx", "billing", "set_vat", fmt.Sprint("country=C", i), "percent="+hundredths(rate))
	}
	rows := []byte("id,name,plan,country\n")
	for i := range b.customers {
		plan, country := i%len(prices), i%len(rates)
		rows = fmt.Appendf(rows, "c%07d,Customer %d,p%d,C%d\n", i, i, plan, country)
		b.net += prices[plan]
		b.vat += (prices[plan]*rates[country] + 5000) / 10000
	}
	file := tempFile(b, "customers.csv", string(rows))
	b.lockstep("import", "billing", "customers", file)
}

// progress returns the run. No row may ever abort.
func (b *billing) progress() client.ScheduleRun {
	var s client.ScheduleInfo
	wait.Until(b, "the run has begun", func() (any, bool) {
		var err error
		if s, err = b.client.Timers("billing").Schedule(b.Context(), "monthly"); err != nil {
			return err, false
		}
		return s, len(s.Runs) > 0 && s.Runs[0].Rows != nil
	})
	if rows := s.Runs[0].Rows; len(s.Runs) != 1 || rows.Waiting+rows.Failed+rows.Skipped > 0 {
		b.Fatalf("want one run that sets no row aside: %s", s.Raw)
	}
	return s.Runs[0]
}

func (b *billing) calls() int { return int(b.progress().Rows.Called) }

// awaitCalls waits for n calls, or all. It only times out if the run stands still.
func (b *billing) awaitCalls(n int) {
	for seen := 0; seen < min(n, b.customers); {
		seen = wait.Until(b, "the run advances", func() (int, bool) {
			calls := b.calls()
			return calls, calls > seen
		})
	}
}

// interrupt kills the primary and restarts it. It reports whether the next primary had rows left.
func (b *billing) interrupt() bool {
	node := &b.info.Nodes[wait.Until(b, "there is a primary", b.primary)]
	kill(b, node.PID)
	gone(b.T, node.PID)
	b.awaitCalls(b.calls() + 1) // the run must continue by itself

	// Without a pause, the run would end during the restart. The pause is also the proof: it is
	// ordered after all that the killed primary has done.
	timers := b.client.Timers("billing")
	if _, err := timers.PauseSchedule(b.Context(), "monthly"); err != nil {
		b.Fatal(err)
	}
	calls := b.calls()
	b.Logf("killed %s; its successor was paused after %d calls", node.Name, calls)
	decode(b, must(b, "dev", "restart", node.Name, "--data", b.info.Data, "--json"), node)
	if _, err := timers.ResumeSchedule(b.Context(), "monthly", false); err != nil {
		b.Fatal(err)
	}
	return calls < b.customers
}

func (b *billing) primary() (index int, found bool) {
	s, err := b.client.Status(b.Context())
	if err != nil || len(s.Groups) != 1 {
		return -1, false
	}
	index = slices.IndexFunc(b.info.Nodes, func(n dev.Node) bool { return n.Name == s.Groups[0].Primary })
	return index, index >= 0
}

func (b *billing) verify() {
	n, net, vat, gross := b.customers, hundredths(b.net), hundredths(b.vat), hundredths(b.net+b.vat)
	for _, c := range []struct{ sql, want string }{
		{"select count(*), count(distinct customer) from calls", fmt.Sprintf("%d,%d", n, n)},
		{"select count(*), count(distinct customer), min(number), max(number) from invoices", fmt.Sprintf("%d,%d,1,%d", n, n, n)},
		{"select count(*), count(distinct invoice), min(id), max(id) from entries", fmt.Sprintf("%d,%d,1,%d", n, n, n)},
		{"select sum(net), sum(vat), sum(gross) from invoices", net + "," + vat + "," + gross},
		{"select account, sum(amount) from legs group by account order by account", "receivable," + gross + "\nrevenue,-" + net + "\nvat,-" + vat},
		{"select id, balance from accounts order by id", "receivable," + gross + "\nrevenue,-" + net + "\nvat,-" + vat},
		{"select count(*) from (select entry from legs group by entry having sum(amount) = 0)", strconv.Itoa(n)},
	} {
		_, got, _ := strings.Cut(b.lockstep("sql", "billing", c.sql, "-o", "csv"), "\n")
		if !slices.Equal(strings.Fields(got), strings.Fields(c.want)) {
			b.Errorf("%s\ngot:\n%swant:\n%s", c.sql, got, c.want)
		}
	}
	if info, err := b.client.Timers("billing").Info(b.Context()); err != nil || info.Calls.Pending != uint64(n) {
		b.Errorf("want %d pending reminders: %v, %s", n, err, info.Raw)
	}
	b.lockstep("verify", "billing")
}
