package access

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Session restricts a token for a short time. Nothing stores it: it is part of the token's id in
// each request ([Session.TokenID]), so execution enforces it like any other right.
type Session struct {
	Role          string // the only role; empty: all roles of the token
	ExpiresMillis int64  // Unix milliseconds; 0: this is no session

	User User // the zero value if it names none
}

// graceMillis lets a request that a router has admitted reach the log after its session has ended.
// An abort there would use up the transaction's id. Routers enforce the exact time.
const graceMillis = 60_000

// TokenID returns what stands for a token's id in the requests of the session.
func (s Session) TokenID(id string) string {
	if s.ExpiresMillis == 0 {
		return id
	}
	return id + "/" + s.Role + "/" + strconv.FormatInt(s.ExpiresMillis, 10) + s.User.suffix()
}

// SplitTokenID reverses TokenID. It returns other text unchanged, and no token has that id.
func SplitTokenID(text string) (id string, s Session) {
	id, rest, ok := strings.Cut(text, "/")
	if !ok {
		return text, Session{}
	}
	role, expires, _ := strings.Cut(rest, "/")
	expires, encoded, named := strings.Cut(expires, "/")
	millis, err := strconv.ParseInt(expires, 10, 64)
	s = Session{Role: role, ExpiresMillis: millis}
	if named {
		s.User = decodeUser(encoded)
	}
	if err != nil || millis <= 0 || millis > math.MaxInt64-graceMillis || named && (s.User.Name == "" || role == "") {
		return text, Session{}
	}
	return id, s
}

// Expiry returns when the session ends, if its token expires at tokenMillis (0: never).
func (s Session) Expiry(tokenMillis int64) int64 {
	if tokenMillis == 0 {
		return s.ExpiresMillis
	}
	return min(tokenMillis, s.ExpiresMillis)
}

// Includes reports whether the holder of one role may do everything that another role permits.
// Users' roles concern only data, so a writer's rights include them.
func Includes(held, role string) bool {
	return held == role || held == Admin || held == Writer && role != Operator && role != Admin
}

// restrict returns the caller with the rights of the session, if any are left.
func (s Session) restrict(c Caller) (Caller, bool) {
	s.ExpiresMillis += graceMillis
	c.ExpiresMillis = s.Expiry(c.ExpiresMillis)
	if s.Role == "" {
		return c, true
	}
	if !slices.ContainsFunc(c.Roles, func(held string) bool { return Includes(held, s.Role) }) {
		return Caller{}, false
	}
	c.Roles = []string{s.Role}
	return c, true
}

// HeldRoles returns the caller's roles as procedures see them. A session's role is among them only
// if its token has that very role, because a procedure may demand it even of a writer.
func (t *Table) HeldRoles(who Who) []string {
	roles := t.RolesOf(who)
	if id, s := SplitTokenID(who.Token); s.Role != "" && !slices.Contains(t.RolesOf(Who{Name: TokenName(who.Name), Token: id}), s.Role) {
		return nil
	}
	return roles
}
