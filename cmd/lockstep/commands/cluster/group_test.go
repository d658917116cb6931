package cluster

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/policy"
	"lockstep/router/client"
)

// A witness has no data, so it must not look like a data replica.
func TestWitnessesAreMarked(t *testing.T) {
	const group = `{"name": "orders", "primary": "n1", "revision": 7, "durability": "1 copy", "partitions": [
		{"node": "n1", "kind": "data", "status": "available"}, {"node": "n4", "kind": "witness", "status": "available"}]}`
	var list, one bytes.Buffer
	if err := groupTable(&list, json.RawMessage(`{"groups": [`+group+`]}`)); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(list.String(), "n1, n4 (witness)") {
		t.Errorf("the list of groups:\n%s", &list)
	}
	if err := oneGroup(&one, json.RawMessage(group)); err != nil {
		t.Fatal(err)
	}
	if row := strings.Fields(strings.Split(one.String(), "\n")[1]); strings.Join(row, " ") != "orders n1 7 1 1 copy" {
		t.Errorf("the group:\n%s", &one)
	}
}

// The rebuild has only begun, and a node that is away has no known revision.
func TestTrustSaysWhatIsUnderWay(t *testing.T) {
	for third, want := range map[string]string{"data": "copies that differ are being rebuilt", "witness": "copy that differs is being rebuilt"} {
		var out bytes.Buffer
		err := command.Table(trustTable)(&out, json.RawMessage(`{"name": "bank", "partitions": [{"node": "n1", "kind": "data", "revision": 7},
			{"node": "n2", "kind": "data", "status": "diverged", "revision": 7}, {"node": "n3", "kind": "`+third+`"}]}`))
		if text := out.String(); err != nil || !strings.Contains(text, want) || strings.Contains(text, "0") {
			t.Errorf("%v, want %q and no revision 0:\n%s", err, want, text)
		}
	}
}

// JSON values are kept, and other values become text. An empty value resets a setting.
func TestSettingsFromArguments(t *testing.T) {
	got, err := settingsOf([]string{"heartbeat=50ms", "heartbeat_retries=5", "key_retention=", `update_windows=[{"deny": "updates"}]`})
	want := `{"heartbeat":"50ms","heartbeat_retries":5,"key_retention":null,"update_windows":[{"deny":"updates"}]}`
	if err != nil || string(got) != want {
		t.Errorf("%s (%v), want %s", got, err, want)
	}
	if got, err := settingsOf(nil); got != nil || err != nil {
		t.Errorf("no arguments: %s, %v", got, err)
	}
	for _, bad := range []string{"heartbeat", "=50ms"} {
		if _, err := settingsOf([]string{bad}); cli.ExitCode(err) != 2 {
			t.Errorf("%q was accepted: %v", bad, err)
		}
	}
}

func TestHandoverPredictsAReversal(t *testing.T) {
	e := policy.Explanation{Best: "best", Hold: "5s", Margin: 2, Candidates: []policy.CandidateExplanation{
		{Node: "best", Eligible: true, Score: 9}, {Node: "close", Eligible: true, Score: 8},
		{Node: "worse", Eligible: true, Score: 7}, {Node: "excluded", Score: 9},
	}}
	for node, want := range map[string]string{"best": "", "close": "", "worse": "after its hold time of 5s", "excluded": "within seconds"} {
		if got := reversal(&e, node); got != want {
			t.Errorf("%s: got %q, want %q", node, got, want)
		}
	}
}

func TestStatusNamesPinnedPrimaries(t *testing.T) {
	var out bytes.Buffer
	err := writePins(&out, []client.GroupStatus{{Name: "bank", Primary: "n1", Pinned: "n2"}, {Name: "shop", Primary: "n1"}})
	if want := "\nPinned primaries: bank to n2. To end a pin: lockstep group release GROUP\n"; err != nil || out.String() != want {
		t.Errorf("%q (%v), want %q", &out, err, want)
	}
}

func TestAGroupShowsItsPin(t *testing.T) {
	var out bytes.Buffer
	err := oneGroup(&out, json.RawMessage(`{"name": "bank", "primary": "n1", "pinned": "n2", "partitions": [{"node": "n1"}]}`))
	if err != nil || !strings.Contains(out.String(), "Pinned primaries: bank to n2.") {
		t.Errorf("the pin is missing in %q (%v)", &out, err)
	}
}
