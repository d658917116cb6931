package access

import (
	"fmt"
	"testing"

	"lockstep/engine/lang"
)

const roomSchema = `
tables:
  bookings: {key: [day, user], columns: {day: {type: int}, user: {type: string}}}
  notes: {key: [day], columns: {day: {type: int}}}
procedures:
  book:
    body: |
      each other in table bookings prefix [1]:
        require other.user == caller.user else taken
      upsert bookings {day: 1, user: caller.user}
  count: {body: "scan bookings count as n\nreturn n"}
  note: {body: "call count() as n\nupsert notes {day: n}"}
  cancel: {body: "delete bookings[1, caller.user]"}
  hidden: {private: true, body: "call book()"}
  soon: {body: "later hidden() in 1s id 'a' run_as caller"}
  unbound: {body: "later hidden() in 1s id 'a'"}`

func TestAdviceNeverHidesRowsFromACheck(t *testing.T) {
	s := board(t, lang.NewestVersion, roomSchema)
	const (
		rows   = ", rows: {bookings: row.user == caller.user}"
		writes = ", writes: {bookings: row.user == caller.user}"
		blind  = "hides rows of bookings from its scan, so a check can miss a conflict; "
	)
	for call, want := range map[string][]string{
		"book":                 {"; give the call writes: {bookings: CONDITION}, with"},
		"count":                {"; give the call rows: {bookings: CONDITION}, or"},
		"cancel":               {"; give the call rows: {bookings: CONDITION}, or"},
		"note":                 {"; limit the params of its scan of bookings"},
		"book" + writes:        nil,
		"count" + rows:         nil,
		"cancel" + rows:        nil,
		"book" + rows:          {blind + `move it from rows to writes, or add writes: {bookings: "true"} if`},
		"book" + rows + writes: {blind},
		"soon" + rows:          {blind},
		"note" + rows:          {blind + "remove it from rows"},
		"count" + writes:       {"reaches all rows of bookings"},
		"unbound" + writes:     {"hidden will run as the group"},

		"book" + rows + ", writes: {bookings: 'true'}": nil,
		"note" + rows + ", writes: {bookings: 'true'}": nil,
	} {
		rules := fmt.Sprintf("read: [{table: bookings, when: row.user == caller.user}]\ncall: [{procedure: %s}]", call)
		wantEach(t, call, breachesOf(roleWith(t, rules), s), want)
	}
}

func TestAMistakeUnderWritesVoidsTheRule(t *testing.T) {
	s := board(t, lang.NewestVersion, roomSchema)
	for writes, want := range map[string]string{"rooms: 'true'": "call[0].writes.rooms", "bookings: row.usr == ''": "call[0].writes.bookings"} {
		r := roleWith(t, "call: [{procedure: book, writes: {"+writes+"}}]")
		wantEach(t, writes, r.Check(s, s.Env()), []string{want})
		if has := compile(r, s, s.Env(), nil); has.call != nil {
			t.Errorf("%s permits %+v", writes, has.call)
		}
	}
}
