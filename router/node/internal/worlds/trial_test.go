package worlds

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
	"time"
)

type tenant string

// bolt is the tenant whose answers are compared. The other one's rows come before or after bolt's.
const (
	acme tenant = "acme"
	bolt tenant = "bolt"
	cork tenant = "cork"
)

// pat works for both tenants. Only the claims tell these sessions apart.
const pat = "pat"

type user struct {
	name   string
	tenant tenant
}

func (t tenant) users() []user {
	return []user{{"ann@" + string(t), t}, {"bob@" + string(t), t}, {pat, t}}
}

func (u user) String() string {
	if u == (user{}) {
		return "admin"
	}
	return u.name + " for " + string(u.tenant)
}

// trial runs one seed. No random choice depends on an answer, so a seed always has the same stories.
type trial struct {
	t             *testing.T
	seed          int
	random        *rand.Rand
	routes        []route
	tally         *tally
	alone, shared *world
	neighbour     tenant

	schema  schemaVariant
	role    roleVariant
	number  int             // of the present story
	taken   map[string]bool // see noteID and noteCall
	history []string
}

func (tr *trial) worlds() []*world { return []*world{tr.alone, tr.shared} }

func (tr *trial) run() {
	tr.random, tr.taken = rand.New(rand.NewPCG(uint64(tr.seed), 0)), map[string]bool{}
	tr.neighbour = pick(tr.random, []tenant{acme, cork})
	group := fmt.Sprint("seed", tr.seed)
	tr.schema, tr.role = drawSchema(tr.random), drawRole(group, tr.random)
	tr.note("the schema is %+v, and the role %+v", tr.schema, tr.role)
	for _, w := range tr.worlds() {
		w.begin(tr.t, group, tr.schema, tr.role)
	}
	tr.populate()

	drawn := drawRoutes(tr.routes, tr.seed, tr.random)
	turns := tr.events()
	for _, r := range drawn {
		turns = append(turns, func() {
			if oneIn(tr.random, 4) {
				tr.tellNeighbours(tr.storyFor(pick(tr.random, drawn)))
			}
			tr.tell(tr.storyFor(r))
		})
	}
	tr.random.Shuffle(len(turns), func(i, j int) { turns[i], turns[j] = turns[j], turns[i] })
	for _, turn := range turns {
		tr.number++
		turn()
	}
	tr.runDelayedCalls()
	tr.compareAllData()
	tr.sharingEvent()
}

func (tr *trial) storyFor(r route) story {
	if stories := generators[r.name].stories; stories != nil {
		return pick(tr.random, stories)
	}
	return story{r.name}
}

// newDraw begins a story. With the same seed, both tenants make the same choices.
func (tr *trial) newDraw(own tenant, seed uint64) *draw {
	other := bolt
	if own == bolt {
		other = tr.neighbour
	}
	random := rand.New(rand.NewPCG(seed, 0))
	return &draw{by: pick(random, own.users()), random: random, values: map[string]string{
		"group": tr.shared.group,
		"own":   string(own),
		"other": string(other),
		"id":    fmt.Sprint("id-", tr.number),
		"past":  fmt.Sprintf("<mark%d>", random.IntN(max(1, len(tr.shared.marks)))),
		"due":   time.Date(2020, 1, 1, 0, 0, tr.number, 0, time.UTC).Format(time.RFC3339), // so calls run in the order of their stories
	}}
}

// tell sends a story of bolt. Mostly the neighbour has the same story at the same time.
func (tr *trial) tell(own story) {
	var echo story
	if !oneIn(tr.random, 4) {
		echo = own
	}
	seed := tr.random.Uint64()
	ours, theirs := tr.newDraw(bolt, seed), tr.newDraw(tr.neighbour, seed)
	for len(own)+len(echo) > 0 {
		if tr.random.IntN(len(own)+len(echo)) < len(echo) {
			tr.sendNeighbours(theirs.request(tr.routes, echo[0]))
			echo = echo[1:]
			continue
		}
		if oneIn(tr.random, 10) { // the session is renewed in only one world, which must change nothing
			delete(tr.shared.sessions, ours.by)
		}
		tr.compare(ours.request(tr.routes, own[0]))
		own = own[1:]
	}
}

func (tr *trial) tellNeighbours(s story) {
	d := tr.newDraw(tr.neighbour, tr.random.Uint64())
	for _, line := range s {
		tr.sendNeighbours(d.request(tr.routes, line))
	}
}

func (tr *trial) sendNeighbours(r request) {
	got := tr.shared.send(r)
	tr.record(r, got)
	tr.noteID(r, got)
}

// compare sends a request to both worlds, and follows its pages.
func (tr *trial) compare(r request) {
	inAlone, inShared := r, r
	for {
		shared := tr.shared.send(inShared)
		if tr.refusedForTakenID(r, shared) {
			// The other world doesn't get the request. So later answers prove that it had no effect.
			tr.record(r, shared)
			return
		}
		alone := tr.alone.send(inAlone)
		tr.wantEqual(inShared, alone, shared)
		if shared.field("next") == "" {
			return
		}
		inAlone, inShared = r.pageAfter(alone), r.pageAfter(shared)
	}
}

func (r request) pageAfter(page answer) request {
	r.query += "&after=" + url.QueryEscape(page.field("next"))
	return r
}

// compareAllData finds damage that none of bolt's requests has met.
func (tr *trial) compareAllData() {
	for _, table := range []string{"members", "orders", "lines", "tickets"} {
		tr.compare(request{verb: "GET", path: "tables/" + table + "/rows", query: "prefix=bolt"})
	}
	for _, folder := range []string{"bolt/", "docs/bolt/"} {
		tr.compare(request{verb: "GET", path: "files", query: "prefix=" + folder, by: pick(tr.random, bolt.users())})
	}
	tr.tell(story{"GET uploads", "GET changes?follow=false&from=<mark0>" + wantsLines, "GET topic?follow=false&from=0"})
}

// planted_test.go looks for these words.
const worldsDiffer = "the worlds differ"

func (tr *trial) wantEqual(r request, alone, shared answer) {
	tr.record(r, shared)
	want, got := tr.essence(r, alone), tr.essence(r, shared)
	if want == got {
		return
	}
	same := 0
	for same < min(len(want), len(got)) && want[same] == got[same] {
		same++
	}
	from := max(0, same-60)
	tr.fail("%s at %s\n\nalone:  %.1500s\nshared: %.1500s\n\nThe first difference:\nalone:  %.200q\nshared: %.200q",
		worldsDiffer, r, alone, shared, want[from:], got[from:])
}

// record notes an answer of the shared world.
func (tr *trial) record(r request, got answer) {
	tr.note("%s\n      => %.400s", r, got)
	tr.tally.add(r, got)
	tr.noteCall(r, got)
	if got.status == 0 || got.status == 500 {
		tr.fail("%s has failed: %s", r, got)
	}
}

func (tr *trial) note(format string, args ...any) {
	line := fmt.Sprintf("%3d ", tr.number) + fmt.Sprintf(format, args...)
	tr.history = append(tr.history, line)
	if *onlySeed != 0 {
		fmt.Fprintln(tr.t.Output(), line)
	}
}

func (tr *trial) fail(format string, args ...any) {
	const shown = 8
	last := strings.Join(tr.history[max(0, len(tr.history)-shown):], "\n")
	tr.t.Fatalf("%s\n\nThe last requests in the shared world:\n%s\n\nTo see all: go test ./router/node/internal/worlds -run TwoWorlds -worlds.seed %d",
		fmt.Sprintf(format, args...), last, tr.seed)
}
