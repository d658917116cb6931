package load

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"lockstep/bench/check"
	"lockstep/testdata/bank"
)

// workload is the work of a throughput run on one group. It may also implement reads and listener.
type workload interface {
	documents
	// schema returns the schema that the group must have.
	schema() string
	// fill loads the data.
	fill(ctx context.Context, g *Group) error
	// check checks the data against the acknowledged transactions, after the workers have stopped.
	check(ctx context.Context, g *Group, b book) (check.Results, error)
}

// listener is implemented by workloads that need the outcomes of their documents. heard is called
// in the order of the answers for one worker, and concurrently for different ones.
type listener interface {
	heard(worker, number int, outcome []byte, committed bool)
}

// Workload describes a workload of speed.RunThroughput.
type Workload struct {
	Name string
	What string
	Unit string  // what Size counts
	Size int     // default
	Skew float64 // default
	// Groups is the default number of groups.
	Groups int
	Shared bool // it doesn't touch other data, so it can use an existing group
	Reads  bool // some of its requests are reads
	Across bool // each transaction has parts in two groups
	SQL    bool // its transactions are SQL statements
	// AnyBatch means that a request may have more transactions than Options.Batch. Other workloads size their generators by that.
	AnyBatch bool
	make     func(cfg *Options) workload
}

// Options say how a workload runs. They have no defaults.
type Options struct {
	Group       string // with several groups, the stem of their names
	Groups      int
	Connections int // of all groups together
	Batch       int // transactions in a request
	Size        int // of each group, in the workload's unit
	Skew        float64
	Scale       float64 // of shop
	Consistency string  // of reads
	Seed        uint64
	Progress    func(string)
}

// MinSize returns the smallest size. Moving money needs two accounts.
func (w *Workload) MinSize() int {
	if w.Unit == "accounts" || w.Unit == "customers" {
		return 2
	}
	return 1
}

// Workloads returns all workloads except certify, which has a run of its own.
func Workloads() []Workload {
	all := []Workload{
		{Name: "transfer", What: "money moved between two accounts", Unit: "accounts", Size: 100_000, Shared: true, AnyBatch: true, make: makeTransfers},
		{Name: "sql", What: "the same as two UPDATE statements", Unit: "accounts", Size: 100_000, Shared: true, SQL: true, make: makeSQLTransfers},
		{
			Name: "groups", What: "transfers, spread over several groups", Unit: "accounts",
			Size: 10_000, Groups: 10, Shared: true, AnyBatch: true, make: makeTransfers,
		},
		{Name: "across", What: "money moved from one group to another", Unit: "accounts", Size: 10_000, Groups: 2, Across: true, make: makeAcrossTransfers},
		{Name: "read", What: "rows read by their keys", Unit: "accounts", Size: 10_000, Shared: true, Reads: true, make: makeRowReads},
		{Name: "smallbank", What: "SmallBank's six procedures", Unit: "customers", Size: 10_000, make: makeSmallBank},
	}
	return append(all, exampleWorkloads()...)
}

// FindWorkload returns the workload of a name, or an error that lists the names.
func FindWorkload(name string) (Workload, error) {
	all := Workloads()
	names := []string{}
	for _, w := range all {
		if w.Name == name {
			w.Groups = max(1, w.Groups)
			return w, nil
		}
		names = append(names, w.Name)
	}
	return Workload{}, fmt.Errorf("workload %q: there are %s and certify", name, strings.Join(names, ", "))
}

func makeTransfers(cfg *Options) workload {
	t := newTransfers(cfg.Seed, cfg.Size)
	t.skew = newZipfian(cfg.Size, cfg.Skew)
	return t
}

func (t *transfers) schema() string { return bank.Schema }

func (t *transfers) fill(ctx context.Context, g *Group) error {
	return openAccounts(ctx, t, g.servers, g.cluster.Own() && g.load.schema() == bank.Schema, g.progress)
}

func (t *transfers) check(ctx context.Context, g *Group, b book) (check.Results, error) {
	balances, err := readBalances(ctx, g.cluster, g.Name, t)
	return t.checkAll(b, balances), err
}

// checkAll checks the total and each balance.
func (t *transfers) checkAll(b book, balances []int64) check.Results {
	return check.Results{checkMoney(t, balances), checkBalances(t, b, balances)}
}

// rowReads reads accounts that don't change.
type rowReads struct {
	*transfers
	level string
}

func makeRowReads(cfg *Options) workload {
	return rowReads{makeTransfers(cfg).(*transfers), cfg.Consistency}
}

func (r rowReads) isRead(int, int) bool { return true }
func (r rowReads) consistency() string  { return r.level }

func (r rowReads) account(worker, op int) int {
	return r.skew.pick(hash(r.seed, worker, op), r.accounts)
}

func (r rowReads) appendRead(path, body []byte, worker, op int) ([]byte, []byte) {
	return r.appendAccount(append(path, "/tables/accounts/rows?key="...), r.account(worker, op)), body
}

func (r rowReads) checkRead(answer []byte, worker, op int) error {
	var room [2][64]byte // the check is part of the measured time
	balance := append(strconv.AppendInt(append(room[0][:0], `"balance":`...), FirstBalance, 10), ',')
	id := append(r.appendAccount(append(room[1][:0], `"id":"`...), r.account(worker, op)), '"')
	for _, part := range [][]byte{balance, id} {
		if !bytes.Contains(answer, part) {
			return fmt.Errorf("%s is not in the answer %.200q", string(part), answer)
		}
	}
	return nil
}
