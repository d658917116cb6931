package access

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// A session may name a user. Its caller then has a name of its own ([UserCaller]), so all that belongs
// to a caller belongs to that user: ids, outcomes, holds, imports, uploads and delayed calls.

// The limits of users.
const (
	MaxUserBytes   = 256 // enough for every email address
	MaxClaimsBytes = 1 << 10
	// MaxIssuerBytes limits the name of a token that names users. The rest of a caller's name is for them.
	MaxIssuerBytes = 40
)

// User is whom a session stands for. Only the application knows its users.
type User struct {
	Name   string
	Claims string // a JSON object without nulls, or empty
	// Inspected says that an admin looks at the group as this user. The session then changes nothing.
	Inspected bool
	// These limits come on top of the token's. Only routers enforce them. 0 means none.
	Rate, Concurrency, Cost int
}

// NewUser checks a user's name and claims. claims is JSON, or nil.
func NewUser(name string, claims []byte) (User, error) {
	u := User{Name: name}
	if name == "" || len(name) > MaxUserBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return u, fmt.Errorf("user: write 1 to %d bytes of text without control characters, such as an email address", MaxUserBytes)
	}
	if claims == nil {
		return u, nil
	}
	object, err := value.FromJSON(claims)
	if err != nil || object.Kind() != value.Map {
		return u, errors.New(`claims: write an object, such as {"tenant": "acme"}`)
	}
	if u.Claims = string(value.AppendJSON(nil, object)); len(u.Claims) > MaxClaimsBytes {
		return u, fmt.Errorf("claims: they have %d bytes, and at most %d fit into each request; let the role look up the rest", len(u.Claims), MaxClaimsBytes)
	}
	for dec := json.NewDecoder(strings.NewReader(u.Claims)); ; {
		if token, err := dec.Token(); err != nil {
			return u, nil
		} else if token == nil || token == "" {
			return u, errors.New("claims: none may be null or empty, because it would match the rows without a value; leave it out")
		}
	}
}

// suffix returns the end of a session's TokenID. It must fit into an HTTP header.
func (u User) suffix() string {
	if u.Name == "" {
		return ""
	}
	inspected := uint64(0)
	if u.Inspected {
		inspected = 1
	}
	raw := record.AppendNumbers(record.AppendTexts(nil, u.Name, u.Claims), inspected, uint64(u.Rate), uint64(u.Concurrency), uint64(u.Cost))
	return "/" + base64.RawURLEncoding.EncodeToString(raw)
}

// decodeUser returns the zero value for text that suffix didn't write.
func decodeUser(text string) User {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	d := record.NewStrictDecoder(raw)
	u := User{Name: d.TextUpTo(MaxUserBytes), Claims: d.TextUpTo(MaxClaimsBytes), Inspected: d.UpTo(1) == 1}
	u.Rate, u.Concurrency, u.Cost = int(d.UpTo(math.MaxInt)), int(d.UpTo(math.MaxInt)), int(d.UpTo(math.MaxInt))
	if err != nil || !d.Done() {
		return User{}
	}
	return u
}

// MayNameUsers reports whether a token's name leaves room for users, and keeps them apart from tasks.
func MayNameUsers(token string) bool { return len(token) <= MaxIssuerBytes && token+":" != taskPrefix }

// IsUserCaller reports whether UserCaller has made a caller's name for a user.
func IsUserCaller(name string) bool {
	return strings.Contains(name, ":") && !strings.HasPrefix(name, taskPrefix)
}

// UserCaller returns the name of a token's user as a caller, such as shop:ann@example.org. If the user's name
// is long or has other signs, its end becomes a hash. Without a user, it is the token's name.
func UserCaller(token, user string) string {
	if user == "" {
		return token
	}
	name := token + ":" + user
	odd := strings.IndexFunc(user, func(r rune) bool { return r > 'z' || !plain("a"+string(r), "-_.@") })
	if odd < 0 && len(name) <= MaxNameBytes {
		return name
	}
	if odd >= 0 {
		name = name[:len(token)+1+odd]
	}
	sum := sha256.Sum256([]byte(user))
	end := "~" + base64.RawURLEncoding.EncodeToString(sum[:16])
	return name[:min(len(name), MaxNameBytes-len(end))] + end
}

// TokenName returns the token's part of a UserCaller. It returns the names of other callers unchanged.
func TokenName(caller string) string {
	if strings.HasPrefix(caller, taskPrefix) {
		return caller
	}
	token, _, _ := strings.Cut(caller, ":")
	return token
}

// User returns the user of the caller's session, or the zero value.
func (w Who) User() User {
	_, s := SplitTokenID(w.Token)
	return s.User
}

// WithoutUser returns the id of the caller's token without the user and its claims, for records that people read.
func (w Who) WithoutUser() string {
	id, s := SplitTokenID(w.Token)
	s.User = User{}
	return s.TokenID(id)
}

// Value returns the caller with some roles as expressions see it.
func (w Who) Value(roles []string) value.Value {
	caller := program.Caller(strings.Clone(TokenName(w.Name)), roles)
	if u := w.User(); u.Name != "" {
		return program.WithUser(caller, u.Name, u.Claims)
	}
	return caller
}

// Names reports whether the holder of a role may issue a session with a user. own says that it is the
// session's role, and has the right.
func (u User) Names(held string, own bool) bool {
	return held == Admin || !u.Inspected && (held == Writer || own)
}

// mayName reports whether the token of a user's session has the right to that session in this group.
func (j *Judge) mayName(who Who) bool {
	id, s := SplitTokenID(who.Token)
	return s.User.Name == "" || slices.ContainsFunc(j.table.RolesOf(Who{Name: TokenName(who.Name), Token: id}), func(held string) bool {
		return s.User.Names(held, held == s.Role && j.parsed[held] != nil && j.parsed[held].Users)
	})
}
