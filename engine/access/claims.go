package access

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/record"
)

// One user may work for several tenants, which only its claims tell apart. So whatever records a user's id
// also records a digest of the claims, and refuses the id if it comes with others. The id must not count
// as new then: the request may be a retry whose claims have changed.

// CodeReused is the code of that refusal.
const CodeReused = "idempotency_key_reused"

// ClaimsDigest identifies the claims of a user, even if there are none. It is empty for other callers.
func (u User) ClaimsDigest() string {
	if u.Name == "" {
		return ""
	}
	claims := u.Claims // NewUser has sorted them
	if claims == "" {
		claims = "{}"
	}
	sum := sha256.Sum256([]byte(claims))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// ClaimsDiffer compares a recorded ClaimsDigest with that of a request. Formats before 9 record none.
// Their ids accept any claims, so that a retry still gets its outcome after the format is raised.
func ClaimsDiffer(recorded, sent string) bool { return recorded != "" && recorded != sent }

// OtherClaims refuses an id whose claims differ. what names the id.
func OtherClaims(what string) *program.Abort {
	return &program.Abort{Code: CodeReused, Message: "this user has sent " + what + " with other claims; retry with those claims, or use another id for new work"}
}

// Actor is a caller as far as that tells tenants apart.
type Actor struct {
	Name   string
	Claims string // see ClaimsDigest
}

// Actor returns the caller without its token.
func (w Who) Actor() Actor { return Actor{Name: w.Name, Claims: w.User().ClaimsDigest()} }

func (a Actor) isUser() bool { return a.Claims != "" }

// RunsAsAnother reports whether a delayed call runs as another caller or with other claims, and one of the two is a user.
func RunsAsAnother(stored string, by Actor) bool {
	if AsGroup(stored) {
		return false
	}
	owner := ActorOf(stored)
	return owner != by && (owner.isUser() || by.isUser())
}

// BelongsToAnother reports whether a delayed call runs as, or was caused by, somebody else than a user or a caller
// with a custom role. For a user, that includes the calls of the group and of writers, which may be for another tenant.
func BelongsToAnother(stored string, by Actor) bool {
	if owner := ActorOf(stored); owner != (Actor{}) {
		return owner != by
	}
	causeIsLost := strings.HasPrefix(stored, boundedGroup) // format 8 didn't record it, and it may be this user
	return by.isUser() && !causeIsLost
}

// CausesDiffer reports whether two delayed calls are known to belong to different callers.
func CausesDiffer(stored, other string) bool {
	a, b := ActorOf(stored), ActorOf(other)
	return a != b && a != Actor{} && b != Actor{}
}

// ActorOf returns the caller that a delayed call runs as, or else the one that has caused it, if that is known.
func ActorOf(stored string) Actor {
	if AsGroup(stored) {
		cause, _ := CauseOf(stored)
		return cause
	}
	sender, _, _ := SplitSender(stored) // a damaged sender is nobody's
	d := record.NewStrictDecoder([]byte(sender))
	return Who{Name: d.Text(), Token: d.Text()}.Actor()
}
