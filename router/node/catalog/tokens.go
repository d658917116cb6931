package catalog

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"time"
)

// tokenIDLength is the length of a join token's id, a prefix of its hash. Collisions within a
// cluster are unlikely.
const tokenIDLength = 8

// tokenCounter is 1 if nodes need a token to join, 0 if not, and missing if that was never set.
const tokenCounter = "join_token"

// JoinToken lets nodes join. Only its hash is stored.
type JoinToken struct {
	ID, hash string
	Created  time.Time
	Expires  int64 // Unix milliseconds; 0: never
}

// Expired reports whether the token has expired. Only the admitting node's clock counts.
func (t *JoinToken) Expired(now time.Time) bool {
	return t.Expires != 0 && now.UnixMilli() >= t.Expires
}

// HashToken returns a token's hash and its id. The id names the token for revocation and doesn't
// help to guess it.
func HashToken(token string) (id, hash string) {
	sum := sha256.Sum256([]byte("lockstep join token\n" + token))
	hash = hex.EncodeToString(sum[:])
	return hash[:tokenIDLength], hash
}

// JoinRefusal returns why a new node may not join, or "" if it may.
func (c *Catalog) JoinRefusal(token string, now time.Time) (refused string) {
	if !c.TokenRequired {
		return ""
	}
	const remedy = "lockstep node token create at any member makes one; start the node with --join-token TOKEN"
	if token == "" {
		return "this cluster requires a join token: " + remedy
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
		return "the join token has expired: " + remedy
	}
	return "the join token is not one of this cluster's: " + remedy
}
