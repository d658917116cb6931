package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/writeback"
	"lockstep/router/client"
)

func TestWriteBackOfOneTenant(t *testing.T) {
	t.Parallel()
	keepRevision := func(ts *testscript.TestScript, _ bool, _ []string) {
		var answer struct{ Revision uint64 }
		ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &answer))
		ts.Setenv("REVISION", fmt.Sprint(answer.Revision))
	}
	testscript.Run(t, testscript.Params{
		Dir: "testdata/write_back", RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "shows": showsSoon, "revision": keepRevision},
		Setup: useServers(addresses(startOneNode(t))),
	})
}

// The references have each action, and form cycles within a table and across tables.
const tenantTablesSchema = `tables:
  teams:
    key: [id]
    columns: {id: {type: int}, tenant: {type: int}, link: {type: int, optional: true, references: staff}}
  staff:
    key: [id]
    columns: {id: {type: int}, tenant: {type: int}, link: {type: int, references: teams, on_delete: cascade}}
  notes:
    key: [id]
    columns: {id: {type: int}, tenant: {type: int}, link: {type: int, optional: true, references: staff, on_delete: set_null}}
  ring:
    key: [id]
    columns: {id: {type: int}, tenant: {type: int}, link: {type: int, references: ring}}
`

var tenantTables = []string{"teams", "staff", "notes", "ring"}

// tenantRig restores tenant 0 of a group from its fork.
type tenantRig struct {
	*testing.T
	cl      *client.Client
	server  string
	options writeback.Options
}

func newTenantRig(t *testing.T, server, group string) *tenantRig {
	r := &tenantRig{T: t, cl: connect(t, server), server: server}
	r.options = writeback.Options{Source: group + "-old", Target: group, Where: "row.tenant == 0", DeleteExtra: true, Show: 100}
	must(t, "group", "create", group, "--copies", "1", "--server", server)
	if _, err := r.cl.PutSchema(t.Context(), group, []byte(tenantTablesSchema), client.SchemaOptions{}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *tenantRig) fork() {
	must(r.T, "group", "fork", r.options.Target, r.options.Source, "--with-history", "--server", r.server)
}

// send runs a step, and reports whether the schema has allowed it.
func (r *tenantRig) send(format string, args ...any) bool {
	r.Helper()
	_, err := r.cl.Transact(r.Context(), r.options.Target, fmt.Appendf(nil, `{"steps": [`+format+`]}`, args...), "")
	if p, ok := errors.AsType[*client.Problem](err); err != nil && (!ok || !p.Recorded()) {
		r.Fatal(err)
	}
	return err == nil
}

func (r *tenantRig) put(table string, id, tenant int, link any) bool {
	return r.send(`{"upsert": {"table": %q, "row": {"id": %d, "tenant": %d, "link": %v}}}`, table, id, tenant, link)
}

// scramble writes rows whose ids are even in tenant 0. With crossing, some link to the other tenant or move there.
func (r *tenantRig) scramble(rng *rand.Rand, ids int, crossing bool) {
	for range 120 {
		table, tenant := tenantTables[rng.IntN(len(tenantTables))], rng.IntN(2)
		id, link := 2*rng.IntN(ids)+tenant, 2*rng.IntN(ids)+tenant
		if crossing && rng.IntN(8) == 0 {
			link ^= 1
		}
		if crossing && rng.IntN(12) == 0 {
			tenant ^= 1
		}
		switch {
		case rng.IntN(6) == 0:
			r.send(`{"delete": {"table": %q, "key": [%d]}}`, table, id)
		case r.put(table, id, tenant, link):
		case table == "teams" || table == "notes":
			r.put(table, id, tenant, "null")
		default:
			r.put(table, id, tenant, id)
		}
	}
}

// rows returns a tenant's rows, and the group's revision.
func (r *tenantRig) rows(group string, tenant int, columns string) (text string, revision uint64) {
	for _, table := range tenantTables {
		sql := fmt.Sprintf("select %s from %s where tenant = %d order by id", columns, table, tenant)
		answer, err := r.cl.SQL(r.Context(), group, client.Statement{SQL: sql}, client.SQLOptions{})
		if err != nil {
			r.Fatal(err)
		}
		text, revision = text+fmt.Sprintf("%s %s\n", table, answer.Rows), answer.Revision
	}
	return text, revision
}

func (r *tenantRig) run(c writeback.Client, dry bool) (counts map[string]map[writeback.Result]int, text string) {
	r.Helper()
	o := r.options
	o.DryRun = dry
	reports, err := writeback.Run(r.Context(), c, o)
	if err != nil {
		r.Fatal(err)
	}
	counts = map[string]map[writeback.Result]int{}
	for _, report := range reports {
		counts[report.Table] = report.Counts
	}
	doc, _ := json.Marshal(reports)
	return counts, string(doc)
}

// failingClient loses its connection after some transactions.
type failingClient struct {
	*client.Client
	left *int
}

func (c failingClient) Transact(ctx context.Context, group string, doc []byte, id string) (*client.Outcome, error) {
	if *c.left == 0 {
		return nil, context.Canceled
	}
	*c.left--
	return c.Client.Transact(ctx, group, doc, id)
}

func TestSlowWriteBackRestoresARandomTenantAndNoOther(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t))
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, rng := newTenantRig(t, server, fmt.Sprint("g", seed)), rand.New(rand.NewPCG(seed, 85))
			crossing, interrupted := seed%2 == 1, seed%3 == 2
			r.scramble(rng, 4, false)
			r.fork()
			r.scramble(rng, 7, crossing)
			target := r.options.Target
			others, now := r.rows(target, 1, "id, link, _revision")
			r.options.OverwriteUntil = now
			if interrupted {
				if _, err := writeback.Run(t.Context(), failingClient{r.cl, new(2)}, r.options); !errors.Is(err, context.Canceled) {
					t.Fatalf("the run was not interrupted: %v", err)
				}
			}
			planned, plan := r.run(r.cl, true)
			done, report := r.run(r.cl, false)
			if !reflect.DeepEqual(planned, done) {
				t.Errorf("the plan was\n%s\nbut the run did\n%s", plan, report)
			}
			after, revision := r.rows(target, 1, "id, link, _revision")
			if after != others {
				t.Errorf("the other tenant had\n%s\nand has\n%s", others, after)
			}
			want, _ := r.rows(r.options.Source, 0, "id, link")
			got, _ := r.rows(target, 0, "id, link")
			complete := !strings.Contains(report, `"result":"refused"`) && !strings.Contains(report, `"result":"kept"`)
			if (got == want) != complete || !complete && !crossing {
				t.Errorf("the tenant had\n%s\nand has\n%s\nafter %s", want, got, report)
			}
			again, report := r.run(r.cl, false)
			for _, n := range again {
				if n[writeback.Inserted]+n[writeback.Overwritten]+n[writeback.Deleted] > 0 {
					t.Errorf("after revision %d, a second run did %s", revision, report)
				}
			}
		})
	}
}

func TestWriteBackDeletesNothingThatChangesMeanwhile(t *testing.T) {
	t.Parallel()
	r := newTenantRig(t, addresses(startOneNode(t)), "raced")
	r.fork()
	for id := range 4 {
		r.put("teams", id, 0, "null")
	}
	raced := false
	race := func() {
		if !raced {
			raced = r.put("teams", 1, 1, "null") && r.put("teams", 2, 0, "null") && r.put("staff", 9, 1, 3)
		}
	}
	counts, report := r.run(racingClient{r.cl, race}, false)
	if n := counts["teams"]; n[writeback.Deleted] != 1 || n[writeback.Kept] != 2 || n[writeback.Refused] != 1 {
		t.Error(report)
	}
	if got, _ := r.rows("raced", 1, "id"); !strings.Contains(got, "teams [[1]]\nstaff [[9]]") {
		t.Errorf("the other tenant has\n%s", got)
	}
}

// One cascade of this size would exceed a transaction's budget.
func TestSlowWriteBackDeletesALargeTreeFromItsLeaves(t *testing.T) {
	t.Parallel()
	r := newTenantRig(t, addresses(startOneNode(t)), "tree")
	r.fork()
	r.put("teams", 0, 0, "null")
	for from := 0; from < 11_000; from += 500 {
		r.send(`{"each": {"in": "[%s0]", "as": "x", "index": "i", "do": [{"insert": {"table": "staff", "row": {"id": "%d + i", "tenant": 0, "link": 0}}}]}}`,
			strings.Repeat("0,", 499), from)
	}
	for _, dry := range []bool{true, false} {
		if counts, report := r.run(r.cl, dry); counts["staff"][writeback.Deleted] != 11_000 || counts["teams"][writeback.Deleted] != 1 {
			t.Errorf("dry %t: %.600s", dry, report)
		}
	}
}
