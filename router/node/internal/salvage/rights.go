package salvage

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

// decidedCounter and an action name the counter with the revision of a decision that has overruled a lost revocation.
const decidedCounter = "decided/"

// rights is what one catalog says about access.
type rights struct {
	*catalog.Catalog
	now        time.Time
	timeline   outvote.Timeline
	rows       map[rowKey]right
	recoveries map[int64]recovery  // the catalog's own, by their new shards
	decisions  map[string]decision // the successful actions in the audit log, by time and node
	remembered map[string]uint64   // the counters of decisions, by action
	redone     map[string][]string // the details of the audit log's lost revocations, by the id of their source
	// hasAllActions means that the audit log has forgotten nothing.
	hasAllActions bool
}

// rowKey names a row of the catalog. The table callers has the callers' tokens, and tokens has the join tokens.
type rowKey struct{ table, key string }

// right has the columns of a row that matter here.
type right struct {
	revision uint64 // of the row
	written  uint64 // the revision of the last decision about it

	made time.Time // of a token
	name string    // of a token's caller

	document, whole string // of a role or task

	on bool // of a switch
}

// isRestored reports whether a role has its document from a former catalog. Only then is its version not its revision.
func (r right) isRestored() bool { return r.written != r.revision }

// supersedes reports whether a former role is a later version than one that another former catalog has restored.
func (r right) supersedes(present right) bool {
	return present.isRestored() && present.written < r.written
}

func (r right) hasDocumentOf(other right) bool {
	return r.document == other.document && r.whole == other.whole
}

// recovery is a recovery of the catalog.
type recovery struct {
	revision uint64 // what its plan kept at least
	made     time.Time
}

// decision is an entry of the audit log.
type decision struct {
	action   string // it ends with the target
	group    string
	revision uint64
	asked    time.Time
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
	cat.Revision = v.Position().Revision // the rows come from this view, which may be the later one
	r := &rights{
		Catalog:    cat,
		now:        time.UnixMilli(v.Position().NowMillis),
		timeline:   outvote.TimelineOf(part),
		rows:       map[rowKey]right{},
		recoveries: map[int64]recovery{},
		decisions:  map[string]decision{},
		remembered: map[string]uint64{},
		redone:     map[string][]string{},
	}
	if v.Compiled() == nil {
		return r, nil // it has no tables yet
	}
	for _, table := range []string{"callers", "tokens", "roles", "tasks", "counters", "recoveries", "audit"} {
		err := catalog.EachRow(v, table, func(columns value.Value) error {
			r.add(table, catalogRow{columns})
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (r *rights) add(table string, row catalogRow) {
	switch table {
	case "callers", "tokens":
		r.rows[rowKey{table, row.text("id")}] = right{
			revision: row.revision(),
			written:  row.revision(),
			made:     row.time("made"),
			name:     row.text("name"),
		}
	case "roles", "tasks":
		r.rows[rowKey{table, row.text("name")}] = right{
			revision: row.revision(),
			written:  uint64(row.number("version")),
			document: row.text("document"),
			whole:    row.text("whole"),
		}
	case "counters":
		r.addCounter(row)
	case "recoveries":
		r.addRecovery(row)
	case "audit":
		r.addAction(row)
	}
}

func (r *rights) addCounter(row catalogRow) {
	name := row.text("name")
	if _, isSwitch := switches[name]; isSwitch {
		r.rows[rowKey{"counters", name}] = right{revision: row.revision(), written: row.revision(), on: row.number("next") != 0}
	}
	if action, isDecision := strings.CutPrefix(name, decidedCounter); isDecision {
		r.remembered[action] = uint64(row.number("next"))
	}
}

func (r *rights) addRecovery(row catalogRow) {
	if row.text("group") != catalog.SystemGroup {
		return
	}
	// A plan that can't be read has no revision. Nothing counts as kept then, which is the safe side.
	var plan api.Recovered
	_ = json.Unmarshal(value.AppendJSON(nil, catalog.Field(row.columns, "plan")), &plan)
	r.recoveries[row.number("shard")] = recovery{revision: plan.Revision, made: row.time("time")}
}

func (r *rights) addAction(row catalogRow) {
	if row.number("number") == 1 {
		r.hasAllActions = true
	}
	action := row.text("action")
	if action == redoneAction {
		source := row.text("request")
		r.redone[source] = append(r.redone[source], row.text("detail"))
		return
	}
	succeeded := row.number("status")/100 == 2
	isDryRun := row.text("detail") != ""
	if succeeded && !isDryRun {
		id := fmt.Sprint(row.time("time").UnixNano(), row.text("node"))
		r.decisions[id] = decision{
			action:   action + " " + row.text("target"),
			group:    row.text("group"),
			revision: row.revision(),
			asked:    row.time("time"),
		}
	}
}

// catalogRow returns a row's columns as values that outlive its view.
type catalogRow struct{ columns value.Value }

func (r catalogRow) text(column string) string  { return strings.Clone(catalog.Text(r.columns, column)) }
func (r catalogRow) number(column string) int64 { return catalog.Number(r.columns, column) }
func (r catalogRow) revision() uint64           { return uint64(r.number("_revision")) }

func (r catalogRow) time(column string) time.Time {
	t := catalog.Field(r.columns, column)
	return time.Unix(t.Seconds(), int64(t.Nanos()))
}
