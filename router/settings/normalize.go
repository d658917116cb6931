package settings

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"lockstep/router/units"
)

// Normalize rewrites what people write (30d, SERVE) in the form that is stored (720h, serve). Nodes
// of every version read that form. Wrong values stay as they are, for Parse to report.
func Normalize(given map[string]any) {
	for key, v := range given {
		if text, ok := v.(string); ok {
			given[key] = normal(key, text)
		}
	}
}

// normalJSON is Normalize for one value.
func normalJSON(key string, raw json.RawMessage) json.RawMessage {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		return raw
	}
	out, _ := json.Marshal(normal(key, text)) // a string or a number can't fail
	return out
}

func normal(key, text string) any {
	switch key {
	case "last_copy", KeyMoves, KeyUsedIDs:
		return strings.ToLower(strings.TrimSpace(text))
	case "heartbeat_retries", KeyTimersPerSecond:
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
	case "replace_after", "heartbeat", "heartbeat_timeout", "key_retention", KeyHealAfter, KeyEraseEvery:
		if _, err := time.ParseDuration(text); err == nil {
			return text
		}
		if d, err := units.Duration(text); err == nil {
			return Span(d)
		}
	}
	return text
}
