package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"lockstep/router/client"
)

// Every write counts itself, so one that runs twice shows in its row.
const schema = `
topics:
  jobs: {value: {id: string}}
tables:
  writes: {key: [id], columns: {id: {type: string}, times: {type: int}}}
  worked: {key: [id], columns: {id: {type: string}, times: {type: int}}}
procedures:
  write:
    params: {id: string}
    body: |
      upsert writes[params.id] set times = (row == null ? 0 : row.times) + 1
  work:
    params: {receipt: string, id: string}
    body: |
      ack params.receipt topic jobs consumer workers
      upsert worked[params.id] set times = (row == null ? 0 : row.times) + 1
`

const (
	topic    = "jobs"
	consumer = "workers"
	lease    = 3 * time.Second
	// writeTimeout is short, so that many outcomes stay unknown for a while.
	writeTimeout = 4 * time.Second
	// recentWrites are those that a client may send again.
	recentWrites = 100
)

type params struct {
	ID string `json:"id"`
}

// kind is a way to write. send returns the revisions that were acknowledged, by group.
type kind struct {
	name   string
	groups int
	send   func(context.Context, *client.Client, *write) (map[string]uint64, error)
}

var kinds = []kind{
	{"call", 1, callProcedure},
	{"sql", 1, executeSQL},
	{"direct", 1, executeDirectSQL},
	{"function", 1, runFunction},
	{"message", 1, appendMessage},
	{"across", 2, transactAcross},
}

func callProcedure(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	outcome, err := c.Transact(ctx, w.groups[0], fmt.Appendf(nil, `{"procedure": "write", "params": {"id": %q}}`, w.id), w.id)
	if err != nil {
		return nil, err
	}
	return map[string]uint64{w.groups[0]: outcome.Revision}, nil
}

func executeSQL(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	const upsert = "insert into writes (id, times) values (?, 1) on conflict (id) do update set times = times + 1"
	outcome, err := c.Execute(ctx, w.groups[0], []client.Statement{{SQL: upsert, Params: []any{w.id}}}, w.id)
	if err != nil {
		return nil, err
	}
	return map[string]uint64{w.groups[0]: outcome.Revision}, nil
}

// A second execution would abort, because the row exists.
func executeDirectSQL(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	outcome, err := c.Execute(ctx, w.groups[0], []client.Statement{
		{SQL: "insert into writes (id, times) values (?, 0)", Params: []any{w.id}},
		{SQL: "update writes set times = times + 1 where id = ?", Params: []any{w.id}},
	}, w.id)
	if err != nil {
		return nil, err
	}
	return map[string]uint64{w.groups[0]: outcome.Revision}, nil
}

// A second execution would count one more.
func runFunction(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	done, err := client.InTransaction(ctx, c, w.groups[0], w.id, func(tx *client.Tx) ([]client.StatementResult, error) {
		var rows []struct{ Times int }
		const read = "select coalesce(max(times), 0) as times from writes where id = ?"
		if err := tx.Select(ctx, &rows, client.Statement{SQL: read, Params: []any{w.id}}); err != nil {
			return nil, err
		}
		const upsert = "insert into writes (id, times) values (?, ?) on conflict (id) do update set times = excluded.times"
		return tx.Execute(ctx, client.Statement{SQL: upsert, Params: []any{w.id, rows[0].Times + 1}})
	})
	if earlier, ok := errors.AsType[*client.Problem](err); ok && earlier.Code == "already_committed" {
		return map[string]uint64{w.groups[0]: earlier.Revision}, nil
	}
	if err != nil {
		return nil, err
	}
	return map[string]uint64{w.groups[0]: done.Outcome.Revision}, nil
}

func appendMessage(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	appended, err := c.Topic(w.groups[0], topic).Append(ctx, client.NewMessage{ID: w.id, Value: params{w.id}})
	if err != nil {
		return nil, err
	}
	return map[string]uint64{w.groups[0]: appended.Revision}, nil
}

func transactAcross(ctx context.Context, c *client.Client, w *write) (map[string]uint64, error) {
	across := client.Across{ID: w.id}
	for _, group := range w.groups {
		across.Parts = append(across.Parts, client.Part{Group: group, Procedure: "write", Params: params{w.id}})
	}
	outcome, err := c.TransactAcross(ctx, w.groups[0], across)
	if err != nil {
		return nil, err
	}
	revisions := map[string]uint64{}
	for _, part := range outcome.Parts {
		if part.Revision != 0 {
			revisions[part.Group] = part.Revision
		}
	}
	return revisions, nil
}

// startClients starts a client for each kind of write, and a worker. No cut keeps them from a node.
func (l *life) startClients() (stop func()) {
	var steps []func()
	for _, k := range kinds {
		d := l.dice.fork()
		c := l.newClient(shuffled(d, l.machinesThatAre(inService)))
		steps = append(steps, func() {
			l.pause(d.between(0, time.Second))
			_ = l.send(c, l.history.drawWrite(d, k)) // the audit repeats what got no outcome
		})
	}
	d := l.dice.fork()
	worker := l.newClient(shuffled(d, l.machinesThatAre(inService)))
	return l.repeat(append(steps, func() {
		l.pause(d.between(0, 2*time.Second))
		l.work(worker, pick(d, groups))
	})...)
}

func (l *life) newClient(servers []*machine) *client.Client {
	c, err := client.New(client.Config{Servers: httpAddresses(servers), Transport: l.operator.host.Transport(), Timeout: writeTimeout})
	l.must(err)
	return c
}

// send notes the outcome of a write, or returns why there is none.
func (l *life) send(c *client.Client, w *write) error {
	var revisions map[string]uint64
	var err error
	isRepeat := w.isOpen || len(w.receipts) > 0
	beganBefore := !l.history.hadOldMajority
	w.isOpen = true
	l.await(func() { revisions, err = w.kind.send(context.Background(), c, w) })
	if l.history.hadOldMajority && len(w.groups) > 1 && (isRepeat || beganBefore) {
		w.mayRepeat = true
	}
	fmt.Println(time.Now().Format(timeLayout), "write", w.id, w.groups, revisions, err)

	problem, isProblem := errors.AsType[*client.Problem](err)
	isAbort := isProblem && problem.Status == http.StatusConflict && problem.Revision != 0
	if err != nil && !isAbort {
		return err
	}
	w.isOpen = false
	w.isAborted = isAbort
	for group, revision := range revisions {
		w.receipts = append(w.receipts, receipt{group, revision, time.Now()})
	}
	return nil
}

// work handles the waiting messages. After an error they come again, when their lease has ended.
func (l *life) work(c *client.Client, group string) {
	l.await(func() {
		got, err := c.Topic(group, topic).Consumer(consumer).Receive(context.Background(), client.ReceiveOptions{Max: 50})
		if err != nil {
			return
		}
		for _, message := range got.Messages {
			var p params
			l.must(json.Unmarshal(message.Value, &p))
			call := fmt.Appendf(nil, `{"procedure": "work", "params": {"receipt": %q, "id": %q}}`, message.Receipt, p.ID)
			if _, err := c.Transact(context.Background(), group, call, ""); err != nil {
				return
			}
		}
	})
}

// contents says how often each id has happened in a group.
type contents struct {
	rows, messages, worked map[string]int
}

func (c contents) times(id string) int { return c.rows[id] + c.messages[id] }

func readContents(ctx context.Context, c *client.Client, group string) (found contents, err error) {
	if found.rows, err = readCounts(ctx, c, group, "writes"); err != nil {
		return found, err
	}
	if found.worked, err = readCounts(ctx, c, group, "worked"); err != nil {
		return found, err
	}
	found.messages = map[string]int{}
	for message, err := range c.Topic(group, topic).Read(ctx, client.TopicReadOptions{}) {
		if err != nil {
			return found, err
		}
		var p params
		if err := json.Unmarshal(message.Value, &p); err != nil {
			return found, err
		}
		found.messages[p.ID]++
	}
	return found, nil
}

func readCounts(ctx context.Context, c *client.Client, group, table string) (map[string]int, error) {
	var rows []struct {
		ID    string
		Times int
	}
	_, err := c.Select(ctx, group, &rows, client.Statement{SQL: "select id, times from " + table}, client.SQLOptions{})
	counts := map[string]int{}
	for _, row := range rows {
		counts[row.ID] = row.Times
	}
	return counts, err
}
