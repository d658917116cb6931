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
	"lockstep/router"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// ListLocal are those that this node has.
func (bk *Manager) ListLocal(ctx context.Context, group string) (out router.BackupList) {
	if bk.backups == nil {
		return out
	}
	place := router.BackupPlace{Place: bk.backups.Place(), Nodes: []string{bk.Self.Config.Name}, Encrypts: bk.backups.Encrypts()}
	list, err := bk.backups.List(ctx, group)
	if err != nil {
		place.Error = err.Error()
	}
	if err := bk.tellOwners(list); err != nil && place.Error == "" {
		place.Error = err.Error()
	}
	for _, b := range list {
		out.Backups = append(out.Backups, router.BackupStatus{Backup: b, Place: place.Place, Node: bk.Self.Config.Name})
	}
	out.Places = append(out.Places, place)
	return out
}

// Backups asks all nodes for theirs. What several of them see, in a bucket or a folder that
// they share, is told once: no two backups ever have one name.
func (bk *Manager) Backups(ctx context.Context, group string) (router.BackupList, error) {
	ctx, cancel := context.WithTimeout(ctx, backupListWait)
	defer cancel()
	cat := bk.Catalog.Current()
	found := make([]router.BackupList, len(cat.Nodes))
	var asking sync.WaitGroup
	for i, row := range cat.Nodes {
		asking.Go(func() {
			if row.ID == bk.Self.ID {
				found[i] = bk.ListLocal(ctx, group)
			} else if err := bk.Remote.AskNode(ctx, row.ID, remote.Question{Op: "backups", Group: group}, &found[i]); err != nil {
				found[i].Missing = []string{row.Name}
			}
		})
	}
	asking.Wait()
	all := router.BackupList{Cluster: bk.clusterDigits(), Backups: []router.BackupStatus{}, Places: []router.BackupPlace{}}
	for _, f := range found {
		all.Missing = append(all.Missing, f.Missing...)
		for _, p := range f.Places {
			same := slices.IndexFunc(all.Places, func(q router.BackupPlace) bool {
				return q.Place == p.Place && q.Encrypts == p.Encrypts && q.Error == p.Error
			})
			if same < 0 {
				all.Places = append(all.Places, p)
			} else {
				all.Places[same].Nodes = append(all.Places[same].Nodes, p.Nodes...)
			}
		}
		for _, b := range f.Backups {
			if !slices.ContainsFunc(all.Backups, func(o router.BackupStatus) bool { return o.Name == b.Name && o.Place == b.Place }) {
				all.Backups = append(all.Backups, b)
			}
		}
	}
	slices.SortStableFunc(all.Backups, func(a, b router.BackupStatus) int {
		return cmp.Or(b.Time.Compare(a.Time), strings.Compare(a.Name, b.Name))
	})
	return all, nil
}

// CheckBackup has one of the nodes that have a backup read it.
func (bk *Manager) CheckBackup(ctx context.Context, name string) (router.BackupCheck, error) {
	last := &router.Problem{Code: "not_found", Detail: "no node that answers has a backup " + name + ": GET /v1/backups lists them"}
	ids := []catalog.Node{}
	for _, row := range bk.Catalog.Current().Nodes {
		if row.ID == bk.Self.ID {
			ids = slices.Insert(ids, 0, row)
		} else {
			ids = append(ids, row)
		}
	}
	for _, row := range ids {
		var check router.BackupCheck
		var err error
		if row.ID == bk.Self.ID {
			check, err = bk.CheckLocal(ctx, name)
		} else {
			err = bk.Remote.AskNode(ctx, row.ID, remote.Question{Op: "backup", Document: name}, &check)
		}
		var p *router.Problem
		switch {
		case err == nil:
			return check, nil
		case ctx.Err() != nil:
			return check, &router.Problem{Code: "deadline_exceeded", Detail: "it takes longer to read the backup: give ?timeout= seconds, or check it elsewhere (lockstep backup verify)"}
		case errors.As(err, &p) && p.Code != "not_found":
			last = p
		}
	}
	return router.BackupCheck{}, last
}

// CheckLocal reads a backup that this node has. To execute it as well, as a restore does,
// takes room and time that a node has for other things: lockstep backup verify does that.
func (bk *Manager) CheckLocal(ctx context.Context, name string) (router.BackupCheck, error) {
	none := &router.Problem{Code: "not_found", Detail: "this node has no such backup"}
	if bk.backups == nil {
		return router.BackupCheck{}, none
	}
	list, err := bk.backups.List(ctx, "")
	if err != nil {
		return router.BackupCheck{}, err
	}
	// Nothing but backups is ever opened, whatever the name.
	if !slices.ContainsFunc(list, func(b backups.Backup) bool { return b.Name == name }) {
		return router.BackupCheck{}, none
	}
	release, err := bk.Exporter.Reserve()
	if err != nil {
		return router.BackupCheck{}, err
	}
	defer release()
	file := bk.backups.File(ctx, name)
	defer file.Close()
	s, err := recording.Summarize(&stoppable{ctx: ctx, r: file})
	if ctx.Err() != nil {
		return router.BackupCheck{}, ctx.Err()
	}
	if err != nil {
		return router.BackupCheck{}, &router.Problem{Code: "invalid", Detail: fmt.Sprintf("the backup %s: %v", name, err)}
	}
	return router.BackupCheck{
		Name: name, Node: bk.Self.Config.Name, Group: s.Group, Log: s.GoesOn, From: s.From.Revision, To: s.To.Revision,
		Time: time.UnixMilli(s.To.TimeMillis).UTC(), Transactions: s.Transactions,
	}, nil
}
