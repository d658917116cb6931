package repair

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
)

func TestWhichCommitsMayStandInForALoss(t *testing.T) {
	us := coordinator.Group{Name: "us"}
	commit := &coordinator.Record{SinceMillis: 10, Parts: []coordinator.Part{
		{Group: us, Document: []byte("first")},
		{Group: coordinator.Group{Name: "eu"}, Document: []byte("other")},
		{Group: us, Document: []byte("second")},
	}}
	whole := participant.Decided{Status: participant.Committed, Parts: 2}
	half := participant.Decided{Status: participant.Committed, Parts: 1}
	loss := func(coordinating string, since int64, documents ...string) participant.Loss {
		l := participant.Loss{Coordinator: coordinating, SinceMillis: since}
		for _, d := range documents {
			l.Documents = append(l.Documents, []byte(d))
		}
		return l
	}
	for name, c := range map[string]struct {
		decided participant.Decided
		loss    participant.Loss
		want    bool
	}{
		"an aborted one":                {participant.Decided{Status: participant.Aborted}, loss("eu", 5, "first", "second"), false},
		"a whole one":                   {whole, loss("eu", 5, "first", "second"), true},
		"half of another attempt":       {half, loss("eu", 5, "first", "second"), true},
		"half of the same, adopted":     {half, loss("eu", 20, "second"), false},
		"the coordinator's later use":   {whole, loss("us", 5, "first", "second"), true},
		"the coordinator's earlier one": {whole, loss("us", 20, "first", "second"), true},
	} {
		if got := mayStandIn("us", commit, c.decided, c.loss); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestAPartlyLostAttemptCountsOnce(t *testing.T) {
	part := coordinator.Part{Group: coordinator.Group{Name: "us"}, Document: []byte("part")}
	commit := &coordinator.Record{Parts: []coordinator.Part{part, part}}
	for name, c := range map[string]struct {
		keptParts        []int // of each receipt
		listed, repaired int
	}{
		"listed, beside a whole one":     {[]int{2, 1}, 1, 0},
		"repaired, beside a whole one":   {[]int{2, 1}, 0, 1},
		"repaired in an earlier format":  {[]int{2, 1}, 0, 0},
		"listed, beside a repaired one":  {[]int{1}, 1, 1},
		"listed, beside a repaired rest": {[]int{1, 1}, 1, 1},
	} {
		attempts := otherAttempts{repaired: c.repaired}
		listed := slices.Repeat([]participant.Loss{{Documents: [][]byte{part.Document}}}, c.listed)
		for _, parts := range c.keptParts {
			listed = attempts.addStandIn("us", commit, participant.Decided{Status: participant.Committed, Parts: parts}, listed)
		}
		if got := attempts.executions(executionsQuery{}).All; got != 2 {
			t.Errorf("%s: the count is %d", name, got)
		}
	}
}

func TestTheAdviceForASecondPartWithAnID(t *testing.T) {
	at := func(revision uint64) *coordinator.Record {
		return &coordinator.Record{Parts: []coordinator.Part{{Group: coordinator.Group{Name: "us"}, PreparedAt: revision}, {Group: coordinator.Group{Name: "eu"}}}}
	}
	executed := func(commits ...*coordinator.Record) otherAttempts {
		return otherAttempts{commits: commits, standIns: commits, unrepaired: len(commits)}
	}
	with := func(o otherAttempts, isRest bool, repaired int) otherAttempts {
		o.isRest, o.repaired = isRest, repaired
		return o
	}
	for name, c := range map[string]struct {
		us, eu otherAttempts
		want   string
	}{
		"each has one attempt":         {executed(at(100)), executed(at(101)), "@7 --discard"},
		"the other has both":           {executed(at(100)), executed(at(100), at(101)), "<nil>"},
		"the other remembers longer":   {executed(at(100)), executed(at(5), at(101)), "@7 --apply --again, unless"},
		"half of an attempt is there":  {with(executed(at(100)), true, 0), executed(at(101)), "<nil>"},
		"the same, after a repair":     {with(executed(at(100)), true, 1), executed(at(101)), "@7 --apply --again"},
		"the other groups are unknown": {with(executed(), false, 1), executed(at(100), at(101)), "no longer knows the other groups"},
	} {
		err := c.us.compare("us", participant.Loss{Coordinator: "us", Revision: 7}, func(string) (executionCount, error) {
			return c.eu.executions(executionsQuery{Asker: "us", ReceiptsSince: 50}), nil
		})
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
