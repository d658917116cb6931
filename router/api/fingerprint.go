package api

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"
)

// An export writes the values of tasks and consumers into files, unless they look like credentials. The role
// config-reader can compare exactly those values with its files, and learns nothing about the others.

var (
	secretName = regexp.MustCompile(`^KEY$|(?i)passw|passphrase|secret|token|credential|cookie|authorization|` +
		`(^|[^a-z])(pass|pwd?|auth|dsn)$|(^|[^a-z])(pin|otp)($|[^a-z])|[a-z][-_]?key$`)
	// secretText finds a URL with a user or a query, an assignment, and the value of Authorization.
	secretText = regexp.MustCompile(`(?i)://[^/\s]*@|^https?://.*\?.|(pass|pwd|secret|token|key)\w*=.|\b(bearer|basic) \S`)
	longWord   = regexp.MustCompile(`[A-Za-z0-9]{20,}|(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

// LooksSecret guesses whether a variable, argument or URL is a credential. name is its key, or the flag before it.
func LooksSecret(name, text string) bool {
	if text == "" {
		return false
	}
	for _, word := range longWord.FindAllString(text, -1) {
		if strings.ContainsAny(word, "0123456789") { // probably random
			return true
		}
	}
	return secretName.MatchString(name) || secretText.MatchString(text)
}

// HeaderLooksSecret is LooksSecret for a header's value. Most are credentials, unless they name one of the nodes' secrets.
func HeaderLooksSecret(text string) bool { return !strings.Contains(text, "${") }

// fingerprintBytes is too small to give a long credential away that wasn't recognized. A short one can be
// guessed, but an export would show that too. A comparison misses one change in 65,536.
const fingerprintBytes = 2

// Fingerprint returns what the role config-reader sees in place of a value that doesn't look secret.
// It ends like other hidden values, so commands refuse to store it.
func Fingerprint(value string) string {
	sum := sha256.Sum256([]byte("hidden value\n" + value))
	return hex.EncodeToString(sum[:fingerprintBytes]) + "/(hidden)"
}
