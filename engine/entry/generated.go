package entry

import "strings"

// CodeIDUsed is the code of the error for an id that has committed, and whose outcome has ended.
const CodeIDUsed = "id_used"

const (
	decimalDigits = "0123456789"
	hexDigits     = decimalDigits + "abcdef"
	base64Digits  = decimalDigits + "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"
)

// IsGenerated reports whether a key has exactly a form that Lockstep's own programs make of random bits.
// They repeat such a key only during one call, so a group needn't remember it for good.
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
	if rest, ok := strings.CutPrefix(key, "c-"); ok { // the clients
		return cutDigits(rest, 22, base64Digits)
	}
	if rest, ok := strings.CutPrefix(key, "console-"); ok {
		return cutDigits(rest, 24, hexDigits)
	}
	if rest, ok := strings.CutPrefix(key, "receive-"); ok { // the further tries of a receive that waits
		return cutDigits(rest, 64, hexDigits)
	}
	rest, ok = cutDigits(key, 12, hexDigits) // a node that forwards a request
	if !ok || !strings.HasPrefix(rest, "-") {
		return "", false
	}
	return cutDigits(rest[1:], 16, hexDigits)
}

func cutDigits(text string, count int, digits string) (rest string, ok bool) {
	if len(text) < count || !consistsOf(text[:count], digits) {
		return "", false
	}
	return text[count:], true
}

func consistsOf(text, digits string) bool { return strings.TrimLeft(text, digits) == "" }
