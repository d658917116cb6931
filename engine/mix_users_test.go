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
  members: {key: [owner, user], columns: {owner: {type: string}, user: {type: string}}}
  bookings: {key: [day, user], columns: {day: {type: int}, user: {type: string}}}`
	// visit signs as the user only if that is a member.
	memberProcedures = `  visit:
    parts: true
    params: {id: int}
    steps:
      - scan: {table: members, count: true, as: count}
      - upsert: {table: signed, row: {id: params.id, claimed: "'uma'", seen: "count > 0 ? caller.user : 'no member'"}}
  book:
    parts: true
    params: {day: int, user: string}
    steps:
      - scan: {table: bookings, prefix: [params.day], count: true, as: count}
      - if: {expr: count == 0, then: [{insert: {table: bookings, row: {day: params.day, user: params.user}}}]}
`
	memberRules = `
holds: true
lookups:
  membership: {table: members, key: [row.owner, caller.user]}
  joined: {table: members, key: [caller.claims.team, caller.user]}
write: [{table: own, when: membership != null}]
call: [{procedure: visit, when: joined != null}, {procedure: clear, rows: {own: membership != null}}]`
	guestRules = `call: [{procedure: book, writes: {bookings: row.user == caller.name}}]`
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

// bookRoom lets a guest compete with root for a day, and try to book in another's name.
func (m *mix) bookRoom() {
	by, user := "guest", oneOf(m.rng, "guest", "guest", "forged", "root")
	if user == "root" {
		by = user
	}
	call := fmt.Sprintf("book(day: %d, user: '%s')", m.step/40, user)
	if user != "forged" && m.rng.IntN(3) == 0 {
		m.sendAnyhow(by, `{"body": "later %s in 3s id 'book%d'"}`, call, m.id())
	} else if o := m.sendAnyhow(by, `{"body": "call %s"}`, call).Outcome; user != "forged" && o.Code == access.Code {
		m.fail(ruleRights, "%s was refused: %+v", call, o)
	}
	booked := map[any]bool{}
	for _, row := range m.scan("bookings") {
		if booked[row["day"]] || row["user"] == "forged" {
			m.fail(ruleRights, "a day was booked twice, or in another's name: %v", row)
		}
		booked[row["day"]] = true
	}
}
