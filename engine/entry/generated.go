package entry

import (
	"strconv"
	"strings"
)

// CodeIDUsed is the code of the error for an id that has committed, and whose outcome has ended.
const CodeIDUsed = "id_used"

const (
	decimalDigits = "0123456789"
	hexDigits     = decimalDigits + "abcdef"
	base64Digits  = decimalDigits + "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"
)

// IsGenerated reports whether a key has exactly a form that Lockstep's own programs make of random bits.
// A group needn't remember such a key for good, because routers refuse a late repeat by its time (GeneratedAt).
// The forms are part of the meaning of the log.
func IsGenerated(key string) bool {
	rest, ok := cutRandomStem(key)
	if !ok || rest == "" {
		return ok
	}
	// Streams number their lines, and scripts their transactions.
	isNumbered := rest[0] == '-' || rest[0] == '.'
	return isNumbered && len(rest) > 1 && consistsOf(rest[1:], decimalDigits)
}

// cutRandomStem returns what follows the random part of a generated key.
func cutRandomStem(key string) (rest string, ok bool) {
	if _, rest, ok := cutTimedStem(key); ok {
		return rest, true
	}
	if rest, ok := strings.CutPrefix(key, "c-"); ok { // the clients before version 0.2.0
		return cutDigits(rest, 22, base64Digits)
	}
	if rest, ok := strings.CutPrefix(key, "console-"); ok {
		return cutDigits(rest, 24, hexDigits)
	}
	if rest, ok := strings.CutPrefix(key, "receive-"); ok { // the further tries of a receive that waits
		return cutDigits(rest, 64, hexDigits)
	}
	const nodeDigits = 12 // a node that forwards a request
	if len(key) <= nodeDigits || key[nodeDigits] != '-' || !consistsOf(key[:nodeDigits], hexDigits) {
		return "", false
	}
	return cutDigits(key[nodeDigits+1:], 16, hexDigits)
}

// cutTimedStem reads "c-", the Unix time in ten digits, a dash and 16 random characters.
func cutTimedStem(key string) (seconds, rest string, ok bool) {
	const timeDigits, randomDigits = 10, 16
	timed, hasPrefix := strings.CutPrefix(key, "c-")
	if !hasPrefix {
		return "", "", false
	}
	rest, hasTime := cutDigits(timed, timeDigits, decimalDigits)
	rest, hasDash := strings.CutPrefix(rest, "-")
	if !hasTime || !hasDash {
		return "", "", false
	}
	rest, ok = cutDigits(rest, randomDigits, base64Digits)
	return timed[:timeDigits], rest, ok
}

// GeneratedAt returns when a generated key was made, in Unix seconds by its maker's clock. ok is false if the key doesn't tell.
// A numbered key doesn't, because its script may have run for long.
func GeneratedAt(key string) (seconds int64, ok bool) {
	digits, rest, ok := cutTimedStem(key)
	if !ok || rest != "" {
		return 0, false
	}
	seconds, err := strconv.ParseInt(digits, 10, 64)
	return seconds, err == nil
}

func cutDigits(text string, count int, digits string) (rest string, ok bool) {
	if len(text) < count || !consistsOf(text[:count], digits) {
		return "", false
	}
	return text[count:], true
}

func consistsOf(text, digits string) bool { return strings.TrimLeft(text, digits) == "" }
