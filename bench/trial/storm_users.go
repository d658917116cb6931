package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

// userTables belong to featureSchema, so the memberships are converted again and again.
const userTables = `
  members: {key: [tenant, user], columns: {tenant: {type: string}, user: {type: string}, round: {type: int}, AGE}}
  notes: {key: [tenant, n], columns: {tenant: {type: string}, n: {type: int}, AGE}}`

// userRole permits only the notes of a membership's round. Otherwise an attempt that a fault has delayed
// could rightly commit under the next membership.
const userRole = `
role: member
group: %s
lookups:
  membership: {table: members, key: [row.tenant, caller.user]}
  claimed: {table: members, key: [caller.claims.tenant, caller.user]}
files: {write: ["tenants/{caller.claims.tenant}/"], when: claimed != null}
read: [{table: notes, when: membership != null}]
write: [{table: notes, when: "membership != null && row.n in [membership.round, -membership.round]"}]`

// claimsFormat is the first format that records a user's claims with its ids.
const claimsFormat = 9

// stormUser is the only member that its tenant ever has.
type stormUser struct {
	name, tenant string
	rounds       int
	uploads      int
	written      []int // the numbers of its acknowledged notes
	booked       []booking
}

// note is a row of notes. Writes that must be refused have a negative number, so that the end
// shows them even if their answer was lost.
type note struct {
	Tenant string
	N      int
}

// userTrial has two users of one token, who join and leave their tenants in the group of the featureTrial.
// A member may be refused, because a jump of a clock ends sessions.
type userTrial struct {
	cluster     *cluster.Cluster
	group       string
	users       []*stormUser
	knowsClaims bool // the cluster has claimsFormat

	mu    sync.Mutex
	wrong check.Finding
}

func newUserTrial(ctx context.Context, c *cluster.Cluster, group string) (*userTrial, error) {
	knowsClaims, err := c.HasFormat(ctx, claimsFormat)
	if err != nil {
		return nil, err
	}
	role := fmt.Appendf(nil, userRole, group)
	if knowsClaims {
		role = append(role, bookingRight...)
	}
	if _, err := c.Client().PutRole(ctx, "member", role, false); err != nil {
		return nil, fmt.Errorf("applying the role of the users: %w", err)
	}
	users := []*stormUser{{name: "ann", tenant: "acme"}, {name: "bob", tenant: "bolt"}}
	return &userTrial{cluster: c, group: group, users: users, knowsClaims: knowsClaims}, nil
}

func (t *userTrial) work(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, len(t.users), "user %d", func(ctx context.Context, i int, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error { return t.round(ctx, t.users[i], t.users[1-i]) })
	})
}

func (t *userTrial) found(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wrong.Add(format, args...)
}

// signIn returns a client with a new session, which asks one node first.
func (t *userTrial) signIn(ctx context.Context, app *client.Client, u *stormUser, node int) (*client.Client, error) {
	var s *client.Session
	err := persist(ctx, featurePause, func() (err error) {
		s, err = app.Session(ctx, client.SessionOptions{Role: "member", User: &client.SessionUser{Name: u.name, Claims: map[string]string{"tenant": u.tenant}}})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("issuing a session: %w", err)
	}
	all := t.cluster.Servers()
	node %= len(all)
	config, _ := t.cluster.Credentials()
	return client.New(client.Config{Servers: slices.Concat(all[node:], all[:node]), TLS: config, Token: s.Token, Timeout: listPatience, DialPatience: -1})
}

// round lets a user write and read, first as a member and then without its membership. Another node than
// the user's changes the membership.
func (t *userTrial) round(ctx context.Context, u, other *stormUser) error {
	u.rounds++
	n := u.rounds
	app, err := clientAt(t.cluster, n+1)
	if err != nil {
		return err
	}
	defer app.Close()
	cl, err := t.signIn(ctx, app, u, n)
	if err != nil {
		return err
	}
	defer cl.Close()
	send := func(cl *client.Client, id, format string, args ...any) (o *client.Outcome, err error) {
		err = persist(ctx, 0, func() (err error) {
			o, err = cl.Transact(ctx, t.group, fmt.Appendf(nil, `{"body":%q}`, fmt.Sprintf(format, args...)), id)
			return err
		})
		return o, err
	}
	trespass := func(tenant string) (err error) {
		id := client.NewID()
		if n%3 > 0 { // each node gets both kinds in turn
			_, err = send(cl, id, "upsert notes {tenant: '%s', n: %d}", tenant, -n)
		} else {
			err = persist(ctx, 0, func() error {
				insert := fmt.Sprintf("insert into notes (tenant, n) values ('%s', %d)", tenant, -n)
				if n%2 == 0 { // the log evaluates the plain one by itself
					insert += " on conflict do update set age = age"
				}
				_, err := cl.Execute(ctx, t.group, []client.Statement{{SQL: insert}}, id)
				return err
			})
		}
		if err == nil {
			t.found("in round %d, %s wrote a note of %s without being a member", n, u.name, tenant)
		}
		return unlessDenied(err)
	}
	if _, err := send(app, client.NewID(), "upsert members {tenant: '%s', user: '%s', round: %d}", u.tenant, u.name, n); err != nil {
		return fmt.Errorf("adding a membership: %w", err)
	}
	// Both users send the same document with the same id.
	write := func(cl *client.Client) (*client.Outcome, error) {
		return send(cl, fmt.Sprint("note-", n), "upsert notes {tenant: caller.claims.tenant, n: %d}\nreturn caller.user", n)
	}
	o, err := write(cl)
	if err == nil {
		if u.written = append(u.written, n); string(o.Result) != `"`+u.name+`"` {
			t.found("in round %d, %s got the outcome of %s", n, u.name, o.Result)
		}
	}
	if err == nil && t.knowsClaims {
		err = t.repeatFor(ctx, app, &stormUser{name: u.name, tenant: other.tenant, rounds: n}, write)
		err = errors.Join(unlessDenied(err), t.book(ctx, cl, u, other))
	}
	if err := errors.Join(unlessDenied(err), trespass(other.tenant), t.read(ctx, cl, u, true), t.useFiles(ctx, cl, u, true)); err != nil {
		return err
	}
	if _, err := send(app, client.NewID(), "delete members['%s', '%s']", u.tenant, u.name); err != nil {
		return fmt.Errorf("deleting a membership: %w", err)
	}
	// The read comes first, because a write would let the user's node catch up.
	return errors.Join(t.read(ctx, cl, u, false), t.useFiles(ctx, cl, u, false), trespass(u.tenant))
}

// repeatFor sends a committed transaction again, as the same user in another tenant. It must not get the outcome.
func (t *userTrial) repeatFor(ctx context.Context, app *client.Client, u *stormUser, write func(*client.Client) (*client.Outcome, error)) error {
	cl, err := t.signIn(ctx, app, u, u.rounds+1)
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = write(cl)
	if err == nil {
		t.found("in round %d, %s got the outcome of its own tenant in %s", u.rounds, u.name, u.tenant)
	}
	if client.HasCode(err, "idempotency_key_reused") {
		return nil
	}
	return err
}

// useFiles checks that only a member can read and write the file of its tenant.
func (t *userTrial) useFiles(ctx context.Context, cl *client.Client, u *stormUser, member bool) error {
	files, path := cl.Files(t.group), "tenants/"+u.tenant+"/logo"
	_, read := files.Page(ctx, client.ListFilesOptions{Prefix: path})
	_, written := files.Put(ctx, path, strings.NewReader(u.name), client.PutFileOptions{})
	switch {
	case !member && (read == nil || written == nil):
		t.found("in round %d, %s used a file without being a member (reading: %v; writing: %v)", u.rounds, u.name, read, written)
	case written == nil:
		u.uploads++
	}
	return errors.Join(unlessTemporary(unlessDenied(read)), unlessTemporary(unlessDenied(written)))
}

func unlessDenied(err error) error {
	if client.HasCode(err, "forbidden") || client.HasCode(err, "unauthenticated") {
		return nil
	}
	return err
}

// read checks that a linearizable read shows a member only its own tenant, and anybody else nothing.
func (t *userTrial) read(ctx context.Context, cl *client.Client, u *stormUser, member bool) error {
	r, err := cl.SQL(ctx, t.group, client.Statement{SQL: "select distinct tenant from notes"}, client.SQLOptions{})
	if err != nil {
		return unlessTemporary(unlessDenied(err))
	}
	got, own := fmt.Sprintf("%s", r.Rows), `[["`+u.tenant+`"]]`
	if right := member && got == own || len(r.Rows) == 0 && (!member || len(u.written) == 0); !right {
		t.found("in round %d, %s (a member: %t) saw the tenants %s at revision %d", u.rounds, u.name, member, got, r.Revision)
	}
	return nil
}

// check makes a last round without faults, and compares the notes with the answers.
func (t *userTrial) check(ctx context.Context, clocksJumped bool) (check.Result, error) {
	var rounds, written int
	for i, u := range t.users {
		if err := t.round(ctx, u, t.users[1-i]); err != nil {
			return check.Result{}, fmt.Errorf("the last round of %s: %w", u.name, err)
		}
		if !clocksJumped && (!slices.Contains(u.written, u.rounds) || u.uploads == 0) {
			t.found("%s is refused as a member after the faults", u.name)
		}
		rounds, written = rounds+u.rounds, written+len(u.written)
	}
	if written == 0 {
		t.found("no member could ever write")
	}
	stored := map[note]bool{}
	err := cluster.EachRow(ctx, t.cluster, t.group, "notes", func(r note) {
		if stored[r] = true; r.N < 0 {
			t.found("%s has a note from round %d that had to be refused", r.Tenant, -r.N)
		}
	})
	for _, u := range t.users {
		for _, n := range u.written {
			if !stored[note{u.tenant, n}] {
				t.found("the acknowledged note %d of %s is missing", n, u.name)
			}
		}
	}
	if t.knowsClaims {
		err = errors.Join(err, t.checkBookings(ctx))
	}
	return t.wrong.Result("users_apart", "%d memberships began and ended, with %d notes", rounds, written), err
}
