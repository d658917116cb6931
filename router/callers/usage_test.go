package callers

import (
	"strconv"
	"testing"
	"time"

	"lockstep/engine/access"
)

func TestLimitsOfUsersComeOnTopInBoundedMemory(t *testing.T) {
	app, now := &Token{ID: "1", Name: "app", Limits: Limits{Rate: 3}}, time.Unix(1, 0)
	user := func(name string) *Token {
		return app.InSession(access.Session{Role: "member", ExpiresMillis: 1, User: access.User{Name: name, Rate: 2}})
	}
	var u Usage
	for i, c := range []struct {
		name         string
		over, ofUser bool
	}{{name: "ann"}, {name: "ann"}, {"ann", true, true}, {name: "bob"}, {"bob", true, false}} {
		if got := u.Enter(user(c.name), now); got.Limit != "" != c.over || got.OfUser != c.ofUser {
			t.Errorf("request %d: %+v", i, got)
		}
	}
	for i := range maxUsers + 10 {
		u.Enter(user(strconv.Itoa(i)), now)
	}
	full := len(u.by)
	if u.Enter(user("late"), now.Add(time.Minute)); full != maxUsers || len(u.by) > 2 {
		t.Errorf("it counted %d callers, and later %d", full, len(u.by))
	}
}
