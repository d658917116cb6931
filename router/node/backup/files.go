package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"lockstep/policy"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
)

// Clusters may keep their backups in one place, and groups may have a name one after the
// other. Whose a backup is stands in its name. Those from before do not tell: they are a
// group's where the catalog has the run that made them.

// clusterDigits is how much of the cluster's id stands in the names of its backups.
func (bk *Manager) clusterDigits() string { return bk.Dir.Cluster().String()[:16] }

// tellsOwners says that names of backups tell whose they are.
func (bk *Manager) tellsOwners() bool { return bk.Catalog.ClusterFormat() >= formatOwners }

// formatOwners is the first format of a cluster in which they do.
const formatOwners = 2

// ownerToName is whose a backup of a copy is, as its name tells it: nothing as long as
// earlier programs have to find it by that.
func (bk *Manager) ownerToName(c *replica.Replica) backups.Owner {
	if !bk.tellsOwners() {
		return backups.Owner{}
	}
	return backups.Owner{Cluster: bk.clusterDigits(), Shard: c.Shard}
}

// filesTask is where the catalog keeps, as if it were a run, which backups are known to be a
// group's though their names do not tell: runs are forgotten sooner than backups.
const filesTask = "backup/files"

// ownFiles tells of a group's backups.
type ownFiles struct {
	cluster string
	shards  []uint64          // of the group, which has another one each time that it is rebuilt
	known   map[string]uint64 // names that do not tell, with their shard
}

// add notes what a run of the group has made.
func (o *ownFiles) add(made *backupResult) {
	o.known[made.File], o.known[made.Log] = made.Shard, made.Shard
}

// fill has a backup say whose it is if that is known here alone.
func (o *ownFiles) fill(b *backups.Backup) {
	if shard, ok := o.known[b.Name]; ok && b.Cluster == "" {
		b.Owner = backups.Owner{Cluster: o.cluster, Shard: shard}
	}
}

// is tells whether a backup that says whose it is is the group's.
func (o *ownFiles) is(b backups.Backup) bool {
	return b.Cluster == o.cluster && slices.Contains(o.shards, b.Shard)
}

// series tells the group's backups from those of groups that had its name before; the other
// clusters' are not known.
func (o *ownFiles) series(b backups.Backup) (string, bool) {
	o.fill(&b)
	if o.is(b) {
		return "", true
	}
	return strconv.FormatUint(b.Shard, 10), b.Cluster == o.cluster
}

// ownFiles reads from the catalog which backups are a group's.
func (bk *Manager) ownFiles(g catalog.Group) (*ownFiles, error) {
	o := &ownFiles{cluster: bk.clusterDigits(), shards: []uint64{g.Shard}, known: map[string]uint64{}}
	if g.Origin != nil {
		o.shards = append(o.shards, g.Origin.Formers...)
	}
	v, err := bk.Catalog.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	row, err := v.Row("runs", []string{g.Name, filesTask, "0"})
	if err != nil {
		return nil, err
	}
	if !row.IsNull() {
		if err := json.Unmarshal([]byte(catalog.Text(row, "result")), &o.known); err != nil {
			return nil, fmt.Errorf("which backups are the group's: %w", err)
		}
	}
	runs, err := bk.Catalog.Runs(g.Name, policy.TaskBackup)
	for _, r := range runs {
		var made backupResult
		if json.Unmarshal(r.Result, &made) == nil {
			o.add(&made)
		}
	}
	return o, err
}

// tellOwners fills in whose backups are that do not tell, as far as the catalog knows.
func (bk *Manager) tellOwners(list []backups.Backup) error {
	cat, groups := bk.Catalog.Current(), map[string]*ownFiles{}
	for i := range list {
		g, ok := cat.Group(list[i].Group)
		if list[i].Cluster != "" || !ok {
			continue
		}
		own := groups[g.Name]
		if own == nil {
			var err error
			if own, err = bk.ownFiles(g); err != nil {
				return err
			}
			groups[g.Name] = own
		}
		own.fill(&list[i])
	}
	return nil
}

// backupsOf are a group's backups that this node can read, and how many others of its name
// do not tell whose they are.
func (bk *Manager) backupsOf(ctx context.Context, own *ownFiles, group string) (mine []backups.Backup, unknown int, err error) {
	list, err := bk.backups.List(ctx, group)
	for _, b := range list {
		if own.fill(&b); own.is(b) {
			mine = append(mine, b)
		} else if b.Cluster == "" {
			unknown++
		}
	}
	return mine, unknown, err
}

// noteFiles has the catalog remember which of the group's backups are its own and do not
// tell that by their names.
func (bk *Manager) noteFiles(ctx context.Context, g catalog.Group, mine []backups.Backup) error {
	known := map[string]uint64{}
	for _, b := range mine {
		if backups.OwnerOf(b.Name).Cluster == "" && len(known) < maxKnownFiles {
			known[b.Name] = b.Shard
		}
	}
	if len(known) == 0 {
		return nil
	}
	result, err := json.Marshal(known)
	if err != nil {
		return err
	}
	type step map[string]any
	doc, err := json.Marshal(map[string]any{
		"steps": []step{
			{"get": step{"table": "groups", "key": []string{"params.group"}, "as": "g", "optional": true}},
			{"require": step{"expr": "g != null && g.shard == params.shard", "code": catalog.CodeStale}},
			{"upsert": step{"table": "runs", "row": step{
				"group": "params.group", "task": "params.task", "id": "0", "node": "''", "epoch": "0", "by": "''",
				"started": "0", "ended": "0", "status": "''", "detail": "''", "result": "params.result"}}},
		},
		"params": map[string]any{"group": g.Name, "shard": g.Shard, "task": filesTask, "result": string(result)},
	})
	if err != nil {
		return err
	}
	if _, err := bk.Catalog.Execute(ctx, doc); err != nil {
		return fmt.Errorf("note which backups are the group's: %w", err)
	}
	return nil
}
