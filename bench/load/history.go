package load

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

const (
	// historyClients work on historyCells registers: enough concurrency for different orders, few
	// enough for a fast check.
	historyClients = 4
	historyCells   = 5
	// historyOperations ends the history, to keep the check fast. Reaching it takes about ten
	// minutes.
	historyOperations = 20_000
	// historyPause between a client's operations spreads them over many faults.
	historyPause = 120 * time.Millisecond
	// historyCheckTime limits the check.
	historyCheckTime = time.Minute
)

// operation is an operation of a client on a register.
type operation struct {
	kind     string // read, write, swap
	cell     int
	old, new int64
}

// observed is the result of an operation.
type observed struct {
	ok    bool // the swap happened
	value int64
}

// registers is the model for porcupine: each cell is 0 at first, and then has the last value
// written.
func registers() porcupine.Model {
	return porcupine.Model{
		Partition: byCell,
		Init:      func() any { return int64(0) },
		Step: func(state, input, output any) (bool, any) {
			held, op, out := state.(int64), input.(operation), output.(observed)
			switch op.kind {
			case "read":
				return out.value == held, held
			case "write":
				return true, op.new
			}
			if !out.ok {
				return held != op.old, held
			}
			return held == op.old, op.new
		},
	}
}

func byCell(history []porcupine.Operation) [][]porcupine.Operation {
	parts := make([][]porcupine.Operation, historyCells)
	for _, op := range history {
		cell := op.Input.(operation).cell
		parts[cell] = append(parts[cell], op)
	}
	return parts
}

// checkHistory checks that the operations on each register are linearizable.
func checkHistory(history []porcupine.Operation) check.Result {
	var f check.Finding
	switch porcupine.CheckOperationsTimeout(registers(), history, historyCheckTime) {
	case porcupine.Illegal:
		f.Add("the operations are not linearizable")
	case porcupine.Unknown:
		f.Add("the check did not end within %v", historyCheckTime)
	}
	if len(history) == 0 {
		f.Add("there were no operations")
	}
	return f.Result("linearizable", "%d operations on %d registers", len(history), historyCells)
}

// History runs clients that work on registers, and records what they see.
//
// The transactions of a measured workload can't be checked for linearizability: there are many
// accounts, and each is rarely touched. So a few more clients work on registers in the same group,
// through the same nodes, and their history must be linearizable. They pause most of the time: all
// together do about thirty operations a second.
type History struct {
	cluster *cluster.Cluster
	group   string
	servers *servers
	cells   CellForm
	run     string
	seed    uint64
	origin  time.Time
	pause   time.Duration // between the operations of a client

	mu      sync.Mutex
	history []porcupine.Operation
}

// newHistory returns a recorder for a group.
func newHistory(c *cluster.Cluster, group string, s *servers, seed uint64, cells CellForm) *History {
	return &History{
		cluster: c, group: group, servers: s, cells: cells, run: NewRun(), seed: seed, origin: time.Now(), pause: historyPause,
	}
}

// prepare sets all registers to 0.
func (h *History) prepare(ctx context.Context) error {
	for cell := range historyCells {
		doc := fmt.Sprintf(`{%s,"params":{"id":%q,"value":0}}`, h.cells.Write, h.cell(cell))
		if _, err := h.cluster.Client().Transact(ctx, h.group, []byte(doc), ""); err != nil {
			return fmt.Errorf("preparing registers: %w", err)
		}
	}
	return nil
}

// Len returns the number of operations. The clients must have ended.
func (h *History) Len() int { return len(h.history) }

// Check checks that the history is linearizable. The clients must have ended.
func (h *History) Check() check.Result { return checkHistory(h.history) }

func (h *History) cell(i int) string { return h.run + "-c" + strconv.Itoa(i) }

// Work runs all clients until stop closes or the history is long enough.
func (h *History) Work(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, historyClients, "client %d of the history", h.client)
}

// registerClient is one client of the history.
type registerClient struct {
	*History
	number int
	random *rand.Rand
	worker *worker // sends writes and swaps
	reader *client.Client
	ops    []operation // by number
	seen   [historyCells]int64
}

// client runs one client until stop closes.
func (h *History) client(ctx context.Context, number int, stop <-chan struct{}) error {
	all := h.cluster.Servers()
	at := number % len(all)
	reader, err := h.cluster.NewClient(client.Config{
		Servers: append(append([]string{}, all[at:]...), all[:at]...), Timeout: cluster.Patience, DialPatience: -1,
	})
	if err != nil {
		return err
	}
	defer reader.Close()
	c := &registerClient{
		History: h, number: number, reader: reader,
		random: rand.New(rand.NewPCG(h.seed, uint64(number))),
	}
	c.worker = &worker{number: number, load: c, servers: h.servers, node: at, tally: &tally{}}
	for range historyOperations / historyClients {
		if err := c.operate(ctx); err != nil {
			return err
		}
		if harness.Stopped(stop) {
			return nil
		}
		if !await.Sleep(ctx, h.pause/2+time.Duration(c.random.Int64N(int64(h.pause)))) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// operate does one operation, waits for its definite result and records it.
func (c *registerClient) operate(ctx context.Context) (err error) {
	cell := c.random.IntN(historyCells)
	op := operation{kind: "read", cell: cell}
	switch c.random.IntN(4) {
	case 0:
		op.kind, op.new = "write", c.random.Int64N(1<<40)
	case 1:
		op.kind, op.old, op.new = "swap", c.seen[cell], c.random.Int64N(1<<40)
	}
	var out observed
	began := time.Now()
	if op.kind == "read" {
		out, err = c.read(ctx, cell)
	} else {
		out, err = c.change(ctx, op)
	}
	if err != nil {
		return err
	}
	c.add(c.number, op, began, out)
	return nil
}

// add records an operation that has just ended.
func (h *History) add(client int, op operation, began time.Time, out observed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.history = append(h.history, porcupine.Operation{
		ClientId: client, Input: op, Call: began.Sub(h.origin).Nanoseconds(), Output: out, Return: time.Since(h.origin).Nanoseconds(),
	})
}

// read does a linearizable read of a register, through this client's node while that runs.
func (c *registerClient) read(ctx context.Context, cell int) (observed, error) {
	row, _, err := c.reader.Row(ctx, c.group, c.cells.Table, []string{c.cell(cell)}, client.ReadOptions{})
	if err != nil {
		return observed{}, fmt.Errorf("reading a register: %w", err)
	}
	var doc struct{ Value, Balance int64 } // one of the two, depending on the table
	if err := json.Unmarshal(row, &doc); err != nil {
		return observed{}, fmt.Errorf("reading a register: %w: %s", err, row)
	}
	c.seen[cell] = doc.Value + doc.Balance
	return observed{value: c.seen[cell]}, nil
}

// change writes or swaps. The result is definite: the worker sends a request with an unknown
// outcome again, with the same id.
func (c *registerClient) change(ctx context.Context, op operation) (observed, error) {
	c.ops = append(c.ops, op)
	once := 1
	err := c.worker.run(ctx, 1, func(int) int { once--; return once + 1 })
	if err != nil {
		return observed{}, err
	}
	ok := c.worker.page[len(c.ops)-1].committed()
	if ok {
		c.seen[op.cell] = op.new
	}
	return observed{ok: ok}, nil
}

// appendID and appendDocument implement documents.
func (c *registerClient) appendID(dst []byte, worker, number int) []byte {
	return fmt.Appendf(dst, "%s-h%d-%d", c.run, worker, number)
}

func (c *registerClient) appendDocument(dst []byte, worker, number int) []byte {
	op := c.ops[number]
	dst = c.appendID(append(dst, `{"id":"`...), worker, number)
	if op.kind == "write" {
		return fmt.Appendf(dst, `",%s,"params":{"id":%q,"value":%d}}`, c.cells.Write, c.cell(op.cell), op.new)
	}
	return fmt.Appendf(dst, `",%s,"params":{"id":%q,"old":%d,"new":%d}}`, c.cells.Swap, c.cell(op.cell), op.old, op.new)
}

// CellForm is how a table stores registers. Write and Swap are documents without id and params.
type CellForm struct {
	Table       string
	Write, Swap string
}

// AccountCells stores registers in accounts. The bank's schema has them, and withAccounts adds them
// to every other one.
func AccountCells() CellForm {
	return CellForm{
		Table: "accounts",
		Write: `"steps":[{"upsert":{"table":"accounts","row":{"id":"params.id","owner":"'bench'","balance":"params.value"}}}]`,
		Swap: `"steps":[{"get":{"table":"accounts","key":["params.id"],"as":"cell"}},` +
			`{"require":{"expr":"cell.balance == params.old","code":"mismatch"}},` +
			`{"update":{"table":"accounts","key":["params.id"],"set":{"balance":"params.new"}}}]`,
	}
}

// withAccounts adds the accounts table to a schema if it has none.
func withAccounts(schema string) string {
	const tables, accounts = "\ntables:\n", "  accounts:\n"
	if strings.Contains(schema, "\n"+accounts) {
		return schema
	}
	return strings.Replace(schema, tables, tables+accounts+
		"    columns: {id: {type: string}, owner: {type: string}, balance: {type: int}}\n    key: [id]\n", 1)
}
