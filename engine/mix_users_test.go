package engine_test

import (
	"fmt"
	"math"

	"lockstep/engine/access"
)

// mixUser is a user of root's token. Its role looks up a membership.
const mixUser = "root:uma"

const (
	memberTables = `
  members: {key: [owner, user], columns: {owner: {type: string}, user: {type: string}}}`
	// visit signs as the user only if that is a member.
	memberProcedures = `  visit:
    params: {id: int}
    steps:
      - scan: {table: members, count: true, as: count}
      - upsert: {table: signed, row: {id: params.id, claimed: "'uma'", seen: "count > 0 ? caller.user : 'no member'"}}
`
	memberRules = `
holds: true
lookups:
  membership: {table: members, key: [row.owner, caller.user]}
  joined: {table: members, key: [caller.claims.team, caller.user]}
write: [{table: own, when: membership != null}]
call: [{procedure: visit, when: joined != null}, {procedure: clear, rows: {own: membership != null}}]`
)

// tokenOf returns the id of the token of a lab's caller.
func tokenOf(by string) string {
	if by == mixUser {
		return access.Session{Role: "member", ExpiresMillis: math.MaxInt64 / 2, User: access.User{Name: "uma", Claims: `{"team":"red"}`}}.TokenID("t-root")
	}
	return "t-" + by
}

// useMembership begins or ends the user's membership, or lets the user work and trespass.
func (m *mix) useMembership() {
	member := len(m.scan("members")) > 0
	switch m.rng.IntN(5) {
	case 0:
		m.sendAnyhow("root", `{"body": "%s"}`, map[bool]string{false: "insert members {owner: 'red', user: 'uma'}", true: "delete members['red', 'uma']"}[member])
	case 1:
		v := m.sendAnyhow(mixUser, "%s", oneOf(m.rng, `{"procedure": "clear", "params": {"id": 0}}`, `{"body": "upsert own {id: 0, owner: 'red', text: ''}"}`))
		if v.Outcome.Committed {
			m.fail(ruleRights, "a user reached the row of root: %+v", v.Outcome)
		}
	default:
		body := oneOf(m.rng, "upsert own {id: %d, owner: caller.claims.team, text: ''}", "call visit(id: %d)", "later visit(id: %d) in 3s id 'visit%[1]d'")
		body = fmt.Sprintf(body, m.id())
		if o := m.sendAnyhow(mixUser, `{"body": %q}`, body).Outcome; member && o.Code == access.Code || !member && o.Committed {
			m.fail(ruleRights, "%s, as a member %t: %+v", body, member, o)
		}
	}
}
