package catalog

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"time"
)

// tokenCounter tells whether nodes need a token to join: 1, or 0; without a row it was
// never decided.
const tokenCounter = "join_token"

// JoinToken is a token by which nodes join. Only its hash is kept.
type JoinToken struct {
	ID, hash string
	Created  time.Time
	Expires  int64 // Unix milliseconds; 0: never
}

// Expired tells whether a token's time is over. Only the node that lets others in asks its
// clock.
func (t *JoinToken) Expired(now time.Time) bool {
	return t.Expires != 0 && now.UnixMilli() >= t.Expires
}

// HashToken is what is kept of a token, and its id: a name by which it can be taken
// away, that does not help to guess it.
func HashToken(token string) (id, hash string) {
	sum := sha256.Sum256([]byte("lockstep join token\n" + token))
	hash = hex.EncodeToString(sum[:])
	return hash[:tokenIDLetters], hash
}

// JoinRefusal tells why a node that is new to the cluster may not join it; empty: it may.
func (c *Catalog) JoinRefusal(token string, now time.Time) (refused string) {
	if !c.TokenRequired {
		return ""
	}
	const remedy = "lockstep node token create at any member makes one; start the node with --join-token TOKEN"
	if token == "" {
		return "this cluster lets nodes in that have a join token: " + remedy
	}
	_, hash := HashToken(token)
	expired := false
	for i := range c.Tokens {
		if subtle.ConstantTimeCompare([]byte(hash), []byte(c.Tokens[i].hash)) == 1 {
			if !c.Tokens[i].Expired(now) {
				return ""
			}
			expired = true
		}
	}
	if expired {
		return "the time of the join token is over: " + remedy
	}
	return "the join token is not one of this cluster's: " + remedy
}
