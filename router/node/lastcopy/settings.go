package lastcopy

import (
	"fmt"
	"time"
)

// DefaultReplaceAfter is long enough to restart a node or a network switch.
const DefaultReplaceAfter = time.Minute

// MinReplaceAfter keeps a short delay from replacing a replica, which would then need a full
// snapshot.
const MinReplaceAfter = time.Second

// Settings has the group settings last_copy and replace_after.
type Settings struct {
	Serve        bool
	ReplaceAfter time.Duration
}

// ParseSettings parses last_copy and replace_after. An empty value means the default.
func ParseSettings(lastCopy, replaceAfter string) (Settings, error) {
	s := Settings{ReplaceAfter: DefaultReplaceAfter}
	switch lastCopy {
	case "", "stop":
	case "serve":
		s.Serve = true
	default:
		return s, fmt.Errorf("last_copy is %q: use stop or serve", lastCopy)
	}
	if replaceAfter == "" {
		return s, nil
	}
	d, err := time.ParseDuration(replaceAfter)
	if err != nil || d < MinReplaceAfter {
		return s, fmt.Errorf("replace_after is %q: use a duration of at least %s, such as 60s", replaceAfter, MinReplaceAfter)
	}
	s.ReplaceAfter = d
	return s, nil
}
