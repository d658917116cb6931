package lastcopy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/router/node/lastcopy"
)

// world simulates a group and its nodes.
type world struct {
	g     lastcopy.Group
	nodes []string
	dead  map[string]bool
	now   time.Duration
	since map[string]time.Duration // silent since
}

func (w *world) refresh() {
	w.g.Free = nil
	for i, name := range w.nodes {
		if !w.dead[name] && !slices.ContainsFunc(w.g.Replicas, func(c lastcopy.Replica) bool { return c.Name == name }) {
			w.g.Free = append(w.g.Free, lastcopy.Candidate{Node: uint64(i + 1), Name: name})
		}
	}
	for i := range w.g.Replicas {
		c := &w.g.Replicas[i]
		if c.Silent = 0; w.dead[c.Name] {
			c.Silent = w.now - w.since[c.Name] + time.Millisecond
		}
	}
}

// majority reports whether a majority of voters is live, including a data replica.
func (w *world) majority() bool {
	voters, live, data := 0, 0, 0
	for _, c := range w.g.Replicas {
		if !c.Member || !c.Votes {
			continue
		}
		voters++
		if !w.dead[c.Name] {
			live++
			if !c.Witness {
				data++
			}
		}
	}
	return 2*live > voters && data > 0
}

// do applies a step as the catalog and the primary would: it removes before it adds.
func (w *world) do(s lastcopy.Step) {
	witness := lastcopy.Replica{Node: s.On, Witness: true, Member: true, Votes: true}
	if s.On != 0 {
		witness.Name = w.nodes[s.On-1]
	}
	at := slices.IndexFunc(w.g.Replicas, func(c lastcopy.Replica) bool { return c.Node == s.Node })
	switch s.Do {
	case lastcopy.Replace:
		w.g.Replicas[at].Away, w.g.Replicas[at].Member, w.g.Replicas[at].Votes = true, false, false
		w.g.Replicas = append(w.g.Replicas, witness)
	case lastcopy.Return:
		w.g.Replicas[at].Away, w.g.Replicas[at].Member = false, true
	case lastcopy.Exchange:
		w.g.Replicas[at] = witness
	case lastcopy.Add:
		w.g.Replicas = append(w.g.Replicas, witness)
	case lastcopy.Drop:
		w.g.Replicas = slices.Delete(w.g.Replicas, at, at+1)
	}
}

func (w *world) String() string {
	var parts []string
	for _, c := range w.g.Replicas {
		kind := "copy"
		switch {
		case c.Witness:
			kind = "witness"
		case c.Away:
			kind = "away"
		case !c.Votes:
			kind = "joining"
		}
		if w.dead[c.Name] {
			kind += "(silent)"
		}
		parts = append(parts, c.Name+" "+kind)
	}
	answer := "takes updates"
	if !w.majority() {
		answer = "no majority"
	}
	return strings.Join(parts, ", ") + ": " + answer
}

// The transcripts show the rules of the package comment.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		w := &world{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			switch d.Cmd {
			case "group":
				w = &world{dead: map[string]bool{}, since: map[string]time.Duration{}}
				w.g.ReplaceAfter = time.Minute
				w.g.Serve = !d.HasArg("stop")
				var replicas, nodes int
				d.ScanArgs(t, "copies", &replicas)
				d.ScanArgs(t, "nodes", &nodes)
				for i := range nodes {
					w.nodes = append(w.nodes, fmt.Sprintf("n%d", i+1))
					if i < replicas {
						w.g.Replicas = append(w.g.Replicas, lastcopy.Replica{Node: uint64(i + 1), Name: w.nodes[i], Member: true, Votes: true})
					}
				}
			case "kill", "start":
				for _, a := range d.CmdArgs {
					w.dead[a.Key], w.since[a.Key] = d.Cmd == "kill", w.now
				}
			case "vote":
				for i := range w.g.Replicas {
					if w.g.Replicas[i].Name == d.CmdArgs[0].Key {
						w.g.Replicas[i].Votes = true
					}
				}
			case "wait":
				duration, err := time.ParseDuration(d.CmdArgs[0].Key)
				if err != nil {
					t.Fatal(err)
				}
				w.now += duration
			case "serve":
				w.g.Serve = true
			case "stop":
				w.g.Serve = false
			}
			for range 20 {
				w.refresh()
				if !w.majority() {
					break // steps need a majority
				}
				s := lastcopy.Next(&w.g)
				if s.Do == lastcopy.Nothing {
					break
				}
				fmt.Fprintf(&out, "%s: %s\n", s.Do, s.Why)
				w.do(s)
			}
			w.refresh()
			fmt.Fprintln(&out, w)
			return out.String()
		})
	})
}

// Next returns no step until the previous one is complete.
func TestOneStepAtATime(t *testing.T) {
	g := lastcopy.Group{Serve: true, ReplaceAfter: time.Minute, Free: []lastcopy.Candidate{{Node: 5, Name: "n5"}}, Replicas: []lastcopy.Replica{
		{Node: 1, Name: "n1", Member: true, Votes: true},
		{Node: 2, Name: "n2", Member: true, Votes: true, Silent: time.Hour},
		{Node: 3, Name: "n3", Away: true, Silent: time.Hour, Member: true, Votes: true},
		{Node: 4, Name: "n4", Witness: true, Member: true, Votes: true},
	}}
	if s := lastcopy.Next(&g); s.Do != lastcopy.Nothing {
		t.Errorf("a replaced replica is still a member: %+v", s)
	}
	g.Replicas[2].Silent = 0
	if s := lastcopy.Next(&g); s.Do != lastcopy.Nothing {
		t.Errorf("a returned replica must keep its data while it is a member: %+v", s)
	}
	g.Replicas[2].Silent = time.Hour
	g.Replicas[2].Member, g.Replicas[2].Votes = false, false
	g.Replicas[3].Member, g.Replicas[3].Votes = false, false
	if s := lastcopy.Next(&g); s.Do != lastcopy.Nothing {
		t.Errorf("the witness does not vote yet: %+v", s)
	}
	g.Replicas[3].Member, g.Replicas[3].Votes = true, true
	if s := lastcopy.Next(&g); s.Do != lastcopy.Replace || s.Node != 2 || s.On != 5 {
		t.Errorf("got %+v, want n2 replaced by a witness on n5", s)
	}
}

func TestSettings(t *testing.T) {
	for _, c := range []struct{ last, after, want string }{
		{"", "", "false 1m0s"}, {"stop", "5s", "false 5s"}, {"serve", "", "true 1m0s"}, {"serve", "2s", "true 2s"},
		{"go", "", "last_copy"}, {"serve", "10ms", "replace_after"}, {"serve", "soon", "replace_after"},
	} {
		s, err := lastcopy.ParseSettings(c.last, c.after)
		got := fmt.Sprint(s.Serve, " ", s.ReplaceAfter)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q %q: %s, want %s", c.last, c.after, got, c.want)
		}
	}
}
