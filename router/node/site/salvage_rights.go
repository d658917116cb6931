package site

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

// shownActions limits the list of a former catalog's lost actions.
const shownActions = 1000

// decidedCounter and an action name the counter with the revision of a decision that has overruled a lost revocation.
const decidedCounter = "decided/"

// rights is what one catalog says about access.
type rights struct {
	*catalog.Catalog
	now        time.Time
	timeline   outvote.Timeline
	rows       map[rowKey]right
	recoveries map[int64]right     // the catalog's own, by their new shards; revision is that of the plan
	decisions  map[string]decision // the successful actions in the audit log, by time and node
	remembered map[string]uint64   // the counters of decisions, by action
	redone     map[string][]string // the details of the audit log's lost revocations, by the id of their source
}

// decision is an entry of the audit log. action ends with the target.
type decision struct {
	action, group string
	revision      uint64
}

type rowKey struct{ table, key string }

// right has the columns of a row that matter here. written is the revision of the last decision about it.
type right struct {
	revision, written uint64
	made              time.Time
	name              string
	document, whole   string
	on                bool
}

// switches are the counters that demand a token, with the actions that set them.
var switches = map[string]struct{ name, action string }{
	catalog.CallersCounter: {"authentication", "put auth "},
	"join_token":           {"the need for join tokens", "put tokens "},
}

func readRights(part *partition.Partition) (*rights, error) {
	cat, err := catalog.Read(part)
	if err != nil {
		return nil, err
	}
	v, err := part.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	r := &rights{
		Catalog: cat, now: time.UnixMilli(v.Position().NowMillis), timeline: outvote.TimelineOf(part),
		rows: map[rowKey]right{}, recoveries: map[int64]right{}, decisions: map[string]decision{}, remembered: map[string]uint64{}, redone: map[string][]string{},
	}
	if r.Revision = v.Position().Revision; v.Compiled() == nil {
		return r, nil
	}
	for _, table := range []string{"callers", "tokens", "roles", "tasks", "counters", "recoveries", "audit"} {
		if err := catalog.EachRow(v, table, func(row value.Value) error { return r.add(table, row) }); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (r *rights) add(table string, row value.Value) error {
	text := func(column string) string { return strings.Clone(catalog.Text(row, column)) }
	at := func(column string) time.Time {
		return time.Unix(catalog.Field(row, column).Seconds(), int64(catalog.Field(row, column).Nanos()))
	}
	revision := uint64(catalog.Number(row, "_revision"))
	switch table {
	case "callers", "tokens":
		r.rows[rowKey{table, text("id")}] = right{revision: revision, written: revision, made: at("made"), name: text("name")}
	case "roles", "tasks":
		r.rows[rowKey{table, text("name")}] = right{revision: revision, written: uint64(catalog.Number(row, "version")), document: text("document"), whole: text("whole")}
	case "counters":
		if _, is := switches[text("name")]; is {
			r.rows[rowKey{table, text("name")}] = right{revision: revision, written: revision, on: catalog.Number(row, "next") != 0}
		} else if action, is := strings.CutPrefix(text("name"), decidedCounter); is {
			r.remembered[action] = uint64(catalog.Number(row, "next"))
		}
	case "recoveries":
		var plan api.Recovered
		if text("group") == catalog.SystemGroup {
			_ = json.Unmarshal(value.AppendJSON(nil, catalog.Field(row, "plan")), &plan) // without a revision, nothing counts as kept
			r.recoveries[catalog.Number(row, "shard")] = right{revision: plan.Revision, made: at("time")}
		}
	case "audit":
		if text("action") == redoneAction {
			r.redone[text("request")] = append(r.redone[text("request")], text("detail"))
		} else if catalog.Number(row, "status")/100 == 2 && text("detail") == "" { // a dry run has a detail
			r.decisions[fmt.Sprint(at("time").UnixNano(), text("node"))] = decision{action: text("action") + " " + text("target"), group: text("group"), revision: revision}
		}
	}
	return nil
}

// parting says where the history of a former catalog parts from the present one's.
type parting struct {
	// The present catalog has at least the revisions up to kept. continued means that it was rebuilt from that history.
	kept      uint64
	continued bool
	// The former catalog has seen the present one's rows that were written up to a revision, or made before a time.
	seen   uint64
	before time.Time
}

func partingOf(former, present *rights, outvoted bool) parting {
	p := parting{kept: former.Revision, seen: former.Revision, before: former.now}
	for shard, r := range present.recoveries {
		if _, both := former.recoveries[shard]; !both { // all later rows lie beyond the revisions that it skipped
			p.kept, p.seen, p.continued = min(p.kept, r.revision), min(p.seen, r.revision+longestTail), true
			if r.made.Before(p.before) {
				p.before = r.made
			}
		}
	}
	for shard, r := range former.recoveries {
		if _, both := present.recoveries[shard]; !both {
			p = parting{kept: min(p.kept, r.revision), seen: min(p.seen, r.revision)}
		}
	}
	if shared := former.timeline.Shares(present.timeline); outvoted || shared != 0 && shared < p.kept { // both have used the same revisions
		p = parting{kept: min(p.kept, shared), seen: min(p.seen, shared), continued: p.continued}
	}
	for _, r := range present.timeline.Reigns { // what was made before such a primary's time has an earlier revision
		if since := time.UnixMilli(r.SinceMillis); r.First != 0 && r.First <= p.seen+1 && since.After(p.before) {
			p.before = since
		}
	}
	return p
}

// revocation is a loss of rights that only a former catalog has. Without steps it is only reported.
type revocation struct {
	rowKey
	has   uint64 // the revision of the present row, or 0
	what  string
	steps []step
	with  right // the former row
}

type step map[string]any

// lostRevocations returns what the former catalog took away, and nobody has decided anew. It never adds a
// token, role or task. Each result ends its own cause, so the search can be repeated after a crash.
// overruled has the revisions of the actions that have decided anew without writing a row.
func lostRevocations(former, present *rights, p parting) (lost []revocation, overruled map[string]uint64) {
	latest, overruled := map[string]uint64{}, map[string]uint64{}
	for action, revision := range present.remembered {
		if revision != former.remembered[action] {
			latest[action] = revision
		}
	}
	for id, d := range present.decisions {
		if former.decisions[id].action == "" {
			latest[d.action] = max(latest[d.action], d.revision)
		}
	}
	decided := func(action string) bool {
		if latest[action] > p.kept { // the former catalog's full log has forgotten earlier ones
			overruled[action] = latest[action]
		}
		return overruled[action] > 0
	}
	keys := slices.Collect(maps.Keys(present.rows))
	for name := range switches {
		if k := (rowKey{"counters", name}); present.rows[k].revision == 0 {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b rowKey) int { return strings.Compare(a.table+a.key, b.table+b.key) }) // tokens come first
	for _, k := range keys {
		now := present.rows[k]
		was, stays := former.rows[k]
		// A token's id is never used again, so new limits are no decision to keep it.
		if now.written > p.seen && (k.table != "callers" || !now.made.Before(p.before)) {
			continue
		}
		r := revocation{rowKey: k, has: now.revision, with: was, steps: []step{{"delete": step{"table": k.table, "key": []string{"params.key"}}}}}
		switch {
		case k.table == "counters" && was.on && !now.on && !decided(switches[k.key].action):
			r.what = switches[k.key].name + " is turned on again"
			r.steps = []step{{"upsert": step{"table": k.table, "row": step{"name": "params.key", "next": "1"}}}}
		case k.table == "callers" && !stays:
			r.what = fmt.Sprintf("token %s of %s is revoked again", k.key, now.name)
		case k.table == "tokens" && !stays:
			r.what = "join token " + k.key + " is revoked again"
		case k.table == "tasks" && !stays && !decided("put task "+k.key):
			r.what = "task " + k.key + " is deleted again"
			r.steps = append(r.steps, step{"delete": step{"table": "counters", "key": []string{"'" + catalog.CreatedCounter + "' + params.key"}, "optional": true}})
		case k.table != "roles" || stays && was.document == now.document && was.whole == now.whole || decided("put role "+k.key):
			continue
		case present.hasGranted(k.key, former, p) || former.Format > present.Format && stays:
			r.what, r.steps = "role "+k.key+" had been changed or deleted, but stays because it was granted anew or needs a later format: check it", nil
		case stays: // nothing can tell whether it is narrower, but it is the last decision
			r.what = "role " + k.key + " is changed again"
			set := step{"document": "params.document", "version": "params.version"} // a fuller former catalog can still change it
			if was.whole != now.whole {
				set["whole"] = "params.whole"
			}
			r.steps = []step{{"update": step{"table": k.table, "key": []string{"params.key"}, "set": set}}}
		default:
			r.what = "role " + k.key + " is deleted again"
		}
		lost = append(lost, r)
	}
	for _, row := range present.Nodes {
		if _, removed := former.Removed[row.ID]; removed {
			lost = append(lost, revocation{what: "node " + row.Name + " had been removed, and is a member again: run lockstep node remove " + row.Name})
		}
	}
	return lost, overruled
}

// lostActions describes the first successful actions that only the former catalog's audit log has.
func lostActions(former, present *rights, p parting) (notes []string) {
	var lost []decision
	for id, d := range former.decisions {
		if d.revision > p.kept && present.decisions[id].action == "" {
			lost = append(lost, d)
		}
	}
	slices.SortFunc(lost, func(a, b decision) int { return cmp.Compare(a.revision, b.revision) })
	for i, d := range lost {
		if i == shownActions {
			return append(notes, fmt.Sprintf("%d later actions are lost too", len(lost)-i))
		}
		what := strings.TrimSpace(d.action)
		if d.group != "" {
			what += " of group " + d.group
		}
		notes = append(notes, fmt.Sprintf("the cluster has lost the action at revision %d: %s", d.revision, what))
	}
	return notes
}

// hasGranted reports whether a token or task has a role that it got after the catalogs parted.
func (r *rights) hasGranted(role string, former *rights, p parting) bool {
	return slices.ContainsFunc(r.Directory().Tokens, func(t callers.Token) bool {
		row := r.rows[rowKey{"callers", t.ID}]
		_, known := former.rows[rowKey{"callers", t.ID}]
		return !known && row.written > p.seen && !row.made.Before(p.before) && slices.ContainsFunc(t.Grants, func(g callers.Grant) bool { return g.Role == role })
	}) || slices.ContainsFunc(r.Tasks, func(t catalog.Task) bool { return t.Version > p.seen && t.Definition.Role == role })
}
