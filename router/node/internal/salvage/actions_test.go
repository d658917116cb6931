package salvage

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockstep/router/node/catalog"
)

// withAudit returns a catalog with some rows and actions. Each action has the revision that is its key.
func withAudit(rows map[rowKey]right, actions map[uint64]string) *rights {
	r := &rights{Catalog: &catalog.Catalog{Revision: 1000}, rows: rows, decisions: map[string]decision{}}
	for revision, action := range actions {
		r.decisions[fmt.Sprint(revision, action)] = decision{action: action, revision: revision, asked: timeOf(revision)}
	}
	return r
}

func timeOf(revision uint64) time.Time { return time.Unix(int64(revision), 0) }

func tokenAt(revision uint64, name string) right {
	return right{written: revision, made: timeOf(revision), name: name}
}

// repeated returns the keys of the rows that an outvoted catalog changes if no timeline shows where it has parted.
func repeated(former, present *rights) (keys []string, p parting) {
	former.timeline, present.timeline = rivals()
	p = partingOf(former, present, true)
	lost, _ := lostRevocations(former, present, p)
	for _, r := range lost {
		if r.steps != nil {
			keys = append(keys, r.key)
		}
	}
	slices.Sort(keys)
	return keys, p
}

func TestTheAuditLogsShowWhereCatalogsHaveParted(t *testing.T) {
	former := withAudit(
		map[rowKey]right{{"roles", "narrowed"}: {written: 33, document: "narrow"}, {"roles", "anew"}: {written: 35, document: "narrow"}},
		map[uint64]string{
			20: "put role anew", 32: "delete role deleted", 34: "put role narrowed", 36: "put role anew", 38: "delete task job",
			90: "put task followed", // it got that entry from its group
		})
	present := withAudit(
		map[rowKey]right{
			{"roles", "deleted"}:  {written: 10},
			{"roles", "narrowed"}: {written: 11, document: "wide"},
			{"tasks", "job"}:      {written: 12},
			{"roles", "anew"}:     {revision: 40, written: 40, document: "other"},
			{"callers", "admin"}:  tokenAt(50, "root"),
		},
		map[uint64]string{20: "put role anew", 41: "put role anew", 51: "post auth_tokens root", 90: "put task followed"})
	keys, p := repeated(former, present)
	if !slices.Equal(keys, []string{"deleted", "job", "narrowed"}) || p.kept != 20 {
		t.Errorf("it changes %q, after %+v", keys, p)
	}
}

// The present audit log has forgotten all actions that both had.
func TestATokenThatTheFormerAuditLogNamesIsAlwaysRevokedAgain(t *testing.T) {
	former := withAudit(
		map[rowKey]right{{"callers", "successor"}: tokenAt(33, "leaver")},
		map[uint64]string{30: "delete auth_token by-id", 32: "delete auth_token leaver", 34: "delete token join"})
	present := withAudit(
		map[rowKey]right{
			{"callers", "by-id"}:     tokenAt(10, "app"),
			{"callers", "by-name"}:   tokenAt(11, "leaver"),
			{"tokens", "join"}:       tokenAt(12, ""),
			{"callers", "successor"}: tokenAt(33, "leaver"),
			{"callers", "namesake"}:  tokenAt(50, "leaver"),
			{"callers", "admin"}:     tokenAt(20, "root"),
		},
		map[uint64]string{900: "put task job"})
	keys, p := repeated(former, present)
	if !slices.Equal(keys, []string{"by-id", "by-name", "join"}) || !p.isUnknown {
		t.Errorf("it revokes %q, after %+v", keys, p)
	}
}

// The former catalog has followed its group, and so has an action from after the parting.
func TestAFollowedActionIsNoCommonPast(t *testing.T) {
	for name, tt := range map[string]struct {
		actions      map[uint64]string
		hasForgotten bool
	}{
		"the former log was empty":     {actions: map[uint64]string{41: "post auth_tokens root", 51: "put role clerk", 90: "put task a"}},
		"the present log begins there": {actions: map[uint64]string{90: "put task a"}, hasForgotten: true},
	} {
		former := withAudit(map[rowKey]right{{"roles", "clerk"}: {written: 10, document: "wide"}}, map[uint64]string{90: "put task a"})
		present := withAudit(
			map[rowKey]right{{"roles", "clerk"}: {revision: 50, written: 50, document: "narrow"}, {"callers", "admin"}: tokenAt(40, "root")}, tt.actions)
		former.hasAllActions, present.hasAllActions = true, !tt.hasForgotten
		if keys, p := repeated(former, present); keys != nil || !p.isUnknown {
			t.Errorf("%s: it changes %q, after %+v", name, keys, p)
		}
	}
}

// Without authentication, the audit log has only some actions.
func TestAGapInTheAuditLogHidesNoRevocationAfterARecovery(t *testing.T) {
	actions := map[uint64]string{20: "put role clerk"}
	former, present := withAudit(nil, actions), withAudit(map[rowKey]right{{"tokens", "join"}: tokenAt(100, "")}, actions)
	former.timeline, present.timeline = rivals()
	present.recoveries = map[int64]recovery{1: {revision: 300}}
	p := partingOf(former, present, false)
	if lost, _ := lostRevocations(former, present, p); len(lost) != 1 || !p.isUnknown {
		t.Errorf("got %+v, after %+v", lost, p)
	}
}

func TestARevocationThatBothHaveHitsNoNamesake(t *testing.T) {
	actions := map[uint64]string{20: "delete auth_token root"}
	clockIsBehind := right{written: 50, made: timeOf(15), name: "root"}
	if keys, _ := repeated(withAudit(nil, actions), withAudit(map[rowKey]right{{"callers", "admin"}: clockIsBehind}, actions)); keys != nil {
		t.Errorf("it revokes %q", keys)
	}
}

func TestATokenFromAfterARecoveryIsANamesake(t *testing.T) {
	former := withAudit(nil, map[uint64]string{400: "delete auth_token root"}) // its majority has gone on
	present := withAudit(map[rowKey]right{{"callers", "admin"}: {written: 1_000_310, made: timeOf(310), name: "root"}}, nil)
	present.recoveries = map[int64]recovery{1: {revision: 300, made: timeOf(305)}}
	if keys, _ := repeated(former, present); keys != nil {
		t.Errorf("it revokes %q", keys)
	}
}

// A node records an action again if the catalog has lost the record. That doesn't repeat the action.
func TestARepeatedRecordIsNoRepeatedRevocation(t *testing.T) {
	former, present := withAudit(nil, nil), withAudit(map[rowKey]right{{"callers", "id"}: tokenAt(10, "leaver")}, nil)
	former.decisions["same"] = decision{action: "delete auth_token leaver", revision: 30, asked: timeOf(29)}
	present.decisions["same"] = decision{action: "delete auth_token leaver", revision: 35, asked: timeOf(29)}
	keys, p := repeated(former, present)
	if listed := lostActions(former, present, p); len(keys) != 1 || len(listed) != 1 {
		t.Errorf("it revokes %q, and lists %q", keys, listed)
	}
}

func TestALogThatHasForgottenNothingIsComparedFromItsBeginning(t *testing.T) {
	former := withAudit(nil, map[uint64]string{90: "put task a", 95: "put task b"})
	present := withAudit(nil, map[uint64]string{41: "post auth_tokens root", 90: "put task a"})
	former.hasAllActions = true
	if got := lastSharedAction(former, present); got != 0 {
		t.Errorf("got revision %d", got)
	}
}
