package simulation

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/storescan"
)

const (
	homeRegion   = "eu"
	abroadRegion = "us"
	// residencyPolicy binds the groups that have residentLabel. Machines abroad have no copies, so all else favours them.
	residencyPolicy = `{"policy": "residency", "task": "copy", "groups": "'home' in group.labels", "require": ["node.labels.region == 'eu'"]}`
	residentLabel   = "home=eu"
	// residentMark begins the secret of each such group, so that one search finds them all.
	residentMark = "Resident7QZ4K9XW"
)

// These groups live for one episode.
const (
	originalGroup = "original"
	forkedGroup   = "forked"
	restoredGroup = "restored"
)

func (y layout) hasResidency() bool { return y.Residency }

func isAtHome(m *machine) bool { return m.region == homeRegion }
func isAbroad(m *machine) bool { return m.region == abroadRegion }

// createGroup makes a group with a policy for residency, if the life has one.
func (o *operator) createGroup(group string) {
	line := fmt.Sprintf("group create %s --copies %d", group, copiesPerGroup)
	if o.layout.Residency {
		line += " --label " + residentLabel
	}
	o.insist(line)
}

func (o *operator) applyResidency() {
	o.until("the policy for residency is stored", func() error {
		return o.request(func(ctx context.Context, c *client.Client) error {
			_, err := c.PutPolicy(ctx, "residency", []byte(residencyPolicy), client.PolicyOptions{})
			return err
		})
	})
}

// plantResident writes a secret that stays in the group.
func (e *eraser) plantResident(group string) (value string) {
	value = residentMark + rand.Text()
	e.execute(group, writeRow, value)
	e.wantFound(group, value)
	return value
}

// searchAbroad checks promise 6 after a step. At the episode's end, a wipe could have removed the evidence.
// A node may be amid a change of its files, so one that can't be searched waits for the next step.
func (l *life) searchAbroad(step string) {
	for _, m := range filter(l.machines, isAbroad) {
		if err := m.checkHasNoResident(step); err != nil {
			l.tell("%s can't be searched now: %v", m, err)
		}
	}
}

// searchAbroadFully is for a healthy cluster, in which every file can be decoded.
func (l *life) searchAbroadFully(step string) {
	for _, m := range filter(l.machines, isAbroad) {
		l.must(m.checkHasNoResident(step))
	}
}

// checkHasNoResident ends the life if the machine has a resident secret. Its error says why it can't tell.
func (m *machine) checkHasNoResident(step string) error {
	if m.cfg.Data == "" {
		return nil // it is destroyed
	}
	files, err := m.filesWith(residentMark)
	if len(files) > 0 {
		m.life.fail(fmt.Errorf("stored abroad: after %q, %s has a secret that must stay in the region %s, in %v", step, m, homeRegion, files))
	}
	return err
}

// searchStaged looks at the state that a node has just built for a fork or a restore. That is gone when the command ends.
// Nodes call it without the turn.
func (m *machine) searchStaged(data, step string) {
	if !isAbroad(m) || !strings.HasPrefix(step, "restore ") {
		return
	}
	files, err := storescan.Search(nil, filepath.Join(data, datadir.RestoresDir), []byte(residentMark))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.life.tell("what %s has staged can't be searched: %v", m, err)
	}
	if len(files) > 0 {
		m.life.fail(fmt.Errorf("staged abroad: at the step %q, %s has a secret that must stay in the region %s, in %v", step, m, homeRegion, files))
	}
}

// wantRefusal sends a request that must fail with a code. Any other error proves nothing, so the request is then repeated.
func (o *operator) wantRefusal(what, code string, send func(context.Context, *client.Client) error) {
	o.until(what+" is refused with "+code, func() error {
		err := o.request(send)
		if err == nil {
			o.fail(errors.New("not refused: " + what))
		}
		o.tell("%s is refused: %v", what, err)
		if client.HasCode(err, code) {
			return nil
		}
		return err
	})
	o.searchAbroad(what)
}

// forkAbroad asks a forbidden node to fork and restore a group. Then all three groups are deleted and erased.
func (l *life) forkAbroad() {
	o := l.operator
	o.createGroup(originalGroup)
	o.putSchema(originalGroup)
	value := l.eraser.plantResident(originalGroup)
	o.heal()
	voters := l.voters(o.status(), originalGroup)
	abroad := filter(l.machinesIn(voters[0].site), isAbroad)

	o.wantRefusal(fmt.Sprintf("a copy of %s on %s", originalGroup, abroad[0]), "policy_forbids", func(ctx context.Context, c *client.Client) error {
		_, err := c.AddPartition(ctx, originalGroup, client.Partition{Node: abroad[0].name}, true)
		return err
	})
	recording := o.exportAt(abroad, originalGroup)
	l.amidFewFaults(func() {
		o.restoreAt(abroad, forkedGroup, client.RestoreOptions{From: originalGroup, WithHistory: true, Copies: copiesPerGroup}, nil)
		o.restoreAt(abroad, restoredGroup, client.RestoreOptions{Copies: copiesPerGroup}, recording)
	})
	o.heal() // the backup has all three now
	all := []string{originalGroup, forkedGroup, restoredGroup}
	for _, group := range all {
		o.until(group+" has the secret", func() error {
			found, err := o.read(group)
			if _, hasIt := found.rows[value]; err == nil && !hasIt {
				return fmt.Errorf("it has only the rows %v", found.rows)
			}
			return err
		})
	}
	l.eraser.exceedQuota(originalGroup)
	pick(l.dice, voters).leaveStagedBackup(originalGroup, value)
	l.amidFewFaults(func() {
		for _, group := range all {
			o.insist("group delete " + group + " --yes")
		}
		for _, group := range all {
			o.insist("group erase " + group)
		}
	})
	o.heal()
	l.eraser.checkDeletedAreGone(all, value)
}

func (o *operator) exportAt(servers []*machine, group string) (recording []byte) {
	o.until(group+" is exported", func() error {
		return o.requestAt(servers, commandTimeout, func(ctx context.Context, c *client.Client) error {
			body, err := c.Export(ctx, group, client.ExportOptions{From: "now"})
			if err != nil {
				return err
			}
			defer body.Close()
			recording, err = io.ReadAll(body)
			return err
		})
	})
	return recording
}

// restoreAt makes a group from a recording, or as a fork if that is nil.
func (o *operator) restoreAt(servers []*machine, group string, options client.RestoreOptions, recording []byte) {
	o.until(fmt.Sprintf("%s makes the group %s", servers[0], group), func() error {
		var body io.Reader
		if recording != nil {
			body = bytes.NewReader(recording)
		}
		err := o.requestAt(servers, commandTimeout, func(ctx context.Context, c *client.Client) error {
			_, err := c.Restore(ctx, group, options, body)
			return err
		})
		o.tell("%s was asked to make the group %s: %v", servers[0], group, err)
		o.searchAbroad("the request for the group " + group)
		if client.HasCode(err, "already_exists") { // a fault has taken an earlier answer
			return nil
		}
		return err
	})
}

// leaveStagedBackup writes what a failed upload leaves. The nodes stage nothing themselves, because their place is no bucket.
func (m *machine) leaveStagedBackup(group, value string) {
	path := filepath.Join(m.cfg.Data, datadir.SendingDir, backups.FileName(backups.Owner{}, group, time.Now(), 1, 1))
	m.life.tell("%s has an unsent backup of %s", m, group)
	m.life.must(os.MkdirAll(filepath.Dir(path), 0o700))
	m.life.must(os.WriteFile(path, []byte(value), 0o600))
}

// checkDeletedAreGone waits for the erasures of all groups that have had a value, and then searches all nodes.
func (e *eraser) checkDeletedAreGone(deleted []string, value string) {
	for _, group := range deleted {
		e.awaitDone(group, 0)
	}
	for _, group := range deleted {
		e.secrets[group] = &secret{value: value}
		e.checkGone(group, e.awaitDone(group, 0))
		delete(e.secrets, group)
	}
}

// retireNode drains and removes a node. At first, the machine abroad may be the only one without a copy.
func (l *life) retireNode() {
	o := l.operator
	old := pick(l.dice, l.voters(o.status(), pick(l.dice, groups)))
	evacuate := fmt.Sprintf("node drain %s --partitions", old)
	remove := "node remove " + old.name

	if removalMovesCopies := l.layout.Moves != "" && l.dice.oneIn(2); removalMovesCopies {
		// A fault could cancel such a move, and the group would then avoid the only spare machine for an hour.
		o.successorOf(old)
		o.until("the spare node has joined", o.everyStatus(l.hasAllNodes))
		o.insist("node drain " + old.name)
		o.insist(remove)
		old.destroy()
		return
	}
	o.try(evacuate)
	o.successorOf(old)
	l.amidFewFaults(func() {
		o.insist(evacuate)
		o.insist(remove)
		old.destroy()
	})
}
