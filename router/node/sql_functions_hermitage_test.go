package node_test

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
)

var hermitageSeed = flag.Uint64("hermitage.seed", 1, "chooses the steps and moments at which nodes are killed in Hermitage's cases")

// These are the anomalies that Martin Kleppmann's Hermitage describes (https://github.com/ept/hermitage).
// Each begins with the rows (1, 10) and (2, 20), and ends with a look at what is stored.
//
// Only the first statement of a function is linearizable. So a copy that is behind may answer a later one from the
// state that the function has seen so far. That is no anomaly, because the log refuses its commit.
var hermitage = map[string]string{
	"G0, write cycles": `1: update t set v = 11 where id = 1 => 1
		2: update t set v = 12 where id = 1 => 1
		1: update t set v = 21 where id = 2 => 1
		1: commit => ok
		3: select v from t => [[11] [21]]
		2: update t set v = 22 where id = 2 => 1
		2: commit => ok
		4: select v from t => [[12] [22]]`,
	"G1a, aborted reads": `1: update t set v = 101 where id = 1 => 1
		2: select v from t => [[10] [20]]
		1: insert into t select 10 + value, 0 from generate_series(1, 9000) => cost_exceeded
		1: commit => cost_exceeded
		2: select v from t => [[10] [20]]
		2: commit => ok
		3: select v from t => [[10] [20]]`,
	"G1b, intermediate reads": `1: update t set v = 101 where id = 1 => 1
		2: select v from t => [[10] [20]]
		1: update t set v = 11 where id = 1 => 1
		1: commit => ok
		2: select v from t => results_changed, or if behind [[10] [20]]
		2: commit => results_changed
		3: select v from t => [[11] [20]]`,
	"G1c, circular information flow": `1: update t set v = 11 where id = 1 => 1
		2: update t set v = 22 where id = 2 => 1
		1: select v from t where id = 2 => [[20]]
		2: select v from t where id = 1 => [[10]]
		1: commit => ok
		2: commit => results_changed
		3: select v from t => [[11] [20]]`,
	"OTV, an observed transaction vanishes": `1: update t set v = v + 1 => 2
		2: update t set v = 12 where id = 1 => 1
		1: commit => ok
		3: select v from t where id = 1 => [[11]]
		2: update t set v = 18 where id = 2 => 1
		3: select v from t where id = 2 => [[21]]
		2: commit => ok
		3: select v from t where id = 2 => results_changed, or if behind [[21]]
		3: commit => results_changed
		4: select v from t => [[12] [18]]`,
	"PMP, a phantom in a read": `1: select id from t where v = 30 => []
		2: insert into t values (3, 30) => 1
		2: commit => ok
		1: select id from t where v % 3 = 0 => results_changed, or if behind []
		1: commit => results_changed
		3: select v from t => [[10] [20] [30]]`,
	"PMP, a phantom in a write": `1: update t set v = v + 10 => 2
		2: delete from t where v = 20 returning id => [[2]]
		1: commit => ok
		2: commit => results_changed
		3: select v from t => [[20] [30]]`,
	"P4, lost update": `1: select v from t where id = 1 => [[10]]
		2: select v from t where id = 1 => [[10]]
		1: update t set v = 11 where id = 1 => 1
		2: update t set v = 11 where id = 1 => 1
		1: commit => ok
		2: commit => results_changed
		3: select v from t => [[11] [20]]`,
	"G-single, read skew": `1: select v from t where id = 1 => [[10]]
		2: update t set v = v + 2 => 2
		2: commit => ok
		1: select v from t where id = 2 => results_changed, or if behind [[20]]
		1: commit => results_changed
		3: select v from t => [[12] [22]]`,
	"G-single, read skew with a condition": `1: select id from t where v % 5 = 0 => [[1] [2]]
		2: update t set v = 12 where v = 10 => 1
		2: commit => ok
		1: select id from t where v % 3 = 0 => results_changed, or if behind []
		1: commit => results_changed
		3: select v from t => [[12] [20]]`,
	"G-single, read skew in a write": `1: select v from t where id = 1 => [[10]]
		2: update t set v = 12 where id = 1 => 1
		2: update t set v = 18 where id = 2 => 1
		2: commit => ok
		1: delete from t where v = 20 => results_changed, or if behind 1
		1: commit => results_changed
		3: select v from t => [[12] [18]]`,
	"G2-item, write skew": `1: select sum(v) from t => [[30]]
		2: select sum(v) from t => [[30]]
		1: update t set v = 0 where id = 1 => 1
		2: update t set v = 0 where id = 2 => 1
		1: commit => ok
		2: commit => results_changed
		3: select v from t => [[0] [20]]`,
	"G2, write skew with a phantom": `1: select id from t where v % 3 = 0 => []
		2: select id from t where v % 3 = 0 => []
		1: insert into t values (3, 30) => 1
		2: insert into t values (4, 42) => 1
		1: commit => ok
		2: commit => results_changed
		3: select v from t => [[10] [20] [30]]`,
	"G2, a cycle through a reader": `1: select v from t => [[10] [20]]
		2: update t set v = v + 5 where id = 2 => 1
		2: commit => ok
		3: select v from t => [[10] [25]]
		3: commit => ok
		1: update t set v = 0 where id = 1 => results_changed, or if behind 1
		1: commit => results_changed
		4: select v from t => [[10] [25]]`,
}

// hopTime is how long bytes travel in these tests. Without it, a request would take no time, and no kill could fall into it.
const hopTime = time.Millisecond

// killingNetwork is a client's transport that can kill a node during the next request.
type killingNetwork struct {
	http.RoundTripper
	victim func(asked string) *member // of the next request; nil: it kills nobody
	after  time.Duration              // it kills then, or just before the answer arrives if that is earlier
	killed *member
}

func (k *killingNetwork) RoundTrip(r *http.Request) (*http.Response, error) {
	if k.victim == nil {
		return k.exchange(r)
	}
	k.killed = k.victim(r.URL.Host)
	k.victim = nil
	var answer *http.Response
	var err error
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		answer, err = k.exchange(r)
	}()
	select {
	case <-answered:
	case <-time.After(k.after):
	}
	k.killed.crash()
	<-answered
	if k.killed.cfg.HTTP == r.URL.Host {
		return nil, io.ErrUnexpectedEOF
	}
	return answer, err
}

// exchange hides the primary's address, as a load balancer does. Otherwise the client would hardly talk to other nodes.
func (k *killingNetwork) exchange(r *http.Request) (*http.Response, error) {
	answer, err := k.RoundTripper.RoundTrip(r)
	_, body, err := readWhole(answer, err)
	if err != nil {
		return nil, err
	}
	answer.Header.Del("Lockstep-Primary")
	answer.Body = io.NopCloser(bytes.NewBufferString(body))
	return answer, nil
}

func TestSlowInterleavedFunctionsHaveNoAnomalyThroughKills(t *testing.T) {
	t.Parallel()
	simulateCase(t, "of the primary", func(t *testing.T) { playHermitageWithKills(t, true) })
	simulateCase(t, "of the asked node", func(t *testing.T) { playHermitageWithKills(t, false) })
}

func playHermitageWithKills(t *testing.T, killsPrimary bool) {
	nodes, _ := functionCluster(t)
	simulated.network.SetDelay(simulated.address, simulated.address, hopTime)
	random := rand.New(rand.NewPCG(*hermitageSeed, map[bool]uint64{true: 1}[killsPrimary]))
	for _, name := range slices.Sorted(maps.Keys(hermitage)) {
		lines := strings.Split(hermitage[name], "\n")
		// Any step may meet a kill. The first commit always does, because most is at stake there.
		firstCommit := slices.IndexFunc(lines, func(line string) bool { return strings.HasSuffix(line, "commit => ok") })
		for _, step := range []int{random.IntN(len(lines)), firstCommit} {
			k := plannedKill{ofPrimary: killsPrimary, step: step, hops: random.IntN(8), downFor: random.IntN(3), firstAsked: random.IntN(len(nodes))}
			if err := k.play(t, nodes, lines); err != nil {
				t.Fatalf("%s, with -hermitage.seed %d and the kill %+v: %v", name, *hermitageSeed, k, err)
			}
		}
	}
	if v := nodes[0].verify(); !v.Equal {
		t.Errorf("the replicas are %+v", v)
	}
}

// plannedKill says how a node is killed during one script.
type plannedKill struct {
	ofPrimary  bool // otherwise of the node that gets the request
	step       int  // a step that sends no request passes the kill on to the next one
	hops       int  // how far the request has come
	downFor    int  // further steps until the node starts again
	firstAsked int  // the node with which the client begins
}

func (k plannedKill) play(t *testing.T, nodes []*member, lines []string) error {
	network := &killingNetwork{RoundTripper: clientTransport(), after: time.Duration(k.hops)*hopTime + hopTime/2}
	u := newFunctionUser(t, nodes[0].bank, "", network, slices.Concat(nodes[k.firstAsked:], nodes[:k.firstAsked])...)
	u.execute("delete from t", "insert into t values (1, 10), (2, 20)")
	open := map[string]*client.Tx{}
	for step, line := range lines {
		if step == k.step {
			network.victim = k.victimAmong(nodes)
		}
		got, want, ifBehind := u.playLine(open, line)
		if got != want && got != ifBehind {
			return fmt.Errorf("%s: got %s", strings.TrimSpace(line), got)
		}
		mayStart := step >= k.step+k.downFor || step == len(lines)-1
		if mayStart && network.killed != nil && network.killed.Node == nil {
			network.killed.start() // the next steps may meet it before it has caught up
		}
	}
	network.killed.awaitReady()
	return nil
}

func (k plannedKill) victimAmong(nodes []*member) func(asked string) *member {
	primary := nodes[0].until("there is a primary", func(g api.GroupStatus) bool { return g.Primary != "" }).Primary
	return func(asked string) *member {
		return nodes[slices.IndexFunc(nodes, func(m *member) bool {
			if k.ofPrimary {
				return m.cfg.Name == primary
			}
			return m.cfg.HTTP == asked
		})]
	}
}
