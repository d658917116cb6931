package repair

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/partition"
	"lockstep/router/node/across"
	"lockstep/router/node/remote"
)

// A group that outvotes a copy loses entries without a recovery. Its revisions don't jump, so they can't tell which
// parts are lost. The outvoted copy can, because it has their attempts.

// maxAttempts limits the attempts of one search, so that they fit into a question.
const maxAttempts = 50_000

// Outvoted describes the transactions across groups that only an outvoted copy has.
type Outvoted struct {
	// Shared is the copy's last revision that the group has too.
	Shared uint64 `json:"shared"`
	// The parts of the attempts were prepared after the revision After, and not after Last.
	After    uint64   `json:"after"`
	Last     uint64   `json:"last"`
	Attempts []string `json:"attempts"`
	// joint has those among them that have committed together with another group. Only the reading node needs them.
	joint map[string]bool
}

// ReadOutvoted reads a copy whose group has its history only up to the revision shared.
func ReadOutvoted(v *partition.View, group string, shared uint64) (Outvoted, error) {
	lost := Outvoted{Shared: shared, After: shared, Last: v.Position().Revision, joint: map[string]bool{}}
	prepared, err := v.Prepared()
	if err != nil {
		return lost, err
	}
	for _, p := range prepared {
		mayHaveLaterPart := len(p.Parts) > 1 // its revision is only that of the first
		if p.Revision > shared || mayHaveLaterPart {
			lost.Attempts = append(lost.Attempts, p.Attempt)
		}
	}
	var damaged error
	err = v.Receipts(func(receipt participant.Receipt) bool {
		isLostCommit := receipt.Revision > shared && len(receipt.Manifest) > 0
		if isLostCommit {
			damaged = lost.addCommit(group, receipt.Manifest)
		}
		return damaged == nil
	})
	return lost, errors.Join(err, damaged)
}

// addCommit adds an attempt whose decide is lost. The group may still have its prepare, and may have aborted that since.
func (lost *Outvoted) addCommit(group string, manifest []byte) error {
	r, err := coordinator.Decode(manifest)
	if err != nil {
		return err
	}
	lost.Attempts = append(lost.Attempts, r.Attempt)
	lost.joint[r.Attempt] = slices.ContainsFunc(r.Parts, func(p coordinator.Part) bool { return p.Group.Name != group })
	for _, p := range r.Parts {
		if p.Group.Name == group && p.PreparedAt > 0 {
			lost.After = min(lost.After, p.PreparedAt-1)
		}
	}
	return nil
}

// searched is the result of one question about an outvoted copy's parts.
type searched struct {
	// Expired means that the group no longer has all its receipts of that time.
	Expired bool `json:"expired"`
	// Unheard has the attempts of which no group has a manifest.
	Unheard []string `json:"unheard"`
}

// SearchOutvoted lists the lost parts that other groups have committed as missing. It also gives the group back the ids
// that it has coordinated. It may be repeated. late means that parts may be left out, because receipts are gone.
func (rp *Repairer) SearchOutvoted(ctx context.Context, group string, lost Outvoted) (late bool, err error) {
	isJoint := func(attempt string) bool { return lost.joint[attempt] }
	for rest := lost.Attempts; ; {
		some := min(len(rest), maxAttempts)
		lost.Attempts, rest = rest[:some], rest[some:]
		result, err := rp.askToSearch(ctx, group, lost)
		late = late || result.Expired || slices.ContainsFunc(result.Unheard, isJoint)
		if err != nil || len(rest) == 0 {
			return late, err
		}
	}
}

func (rp *Repairer) askToSearch(ctx context.Context, group string, lost Outvoted) (result searched, err error) {
	if rp.Replicas.Serving(group) != nil {
		return rp.searchOutvoted(ctx, group, lost)
	}
	doc, err := json.Marshal(lost)
	if err != nil {
		return result, err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*searchWait) // it reads each group twice
	defer cancel()
	err = rp.Remote.AskGroup(ctx, group, remote.Question{Op: OpOutvoted, Group: group, Document: string(doc)}, &result)
	return result, err
}

func (rp *Repairer) answerOutvoted(ctx context.Context, q remote.Question) (searched, error) {
	var lost Outvoted
	if err := json.Unmarshal([]byte(q.Document), &lost); err != nil {
		return searched{}, err
	}
	return rp.searchOutvoted(ctx, q.Group, lost)
}

func (rp *Repairer) searchOutvoted(ctx context.Context, group string, lost Outvoted) (searched, error) {
	c, err := rp.local(group)
	if err != nil {
		return searched{}, err
	}
	g, err := readyGroup(rp.Catalog.Current(), c)
	if err != nil {
		return searched{}, err
	}
	in := inquiry{
		Group:       across.Identity(g),
		Incarnation: g.Incarnation,
		Kept:        []uint64{lost.After},
		Until:       map[uint64]uint64{lost.After: lost.Last},
		Outvoted:    true,
		attempts:    map[string]bool{},
		heard:       new(sync.Map),
	}
	for _, attempt := range lost.Attempts {
		in.attempts[attempt] = true
	}
	if err := rp.searchEveryGroup(ctx, c, in); err != nil {
		return searched{}, err
	}
	v, err := c.State.View()
	if err != nil {
		return searched{}, err
	}
	defer v.Close()
	result := searched{Expired: len(lost.Attempts) > 0 && v.ReceiptsSince() > lost.Shared+1}
	for _, attempt := range lost.Attempts {
		if _, isHeard := in.heard.Load(attempt); !isHeard {
			result.Unheard = append(result.Unheard, attempt)
		}
	}
	return result, nil
}
