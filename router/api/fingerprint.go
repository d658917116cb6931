package api

import (
	"crypto/sha256"
	"encoding/hex"
)

// fingerprintBytes is too small to give a random credential away: one in 65,536 of all texts has the
// same fingerprint. A comparison misses a change equally seldom. A value as short as a PIN can be guessed.
const fingerprintBytes = 2

// Fingerprint returns what the role config-reader sees in place of a variable, a header or the path of a
// consumer's URL. It ends like other hidden values, so commands refuse to store it.
func Fingerprint(value string) string {
	sum := sha256.Sum256([]byte("hidden value\n" + value))
	return hex.EncodeToString(sum[:fingerprintBytes]) + "/(hidden)"
}
