package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/storescan"
	"lockstep/txlog/txlogtest"
)

// Fast ticks let the feed's hour pass in seconds, and they shorten the time of ids as much. But promise 1 needs ids
// that outlast every retry. So groups have longRetention, which even then is longer than any life. They get
// shortRetention only between episodes, when every write has its outcome, and no client repeats those writes later.
const (
	longRetention  = 31 * 24 * time.Hour
	shortRetention = time.Minute
	feedTime       = time.Hour
	waitsForFeed   = "the change feed"
)

const writeRow = "insert into writes (id, times) values (?, 0) on conflict (id) do update set times = 0"

// tickSpeeds has the Overrides.TickSpeed of lives. Those with 0 don't erase.
var tickSpeeds = []int{0, 0, 150, 400}

// eraser begins erasures, and checks promise 5.
type eraser struct {
	*operator
	// choices are apart from all other dice, so that a seed has the same episodes and faults with and without erasures.
	choices dice
	speed   int
	secrets map[string]*secret // by group
	// ofDeletedGroups has the secrets of groups that were deleted since the last erasure began between episodes.
	ofDeletedGroups []string
}

// secret is a value that a group has had and deleted.
type secret struct {
	value string
	mark  uint64 // of the latest erasure that began between episodes
	// ofDeletedGroups has the secrets of other groups, which that erasure must remove too.
	ofDeletedGroups []string
}

func newEraser(o *operator) *eraser {
	e := &eraser{operator: o, choices: dice{rand.New(rand.NewPCG(o.seed, 1))}, secrets: map[string]*secret{}}
	e.speed = pick(e.choices, tickSpeeds)
	return e
}

// beforeEpisode may begin erasures. They then wait only for the feed, and the episode's faults meet their last steps.
func (e *eraser) beforeEpisode() {
	if e.speed == 0 {
		return
	}
	// The secret of a deleted group can't wait, because a later episode may destroy the disks that have it.
	if e.choices.oneIn(3) && len(e.ofDeletedGroups) == 0 {
		return
	}
	chosen := shuffled(e.choices, groups)[:1+e.choices.IntN(len(groups))]
	lead := e.choices.between(0, feedTime/time.Duration(e.speed))
	for _, group := range chosen {
		e.endEarlier(group)
	}
	for _, group := range chosen {
		s := e.plant(group)
		var begun api.Erasure
		e.until("an erasure begins", func() error { return e.show("group erase "+group, &begun) })
		s.mark = begun.Revision
		s.ofDeletedGroups, e.ofDeletedGroups = e.ofDeletedGroups, nil
		e.until("the erasure waits only for the feed", func() error { return e.waitsOnlyForFeed(group) })
		e.keepIDs(group, longRetention)
		// A restore ends at a revision, and ticks have none. Without a later one, the ids would return for longRetention.
		e.execute(group, writeRow, "after the ids")
	}
	e.heal() // the backup has the erasures now, so no episode may lose them
	e.pause(lead)
}

// plant writes and deletes a group's secret.
func (e *eraser) plant(group string) *secret {
	if e.secrets[group] == nil {
		e.secrets[group] = &secret{value: fmt.Sprintf("%016x%016x", e.choices.Uint64(), e.choices.Uint64())}
	}
	s := e.secrets[group]
	e.execute(group, writeRow, s.value)
	e.execute(group, "delete from writes where id = ?", s.value)
	e.wantFound(group, s.value)
	return s
}

// wantFound checks that the search finds a new secret. Otherwise it would prove nothing later.
func (e *eraser) wantFound(group, value string) {
	hasIt := func(m *machine) bool {
		files, err := m.filesWith(value)
		e.must(err)
		return len(files) > 0
	}
	if !slices.ContainsFunc(e.machinesThatAre(inService), hasIt) {
		e.must(fmt.Errorf("the search doesn't find the secret of %s before its erasure", group))
	}
}

// execute runs a statement that can be repeated.
func (e *eraser) execute(group, sql, id string) {
	e.until("a statement commits", func() error {
		return e.request(func(ctx context.Context, c *client.Client) error {
			_, err := c.Execute(ctx, group, []client.Statement{{SQL: sql, Params: []any{id}}}, "")
			return err
		})
	})
}

// endEarlier lets a group's ids end, and with them the erasures that began amid faults.
func (e *eraser) endEarlier(group string) {
	e.history.firstRepeatable = len(e.history.writes)
	e.keepIDs(group, shortRetention)
	e.checkGone(group, e.awaitDone(group, 0))
}

func (e *eraser) waitsOnlyForFeed(group string) error {
	status, err := e.erasure(group, 0)
	if err == nil && status.Status == api.ErasureWaiting && !slices.Equal(status.WaitsFor, []string{waitsForFeed}) {
		return fmt.Errorf("it waits for %q", status.WaitsFor)
	}
	return err
}

// keepIDs sets a group's key_retention, and waits until its log has that.
func (e *eraser) keepIDs(group string, retention time.Duration) {
	e.insist(fmt.Sprintf("group settings %s key_retention=%s", group, retention))
	e.until("the group keeps ids for "+retention.String(), e.everyStatus(func(s *api.ClusterStatus) error {
		for _, g := range s.Groups {
			window := time.Duration(g.KeyWindowSeconds) * time.Second
			if g.Name == group && (window > shortRetention) != (retention > shortRetention) {
				return fmt.Errorf("%s has the ids of %s", group, window)
			}
		}
		return nil
	}))
}

// duringEpisode may try to begin another erasure amid the faults. That one waits until the ids end again.
func (e *eraser) duringEpisode() (wait func()) {
	if e.speed == 0 {
		return func() {}
	}
	group, delay := pick(e.choices, groups), e.choices.between(0, 8*time.Second)
	return e.meanwhile(func() {
		e.pause(delay)
		err := e.request(func(ctx context.Context, c *client.Client) error {
			_, err := c.Erase(ctx, group)
			return err
		})
		e.tell("another erasure of %s was asked for: %v", group, err)
	})
}

// afterEpisode checks the erasures that began before it.
func (e *eraser) afterEpisode() {
	for _, group := range groups {
		if s := e.secrets[group]; s != nil {
			e.checkGone(group, e.awaitDone(group, s.mark))
		}
	}
}

// finish lets those erasures end too that began amid faults.
func (e *eraser) finish() {
	if e.speed == 0 {
		return
	}
	for _, group := range groups {
		e.endEarlier(group)
	}
}

// brokenTransferTime is how long Raft's library keeps a state whose sender has crashed, rounded up.
const brokenTransferTime = 16 * time.Minute

// awaitDone waits for the erasure that covers a mark. For 0, it waits for the latest one, if there is any.
// An erasure waits for a broken transfer, so the patience counts from the end of that.
func (e *eraser) awaitDone(group string, mark uint64) (status api.Erasure) {
	goal, excusedAt := "the erasure of "+group+" ends", time.Now()
	e.within(patience+brokenTransferTime, goal, func() (err error) {
		status, err = e.erasure(group, mark)
		neverBegan := mark == 0 && status.Status == api.ErasureNone
		if err == nil && status.Status != api.ErasureDone && !neverBegan {
			err = fmt.Errorf("never erased: its status is %+v", status)
		}
		lacksCatalog := func(r api.Remainder) bool { return r.Kind == api.RemainsUnnamed && r.Node != "" }
		if err == nil && slices.ContainsFunc(status.Remains, lacksCatalog) {
			err = fmt.Errorf("a node's catalog is behind: the status is %+v", status)
		}
		if slices.ContainsFunc(e.machinesThatAre(inService), (*machine).hasPartialState) {
			excusedAt = time.Now()
		}
		if err != nil && time.Since(excusedAt) > patience {
			e.printStatuses()
			e.fail(fmt.Errorf("waited %s without a transfer until %s: %w", patience, goal, err))
		}
		return err
	})
	return status
}

// hasPartialState reports whether the machine has the first part of a transfer.
func (m *machine) hasPartialState() bool {
	folders, err := filepath.Glob(filepath.Join(m.cfg.Data, datadir.RaftDir, "*", "*", "snapshot-part-*", "snapshot-*", "*.receiving"))
	m.life.must(err)
	return len(folders) > 0
}

func (e *eraser) erasure(group string, mark uint64) (status api.Erasure, err error) {
	err = e.request(func(ctx context.Context, c *client.Client) error {
		doc, err := c.Erasure(ctx, group, mark)
		if err != nil {
			return err
		}
		return json.Unmarshal(doc, &status)
	})
	return status, err
}

// checkGone searches all nodes for the secret of a group whose erasure is done. A restore is no excuse,
// because the operator restores only the newest point.
func (e *eraser) checkGone(group string, status api.Erasure) {
	s := e.secrets[group]
	if s == nil {
		return
	}
	for _, m := range e.machinesThatAre(inService) {
		isNamed := slices.ContainsFunc(status.Remains, func(r api.Remainder) bool {
			return r.Node == m.name && (r.Kind == api.RemainsSetAside || r.Kind == api.RemainsOnNode)
		})
		files, err := m.filesWith(s.value)
		e.must(err)
		if len(files) > 0 && !isNamed {
			e.fail(fmt.Errorf("not erased: %s has the secret of %s in %v, and the status is %+v", m, group, files, status))
		}
		for _, value := range s.ofDeletedGroups {
			files, err := m.filesWith(value)
			e.must(err)
			if len(files) > 0 {
				e.fail(fmt.Errorf("not erased: %s has the secret of a deleted group in %v, and the status of %s is %+v", m, files, group, status))
			}
		}
	}
	e.tell("%s has erased its secret and those of %d deleted groups, up to revision %d", group, len(s.ofDeletedGroups), status.Revision)
}

// filesWith returns all files of the machine that have a value. It decodes logs and stores.
// It goes on after an error, so that a file that is being written can't hide the others.
func (m *machine) filesWith(value string) (files []string, failed error) {
	folder := m.snapshot()
	defer os.RemoveAll(folder)
	add := func(found []string, err error) {
		files, failed = append(files, found...), errors.Join(failed, err)
	}
	add(takeStatesWith(folder, value))
	add(txlogtest.Search(filepath.Join(folder, datadir.RaftDir), []byte(value)))
	add(nil, removeTermFiles(folder))
	stores, err := filepath.Glob(filepath.Join(folder, "checks", "*.data"))
	add(nil, err)
	for _, name := range []string{datadir.GroupsDir, datadir.AsideDir, datadir.RestoresDir, datadir.ScratchPrefix + "duplicate"} {
		stores = append(stores, filepath.Join(folder, name))
	}
	for _, states := range stores {
		if found, err := storescan.Search(nil, states, []byte(value)); !errors.Is(err, fs.ErrNotExist) {
			add(found, err)
		}
	}
	add(plainFilesWith(folder, append(stores, filepath.Join(folder, datadir.RaftDir)), value))
	return files, failed
}

// plainFilesWith returns the files outside the decoded folders that have a value.
func plainFilesWith(folder string, decoded []string, value string) (files []string, err error) {
	err = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(decoded, path):
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(value)) {
			files = append(files, path)
		}
		return err
	})
	return files, err
}

// removeTermFiles removes the notes of former copies from a copy of a data folder. They have only numbers, and storescan refuses them.
func removeTermFiles(folder string) error {
	notes, err := filepath.Glob(filepath.Join(folder, "*", "*", "last-term.json"))
	for _, path := range notes {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// takeStatesWith removes the received states from a copy of a data folder, and returns those that have a value.
// A crash can leave one at any time, and txlogtest refuses it. Here they are small, so their values are in one piece.
func takeStatesWith(folder, value string) (files []string, err error) {
	states, err := filepath.Glob(filepath.Join(folder, datadir.RaftDir, "*", "*", "snapshot-part-*", "snapshot-*", "snapshot-*", "*.gbsnap"))
	if err != nil {
		return nil, err
	}
	for _, path := range states {
		content, err := os.ReadFile(path)
		if err := errors.Join(err, os.Remove(path)); err != nil {
			return nil, err
		}
		if bytes.Contains(content, []byte(value)) {
			files = append(files, path)
		}
	}
	return files, nil
}
