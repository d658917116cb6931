package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
	"lockstep/txlog"
	"lockstep/txlog/sleep"
)

// absenceLook is the time between two looks at whether a node that owes its list is still there.
const absenceLook = 5 * time.Second

var errSlowPlace = errors.New("it did not answer in time: check the place and this node's way there, or allow a longer timeout")

// ListLocal returns the backups that this node can read.
func (bk *Manager) ListLocal(ctx context.Context, group string) (out api.BackupList) {
	if bk.backups == nil {
		return out
	}
	place := api.BackupPlace{Place: bk.backups.Place(), Nodes: []string{bk.Self.Config.Name}, Encrypts: bk.backups.Encrypts()}
	list, err := untilDone(ctx, func() ([]backups.Backup, error) { return bk.backups.List(ctx, group) })
	if err != nil {
		place.Error = err.Error()
	}
	if err := bk.fillOwners(list); err != nil && place.Error == "" {
		place.Error = err.Error()
	}
	for _, b := range list {
		out.Backups = append(out.Backups, api.BackupStatus{Backup: b, Place: place.Place, Node: bk.Self.Config.Name})
	}
	out.Clusters, err = untilDone(ctx, func() ([]api.ClusterFolder, error) { return ClusterFolders(ctx, bk.backups, group) })
	if err != nil && place.Error == "" {
		place.Error = err.Error()
	}
	for i := range out.Clusters {
		out.Clusters[i].Node = bk.Self.Config.Name
	}
	out.Places = append(out.Places, place)
	return out
}

// untilDone stops waiting for a list when ctx ends. Nothing interrupts a read from a share that hangs,
// and that must not block a recovery.
func untilDone[T any](ctx context.Context, read func() ([]T, error)) ([]T, error) {
	if ctx.Err() != nil {
		return nil, errSlowPlace
	}
	var list []T
	done := make(chan error, 1)
	go func() {
		var err error
		list, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return list, err
	case <-ctx.Done():
		return nil, errSlowPlace
	}
}

// Backups lists the backups of all nodes. Names are unique, so a file in a shared place is listed
// once. Only the caller's deadline limits the wait for a place, because a bucket may be silent for a minute.
func (bk *Manager) Backups(ctx context.Context, group string) (api.BackupList, error) {
	cat := bk.Catalog.Current()
	found := make([]api.BackupList, len(cat.Nodes))
	var asking sync.WaitGroup
	for i, row := range cat.Nodes {
		asking.Go(func() {
			if row.ID == bk.Self.ID {
				found[i] = bk.ListLocal(ctx, group)
			} else if err := bk.askList(ctx, row.ID, group, &found[i]); err != nil {
				found[i].Missing = []string{row.Name}
			}
		})
	}
	asking.Wait()
	all := api.BackupList{Cluster: bk.clusterDigits(), Backups: []api.BackupStatus{}, Places: []api.BackupPlace{}}
	for _, f := range found {
		all.Missing = append(all.Missing, f.Missing...)
		all.Clusters = append(all.Clusters, f.Clusters...)
		for _, p := range f.Places {
			same := slices.IndexFunc(all.Places, func(q api.BackupPlace) bool {
				return q.Place == p.Place && q.Encrypts == p.Encrypts && q.Error == p.Error
			})
			if same < 0 {
				all.Places = append(all.Places, p)
			} else {
				all.Places[same].Nodes = append(all.Places[same].Nodes, p.Nodes...)
			}
		}
		for _, b := range f.Backups {
			if !slices.ContainsFunc(all.Backups, func(o api.BackupStatus) bool { return o.Name == b.Name && o.Place == b.Place }) {
				all.Backups = append(all.Backups, b)
			}
		}
	}
	all.Clusters = bk.mergeFolders(all.Clusters)
	era := func(b api.BackupStatus) uint64 { // the lost site's backups come after the new site's
		if b.Cluster != all.Cluster {
			return 0
		}
		return backups.RunOf(b.Name) / catalog.EraGap
	}
	slices.SortStableFunc(all.Backups, func(a, b api.BackupStatus) int {
		return cmp.Or(cmp.Compare(era(b), era(a)), b.Time.Compare(a.Time), strings.Compare(a.Name, b.Name))
	})
	return all, nil
}

// askList waits for another node's list as long as that node sends its reports.
func (bk *Manager) askList(ctx context.Context, at txlog.NodeID, group string, into *api.BackupList) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for sleep.For(ctx, absenceLook) {
			if _, isThere := bk.Monitor.ReportOf(at); !isThere {
				return
			}
		}
	}()
	return bk.Remote.AskNode(ctx, at, remote.Question{Op: "backups", Group: group}, into)
}

// CheckBackup asks a node that has the backup to read it.
func (bk *Manager) CheckBackup(ctx context.Context, name string) (api.BackupCheck, error) {
	last := &api.Problem{Code: "not_found", Detail: "no node that answers has a backup " + name + ": GET /v1/backups lists them"}
	ids := []catalog.Node{}
	for _, row := range bk.Catalog.Current().Nodes {
		if row.ID == bk.Self.ID {
			ids = slices.Insert(ids, 0, row)
		} else {
			ids = append(ids, row)
		}
	}
	for _, row := range ids {
		var check api.BackupCheck
		var err error
		if row.ID == bk.Self.ID {
			check, err = bk.CheckLocal(ctx, name)
		} else {
			err = bk.Remote.AskNode(ctx, row.ID, remote.Question{Op: "backup", Document: name}, &check)
		}
		var p *api.Problem
		switch {
		case err == nil:
			return check, nil
		case ctx.Err() != nil:
			return check, &api.Problem{Code: "deadline_exceeded", Detail: "reading the backup timed out: allow more time (timeout=), or check it elsewhere (lockstep backup verify)"}
		case errors.As(err, &p) && p.Code != "not_found":
			last = p
		}
	}
	return api.BackupCheck{}, last
}

// CheckLocal reads a backup on this node. It does not replay it, which would take too much of the
// node's time and disk. "lockstep backup verify" does.
func (bk *Manager) CheckLocal(ctx context.Context, name string) (api.BackupCheck, error) {
	none := &api.Problem{Code: "not_found", Detail: "this node has no such backup"}
	if bk.backups == nil {
		return api.BackupCheck{}, none
	}
	list, err := bk.backups.List(ctx, "")
	if err != nil {
		return api.BackupCheck{}, err
	}
	// The name comes from a client, so open only listed backups.
	if !slices.ContainsFunc(list, func(b backups.Backup) bool { return b.Name == name }) {
		return api.BackupCheck{}, none
	}
	release, err := bk.Exporter.Reserve()
	if err != nil {
		return api.BackupCheck{}, err
	}
	defer release()
	file := bk.backups.File(ctx, name)
	defer file.Close()
	s, err := recording.Summarize(&contextReader{ctx: ctx, r: file})
	if ctx.Err() != nil {
		return api.BackupCheck{}, ctx.Err()
	}
	if err != nil {
		return api.BackupCheck{}, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("the backup %s: %v", name, err)}
	}
	return api.BackupCheck{
		Name: name, Node: bk.Self.Config.Name, Group: s.Group, Log: s.GoesOn, From: s.From.Revision, To: s.To.Revision,
		Time: time.UnixMilli(s.To.TimeMillis).UTC(), Transactions: s.Transactions,
	}, nil
}
