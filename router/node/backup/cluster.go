package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/txlog/loglimit"
)

// lostRevisions is how many revisions a group skips when its cluster is restored. The original may have
// gone on after the backup, and clients may know its revisions. This is ten days at 10,000 a second.
const lostRevisions = 10_000_000_000

type step = map[string]any

// ClusterRestore describes the restore of this cluster.
func (bk *Manager) ClusterRestore(ctx context.Context) (api.ClusterRestore, error) {
	if err := bk.Catalog.CatchUp(ctx); err != nil {
		return api.ClusterRestore{}, err
	}
	cat := bk.Catalog.Current()
	if !cat.Restore.Pauses() {
		return api.ClusterRestore{Status: api.NotRestored}, nil
	}
	r := api.ClusterRestore{Status: cat.Restore.Status, Point: cat.Restore.Point}
	p, err := clusterbackup.DecodePoint([]byte(r.Point))
	if err == nil {
		r.Restored, _ = restoredOf(cat, p)
	}
	return r, err
}

// restoredOf divides the groups of a point into those that exist and the rest.
func restoredOf(cat *catalog.Catalog, p *clusterbackup.Point) (restored, missing []string) {
	for _, want := range p.Groups {
		if g, ok := cat.Group(want.Name); ok && across.Identity(g).Shard == want.FirstShard {
			restored = append(restored, want.Name)
		} else if want.Name != catalog.SystemGroup {
			missing = append(missing, want.Name)
		}
	}
	return restored, missing
}

// ContinueRestore takes a step of the cluster's restore. Its groups come through Restore.
func (bk *Manager) ContinueRestore(ctx context.Context, s api.RestoreStep) (api.ClusterRestore, error) {
	now, err := bk.ClusterRestore(ctx)
	if err != nil {
		return now, err
	}
	cat := bk.Catalog.Current()
	tx := restoring{params: map[string]any{"point": s.Point, "rows": s.Rows}}
	switch {
	case cat.Version < catalog.RestoreVersion:
		err = &api.Problem{Code: "unavailable", Detail: "the catalog is about to get the schema for restores: try again in a moment"}
	case now.Status == api.NotRestored:
		err = tx.begin(cat, s.Point)
	case s.Point != "" && s.Point != now.Point:
		err = &api.Problem{Code: "already_exists", Detail: "this cluster was filled from another backup or point: restore into new nodes with empty data folders"}
	case now.Status == api.Paused && s.Rows == nil:
		return now, nil
	default:
		tx.require(api.Restoring)
	}
	if err == nil && (s.Table != "" || s.Rows != nil) {
		err = tx.store(s.Table)
	}
	if err == nil && s.Finish {
		err = tx.finish(cat, s.Point)
	}
	if err != nil {
		return now, err
	}
	return bk.changeRestore(ctx, cat, &tx)
}

// ResumeCluster ends the pause of a restored cluster.
func (bk *Manager) ResumeCluster(ctx context.Context) (api.ClusterRestore, error) {
	now, err := bk.ClusterRestore(ctx)
	if err != nil || now.Status == api.NotRestored {
		return now, err
	}
	if now.Status == api.Restoring {
		return now, api.Invalid("", "the restore is not finished: repeat lockstep cluster restore first")
	}
	tx := restoring{steps: []step{{"delete": step{"table": "restore", "key": []string{"1"}, "optional": true}}}, params: map[string]any{}}
	if now, err = bk.changeRestore(ctx, bk.Catalog.Current(), &tx); err == nil {
		loglimit.Exempt(bk.Self.Log).Info("the restored cluster was resumed")
	}
	return now, err
}

func (bk *Manager) changeRestore(ctx context.Context, basis *catalog.Catalog, tx *restoring) (api.ClusterRestore, error) {
	doc, err := json.Marshal(map[string]any{"steps": tx.steps, "params": tx.params})
	if err != nil {
		return api.ClusterRestore{}, err
	}
	o, err := bk.Catalog.Execute(ctx, basis, doc)
	if p, ok := errors.AsType[*api.Problem](err); ok && o.Revision != 0 { // it aborted
		return api.ClusterRestore{}, &api.Problem{Code: "invalid", Detail: "the catalog refuses this step of the restore: " + p.Detail}
	} else if err != nil {
		return api.ClusterRestore{}, err
	}
	return bk.ClusterRestore(ctx)
}

// restoring builds a transaction of a cluster's restore.
type restoring struct {
	steps  []step
	params map[string]any
}

func (tx *restoring) check(expr, why string) {
	tx.steps = append(tx.steps, step{"require": step{"expr": expr, "code": "refused", "message": why}})
}

func (tx *restoring) require(status string) {
	tx.steps = append(tx.steps, step{"get": step{"table": "restore", "key": []string{"1"}, "as": "now", "optional": true}})
	tx.check(fmt.Sprintf("now != null && now.status == '%s'", status), "'the restore has ended'")
}

func (tx *restoring) begin(cat *catalog.Catalog, point string) error {
	p, err := clusterbackup.DecodePoint([]byte(point))
	switch {
	case point == "":
		return api.Invalid("/point", "no restore has begun: send the backup's point first")
	case err != nil:
		return api.Invalid("/point", err.Error())
	case len(cat.Groups) > 0:
		return &api.Problem{Code: "already_exists", Detail: OwnGroups(cat.Groups[0].Name)}
	}
	// The groups keep their identity, which is their first shard. So this cluster must never use those.
	var highest uint64
	for _, g := range p.Groups {
		if g.Name == catalog.SystemGroup {
			continue
		}
		if highest = max(highest, g.Shard, g.FirstShard); highest > catalog.RenewedShard/2 || g.Saved.Revision > 1<<62 {
			return api.Invalid("/point", "no cluster has such numbers")
		}
	}
	tx.steps = append(tx.steps,
		step{"scan": step{"table": "groups", "limit": 1, "as": "own"}},
		step{"get": step{"table": "counters", "key": []string{"'shard'"}, "as": "counter", "optional": true}},
		step{"upsert": step{"table": "counters", "row": step{"name": "'shard'", "next": fmt.Sprintf("(counter == null ? 0 : counter.next) + %d", highest+catalog.CountersSkip)}}},
		step{"insert": step{"table": "restore", "row": step{"id": "1", "status": "'" + api.Restoring + "'", "point": "params.point"}}})
	tx.check("size(own) == 0", "'a group was just created'")
	return nil
}

// OwnGroups refuses to restore into a cluster that has a group.
func OwnGroups(group string) string {
	return fmt.Sprintf("this cluster has groups of its own, such as %s: restore into new nodes with empty data folders, or restore single groups with lockstep restore", group)
}

// store adds the steps that store params.rows.
func (tx *restoring) store(table string) error {
	tables := catalog.RestoredTables()
	i := slices.IndexFunc(tables, func(t catalog.RestoredTable) bool { return t.Name == table })
	if i < 0 {
		return api.Invalid("/table", "no such table is restored")
	}
	t, row := tables[i], map[string]string{}
	for _, column := range strings.Fields(t.Columns) {
		row[column] = "r." + column
	}
	maps.Copy(row, t.Converted)
	tx.steps = append(tx.steps, step{"each": step{"in": "params.rows", "as": "r", "do": []step{
		{"require": step{"expr": t.Valid, "code": "refused", "message": "'a row of " + table + " is invalid'"}},
		{"upsert": step{"table": table, "row": row}},
	}}})
	if t.Most > 0 {
		tx.steps = append(tx.steps, step{"scan": step{"table": table, "count": true, "limit": t.Most + 1, "as": "total"}})
		tx.check(fmt.Sprint("total <= ", t.Most), fmt.Sprintf("'there would be more than %d %s: remove those of the new cluster'", t.Most, table))
	}
	return nil
}

func (tx *restoring) finish(cat *catalog.Catalog, point string) error {
	if point == "" {
		point = cat.Restore.Point
	}
	p, err := clusterbackup.DecodePoint([]byte(point))
	if err != nil {
		return err
	}
	if _, missing := restoredOf(cat, p); missing != nil {
		return api.Invalid("/finish", "these groups are not restored yet: "+strings.Join(missing, ", "))
	}
	tx.steps = append(tx.steps, step{"update": step{"table": "restore", "key": []string{"1"}, "set": step{"status": "'" + api.Paused + "'"}}})
	return nil
}

// shareOf returns a group's share of the point that the cluster is being restored to.
func shareOf(cat *catalog.Catalog, group string) (clusterbackup.Group, error) {
	if cat.Restore.Status == api.Restoring {
		if p, err := clusterbackup.DecodePoint([]byte(cat.Restore.Point)); err == nil {
			if g, ok := p.Group(group); ok {
				return g, nil
			}
		}
	}
	return clusterbackup.Group{}, &api.Problem{Code: "invalid", Group: group, Detail: "the cluster is not being restored from a backup with this group: use lockstep cluster restore"}
}
