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

// maxKnownFiles limits the files in a group's filesTask row. The newest are kept.
const maxKnownFiles = 5000

// formatOwners is the first cluster format with owners in backup names.
const formatOwners = 2

// Clusters can share a place for backups, and a group's name can be reused. So a backup's name
// includes its owner. An older backup without one belongs to a group if the catalog has its run.

// clusterDigits returns the part of the cluster id that appears in backup names.
func (bk *Manager) clusterDigits() string { return bk.Dir.Cluster().String()[:16] }

// namesHaveOwners reports whether new backup names include their owner.
func (bk *Manager) namesHaveOwners() bool { return bk.Catalog.ClusterFormat() >= formatOwners }

// ownerToName returns the owner for a new backup's name. It is empty while older versions must be
// able to parse the name.
func (bk *Manager) ownerToName(c *replica.Replica) backups.Owner {
	if !bk.namesHaveOwners() {
		return backups.Owner{}
	}
	return backups.Owner{Cluster: bk.clusterDigits(), Shard: c.Shard}
}

// filesTask is the key of a row in the table runs that lists a group's backups without an owner in
// their names. Real runs expire sooner than backups.
const filesTask = "backup/files"

// ownFiles recognizes a group's backups.
type ownFiles struct {
	cluster string
	shards  []uint64          // the group gets a new shard at each rebuild
	known   map[string]uint64 // shards by file name, for names without an owner
}

// add records the files of a run.
func (o *ownFiles) add(made *backupResult) {
	o.known[made.File], o.known[made.Log] = made.Shard, made.Shard
}

// fill sets a backup's owner if only the catalog knows it.
func (o *ownFiles) fill(b *backups.Backup) {
	if shard, ok := o.known[b.Name]; ok && b.Cluster == "" {
		b.Owner = backups.Owner{Cluster: o.cluster, Shard: shard}
	}
}

// is reports whether the backup's owner is this group.
func (o *ownFiles) is(b backups.Backup) bool {
	return b.Cluster == o.cluster && slices.Contains(o.shards, b.Shard)
}

// series separates the group's backups from those of former groups with its name. It returns false
// for other clusters' backups.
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
			return nil, fmt.Errorf("read the list of the group's backups: %w", err)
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

// fillOwners sets missing owners from the catalog.
func (bk *Manager) fillOwners(list []backups.Backup) error {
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

// backupsOf returns the group's backups that this node can read, and counts those with its name
// and an unknown owner.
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

// recordFiles records in the catalog the group's backups without an owner in their names.
func (bk *Manager) recordFiles(ctx context.Context, g catalog.Group, mine []backups.Backup) error {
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
	if _, err := bk.Catalog.Execute(ctx, bk.Catalog.Current(), doc); err != nil {
		return fmt.Errorf("record the list of the group's backups: %w", err)
	}
	return nil
}
