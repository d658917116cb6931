package callers

import "regexp"

// secrets matches tokens of all kinds, also those that were cut short after their first digits.
var secrets = regexp.MustCompile(secretPrefix + `(?:[0-9a-f]{12}_[0-9a-f]+|(?:session|task)_[\w-]{24,}(?:\.[\w-]*)?)`)

// Redact removes the tokens from a text that goes to a log. A user may have typed one in place of a name.
func Redact(text string) string { return secrets.ReplaceAllLiteralString(text, "[token]") }
