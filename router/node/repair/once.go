package repair

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/replica"
)

// checkOtherAttempts refuses a repair if the group may have the part from another attempt. A search settles that too,
// but a loss can be listed before the search has got all answers. The log itself refuses a second repair with one id.
func (rp *Repairer) checkOtherAttempts(ctx context.Context, c *replica.Replica, loss participant.Loss) error {
	others, err := otherAttemptsOf(c, loss)
	if err != nil {
		return err
	}
	if others.isUndecided { // the repair would wait for its rows, and then run just after its commit
		detail := fmt.Sprintf("another attempt with the id %q is undecided, so the part may not be missing: try again when it has ended", loss.ID.Key)
		return &api.Problem{Code: "unavailable", Group: c.Group, Detail: detail}
	}
	for _, r := range others.commits {
		if err := rp.settleIfLater(ctx, c, r, loss); err != nil {
			return err
		}
	}
	if _, err := findLoss(ctx, c, loss.Revision); err != nil {
		return err
	}
	return rp.compareExecutions(ctx, c.Group, loss, others)
}

// settleIfLater withdraws a loss if a commit turns out to be its retry.
func (rp *Repairer) settleIfLater(ctx context.Context, c *replica.Replica, r *coordinator.Record, loss participant.Loss) error {
	first := slices.IndexFunc(r.Parts, func(p coordinator.Part) bool { return p.Group.Name == c.Group })
	if first < 0 || r.Parts[first].PreparedAt <= loss.Revision {
		return nil
	}
	if _, err := rp.settleElsewhere(rp.Groups.Pin(ctx), r); err != nil {
		detail := fmt.Sprintf("the id %q was committed again, so the part may not be missing: %v; try again", loss.ID.Key, err)
		return &api.Problem{Code: "unavailable", Group: c.Group, Detail: detail}
	}
	return nil
}

// otherAttempts is what a group knows of the other attempts with a loss's id.
type otherAttempts struct {
	commits     []*coordinator.Record // the manifests in its receipts
	standIns    []*coordinator.Record // those that the group has executed, perhaps instead of the loss
	unrepaired  int                   // those among these that are whole, or whose rest is still listed
	repaired    int                   // how many parts with the id repairs have applied
	isRest      bool                  // the loss completes a commit of which the group has the first parts
	isUndecided bool

	receiptsSince uint64 // see engine.View.ReceiptsSince
}

func otherAttemptsOf(c *replica.Replica, loss participant.Loss) (others otherAttempts, err error) {
	v, err := c.State.View()
	if err != nil {
		return others, err
	}
	defer v.Close()
	others.receiptsSince = v.ReceiptsSince()
	prepared, err := v.Prepared()
	if err != nil {
		return others, err
	}
	others.isUndecided = slices.ContainsFunc(prepared, func(p *participant.Prepared) bool { return isAttemptOf(p, loss) })

	if others.repaired, err = v.TimesRepaired(loss); err != nil {
		return others, err
	}
	var listed []participant.Loss
	err = v.Losses(func(l participant.Loss) bool {
		if l.ID == loss.ID && l.Coordinator == loss.Coordinator {
			listed = append(listed, l)
		}
		return true
	})
	if err != nil {
		return others, err
	}

	key := []byte(loss.ID.Key)
	scanErr := v.Receipts(func(receipt participant.Receipt) bool {
		if len(receipt.Manifest) == 0 || !bytes.Contains(receipt.Manifest, key) { // that spares decoding most of them
			return true
		}
		var r *coordinator.Record
		if r, err = coordinator.Decode(receipt.Manifest); err != nil {
			return false
		}
		if r.ID == loss.ID && r.Coordinator.Name == loss.Coordinator {
			others.commits = append(others.commits, r)
			if mayStandIn(c.Group, r, receipt.Decided, loss) {
				listed = others.addStandIn(c.Group, r, receipt.Decided, listed)
			} else if receipt.Decided.Status == participant.Committed {
				others.isRest = true
			}
		}
		return true
	})
	return others, errors.Join(err, scanErr)
}

// addStandIn counts an executed commit. It returns the listed losses without that commit's rest, which other attempts resemble.
func (o *otherAttempts) addStandIn(group string, r *coordinator.Record, decided participant.Decided, listed []participant.Loss) []participant.Loss {
	o.standIns = append(o.standIns, r)
	rest := slices.IndexFunc(listed, func(l participant.Loss) bool { return !mayStandIn(group, r, decided, l) })
	if rest >= 0 {
		listed = slices.Delete(listed, rest, rest+1)
	}
	if rest >= 0 || decided.Parts >= len(partsIn(group, r)) {
		o.unrepaired++
	}
	return listed
}

// mayStandIn reports whether a group may have executed a commit with a loss's id instead of that loss.
func mayStandIn(group string, r *coordinator.Record, decided participant.Decided, loss participant.Loss) bool {
	if decided.Status != participant.Committed {
		return false
	}
	own := partsIn(group, r)
	rest := driver.LossOf(r, own[min(decided.Parts, len(own)):])
	isOwnRest := len(rest.Documents) > 0 && slices.EqualFunc(rest.Documents, loss.Documents, bytes.Equal)
	return !isOwnRest
}

func partsIn(group string, r *coordinator.Record) []coordinator.Part {
	return slices.DeleteFunc(slices.Clone(r.Parts), func(p coordinator.Part) bool { return p.Group.Name != group })
}

// isAttemptOf is false for the attempts of repairs, whose notes name no parts.
func isAttemptOf(p *participant.Prepared, loss participant.Loss) bool {
	if p.ID != loss.ID {
		return false
	}
	note, err := coordinator.Decode(p.Note)
	return err != nil || len(note.Parts) > 0 && note.Coordinator.Name == loss.Coordinator
}
