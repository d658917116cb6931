package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/writeback"
	"lockstep/router/client"
)

const writeBackSchema = `tables:
  users:
    columns: {id: {type: int}, name: {type: string}%s}
    key: [id]
    indexes: {by_name: {columns: [name], unique: true}}
  tags: {columns: {id: {type: int}}, key: [id]}
  kinds:
    columns: {id: {type: int}, b: {type: bytes}, at: {type: timestamp}, u: {type: uint}, d: {type: double}, span: {type: duration},
      j: {type: json}, text: {type: string}, maybe: {type: string, optional: true, default: "'x'"}, more: {type: json, optional: true}}
    key: [id, b, at]
`

// writeBackRig has a group "live" with 300 users, one tag and three large rows, and its fork "old".
type writeBackRig struct {
	*testing.T
	cl     *client.Client
	server string
}

func newWriteBackRig(t *testing.T) *writeBackRig {
	info := startOneNode(t)
	r := &writeBackRig{T: t, cl: connect(t, addresses(info)), server: addresses(info)}
	must(t, "group", "create", "live", "--copies", "1", "--server", r.server)
	r.schema("")
	r.tx(`{"each": {"in": "[` + strings.Repeat("0,", 299) + `0]", "as": "x", "index": "i", "do": [
		{"insert": {"table": "users", "row": {"id": "i", "name": "string(i)"}}}]}}, {"insert": {"table": "tags", "row": {"id": 1}}}`)
	for i := range 3 { // together they exceed the size of a value
		r.send(fmt.Sprintf(`{"steps": [{"insert": {"table": "kinds", "row": {"id": 900719925474099%d, "b": "b'a'", "at": "tx.now",
			"u": "18446744073709551615u", "d": 2.0, "span": "duration('1.5s')", "j": "params.j", "text": "params.text", "maybe": null}}}],
			"types": {"j": "json"}, "params": {"j": [9007199254740993, 1.0, null, "1"], "text": %q}}`, 3+i, strings.Repeat("<", 700_000)))
	}
	must(t, "group", "fork", "live", "old", "--with-history", "--server", r.server)
	return r
}

func (r *writeBackRig) schema(columns string) {
	r.Helper()
	if _, err := r.cl.PutSchema(r.Context(), "live", fmt.Appendf(nil, writeBackSchema, columns), client.SchemaOptions{}); err != nil {
		r.Fatal(err)
	}
}

func (r *writeBackRig) send(doc string) uint64 {
	r.Helper()
	o, err := r.cl.Transact(r.Context(), "live", []byte(doc), "")
	if err != nil {
		r.Fatal(err)
	}
	return o.Revision
}

func (r *writeBackRig) tx(steps string) uint64 {
	r.Helper()
	return r.send(`{"steps": [` + steps + `]}`)
}

func (r *writeBackRig) name(id int, name string) uint64 {
	r.Helper()
	return r.tx(fmt.Sprintf(`{"upsert": {"table": "users", "row": {"id": %d, "name": "'%s'", "age": 5}}}`, id, name))
}

func (r *writeBackRig) wantUser(id, want string) {
	r.Helper()
	if got, _, err := r.cl.Row(r.Context(), "live", "users", []string{id}, client.ReadOptions{}); !strings.Contains(string(got), want) {
		r.Errorf("user %s: got %s, %v; want %s", id, got, err, want)
	}
}

func (r *writeBackRig) want(args string, code int, texts ...string) {
	r.Helper()
	var out strings.Builder
	got := execute(strings.Fields("group write-back "+args+" --server "+r.server), nil, &out, &out)
	for _, text := range texts {
		if got != code || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) {
			r.Fatalf("%s: want exit code %d and %q, got %d:\n%s", args, code, text, got, &out)
		}
	}
}

// racingClient lets an application write between the comparison and each transaction.
type racingClient struct {
	*client.Client
	race func()
}

func (c racingClient) Transact(ctx context.Context, group string, doc []byte, id string) (*client.Outcome, error) {
	c.race()
	return c.Client.Transact(ctx, group, doc, id)
}

func TestWriteBack(t *testing.T) {
	t.Parallel()
	r := newWriteBackRig(t)
	r.schema(", age: {type: int, default: 1}")
	const remove = `{"scan": {"table": %[1]q, "limit": %[2]d, "as": "all"}},
		{"each": {"in": "all", "as": "r", "do": [{"delete": {"table": %[1]q, "key": [%[3]s]}}]}}`
	r.tx(fmt.Sprintf(remove, "users", 290, `"r.id"`))
	r.tx(fmt.Sprintf(remove, "tags", 1, `"r.id"`))
	for range 3 {
		r.tx(fmt.Sprintf(remove, "kinds", 1, `"r.id", "r.b", "r.at"`))
	}
	mistake := r.name(298, "wrong")
	r.name(299, "newer")
	r.name(1000, "7")

	// None of these writes anything, as the counts after them show.
	r.want("old --to old", cli.ExitUsage, "--to")
	r.want("old --to live --tables=", cli.ExitUsage, "can't be empty")
	r.want("old --to live --tables users,user", cli.ExitRefused, `no table "user"`)
	r.want("old --to bank", cli.ExitRefused, "doesn't exist in bank")
	r.want("live --to old", cli.ExitRefused, "no column age")
	r.want("old --to live --where row.d>0.0", cli.ExitRefused, "table tags: --where")
	r.want("old --to live --overwrite-until 99999", cli.ExitRefused, "future writes")
	r.want("old --to live --dry-run", cli.ExitRefused, "users 8 289 0 2 1", "[7] refused: unique_violation", "and 279 more")

	r.want("old --to live --tables users --where row.id==260", cli.ExitDone, "REFUSED users 0 1 0 0 0")
	r.want("old --to live", cli.ExitRefused, "kinds 0 3 0 0 0 tags 0 1 0 0 0 users 9 288 0 2 1", "[7] refused: unique_violation", "[299] kept: differs in name")
	r.want(fmt.Sprint("old --to live --overwrite-until ", mistake), cli.ExitRefused, "kinds 3 0 0 0 0 tags 1 0 0 0 0 users 297 0 1 1 1")
	r.wantUser("0", `"age":1,"id":0,"name":"0"`)
	r.wantUser("298", `"age":5,"id":298,"name":"298"`)
	r.wantUser("299", `"newer"`)

	o := writeback.Options{Source: "old", Target: "live", Tables: []string{"users"}, OverwriteUntil: r.name(1000, "other")}
	for _, id := range []int{7, 299} { // one is missing, and one may be overwritten
		o.Where = fmt.Sprint("row.id == ", id)
		reports, err := writeback.Run(t.Context(), racingClient{r.cl, func() { r.name(id, fmt.Sprint("raced", id)) }}, o)
		if err != nil || reports[0].Counts[writeback.Kept] != 1 {
			t.Errorf("user %d: got %v, %v", id, reports, err)
		}
		r.wantUser(fmt.Sprint(id), "raced")
	}
}

// earlierNodes don't know the parameter commit_revisions.
type earlierNodes struct{ *client.Client }

func (c earlierNodes) QueryWith(ctx context.Context, group string, doc []byte, o client.QueryOptions) (*client.Result, error) {
	if o.CommitRevisions {
		return nil, &client.Problem{Status: 400, Code: "malformed", Detail: `"commit_revisions" is not a parameter of this request`}
	}
	return c.Client.QueryWith(ctx, group, doc, o)
}

// A payment that was prepared before a mistake and committed after it is not undone with the mistake.
func TestWriteBackKeepsWhatWasCommittedLater(t *testing.T) {
	t.Parallel()
	r := newWriteBackRig(t)
	const rename = `{"update": {"table": "users", "key": [%d], "set": {"name": "'%s'"}}}`
	held := fmt.Appendf(nil, `{"hold": "1m", "parts": [{"group": "live", "steps": [`+rename+`]}]}`, 1, "paid")
	if _, err := r.cl.Transact(t.Context(), "live", held, "payment"); err != nil {
		t.Fatal(err)
	}
	mistake := r.tx(fmt.Sprintf(rename, 2, "wrong"))
	if _, err := r.cl.Commit(t.Context(), "live", "payment"); err != nil {
		t.Fatal(err)
	}

	o := writeback.Options{Source: "old", Target: "live", Tables: []string{"users"}, OverwriteUntil: mistake, DryRun: true}
	if reports, err := writeback.Run(t.Context(), earlierNodes{r.cl}, o); !strings.Contains(fmt.Sprint(err), "upgrade the nodes first") {
		t.Errorf("with earlier nodes: got %v, %v", reports, err)
	}

	const args = "old --to live --tables users --overwrite-until "
	r.want(fmt.Sprint(args, mistake), cli.ExitDone, "users 298 0 1 1 0", "[1] kept")
	r.wantUser("1", `"paid"`)
	r.want(fmt.Sprint(args, r.tx(fmt.Sprintf(rename, 2, "2"))), cli.ExitDone, "users 299 0 1 0 0")
}
