package settings

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"lockstep/policy/supervision"
	"lockstep/router/windows"
)

// Values of last_copy: what a group does if it loses one copy after the other.
const (
	// LastCopyStop: updates need a majority of the configured copies.
	LastCopyStop = "stop"
	// LastCopyServe: unavailable copies are replaced by witnesses on free nodes, so that even the
	// last copy accepts updates (patent, paragraphs 35 and 36).
	LastCopyServe = "serve"
)

// KeyTimersPerSecond names the setting that older nodes don't know.
const KeyTimersPerSecond = "timers_per_second"

// Limits.
const (
	// Several heartbeats must be missing before a copy is replaced.
	minReplaceAfter = time.Second
	maxReplaceAfter = 31 * 24 * time.Hour
	// Clients need their keys for a while to retry. Their outcomes need disk space.
	minKeyRetention = time.Minute
	maxKeyRetention = 31 * 24 * time.Hour
	// No group makes more calls than this.
	maxTimersPerSecond = 1_000_000
	// MaxBytes limits the JSON object.
	MaxBytes = 16 << 10
)

// Settings has all settings of a group.
type Settings struct {
	LastCopy     string
	ReplaceAfter time.Duration
	Supervision  supervision.Config
	KeyRetention time.Duration
	UsedIDs      string
	// EraseEvery is the time between two erasures, or 0.
	EraseEvery time.Duration
	// Moves says which copies move by themselves. HealAfter is how long a node must be silent for that.
	Moves     string
	HealAfter time.Duration
	// TimersPerSecond limits delayed calls and runs of schedules together.
	TimersPerSecond int
	Files           Files
	// Quota limits the group's size in bytes, or is 0.
	Quota int64
	// Windows is nil if there are none. WindowsText is the setting as it was written.
	Windows     *windows.Windows
	WindowsText json.RawMessage
}

// Defaults returns the settings of a group that sets none.
func Defaults() Settings {
	return Settings{
		LastCopy: LastCopyStop, ReplaceAfter: time.Minute, Supervision: supervision.Defaults(), KeyRetention: 24 * time.Hour,
		Moves: MovesManual, HealAfter: defaultHealAfter,
		UsedIDs:         UsedIDsKeep,
		TimersPerSecond: 20_000, Files: Files{Quota: 100 << 30, Folders: map[string]Folder{}},
	}
}

// Problem is an error in a setting.
type Problem struct {
	Pointer string // JSON pointer (RFC 6901)
	Detail  string
}

// form reads and formats one setting.
type form struct {
	key  string
	read func(raw json.RawMessage, s *Settings) error
	show func(s *Settings) any
}

func forms() []form {
	return []form{
		{"last_copy", func(raw json.RawMessage, s *Settings) error {
			return oneOf(raw, &s.LastCopy, LastCopyStop, LastCopyServe)
		}, func(s *Settings) any { return s.LastCopy }},
		{"replace_after", func(raw json.RawMessage, s *Settings) error {
			return span(raw, &s.ReplaceAfter, minReplaceAfter, maxReplaceAfter)
		}, func(s *Settings) any { return Span(s.ReplaceAfter) }},
		{KeyMoves, func(raw json.RawMessage, s *Settings) error {
			return oneOf(raw, &s.Moves, MovesManual, MovesHeal, MovesBalance)
		}, func(s *Settings) any { return s.Moves }},
		{KeyHealAfter, func(raw json.RawMessage, s *Settings) error {
			return span(raw, &s.HealAfter, minHealAfter, maxHealAfter)
		}, func(s *Settings) any { return Span(s.HealAfter) }},
		{"heartbeat", func(raw json.RawMessage, s *Settings) error {
			return span(raw, &s.Supervision.Interval, supervision.MinInterval, supervision.MaxInterval)
		}, func(s *Settings) any { return Span(s.Supervision.Interval) }},
		{"heartbeat_timeout", func(raw json.RawMessage, s *Settings) error {
			return span(raw, &s.Supervision.Timeout, supervision.MinInterval, supervision.MaxTimeout)
		}, func(s *Settings) any { return Span(s.Supervision.Timeout) }},
		{"heartbeat_retries", func(raw json.RawMessage, s *Settings) error {
			if err := json.Unmarshal(raw, &s.Supervision.Retries); err != nil || s.Supervision.Retries < 1 || s.Supervision.Retries > supervision.MaxRetries {
				return fmt.Errorf("a whole number from 1 to %d is wanted", supervision.MaxRetries)
			}
			return nil
		}, func(s *Settings) any { return s.Supervision.Retries }},
		{"key_retention", func(raw json.RawMessage, s *Settings) error {
			return span(raw, &s.KeyRetention, minKeyRetention, maxKeyRetention)
		}, func(s *Settings) any { return Span(s.KeyRetention) }},
		{KeyUsedIDs, func(raw json.RawMessage, s *Settings) error {
			return oneOf(raw, &s.UsedIDs, UsedIDsKeep, UsedIDsForget)
		}, func(s *Settings) any { return s.UsedIDs }},
		{KeyEraseEvery, readEraseEvery, showEraseEvery},
		{KeyTimersPerSecond, func(raw json.RawMessage, s *Settings) error {
			if err := json.Unmarshal(raw, &s.TimersPerSecond); err != nil || s.TimersPerSecond < 1 || s.TimersPerSecond > maxTimersPerSecond {
				return fmt.Errorf("a whole number from 1 to %d is wanted; lockstep schedule pause stops timers", maxTimersPerSecond)
			}
			return nil
		}, func(s *Settings) any { return s.TimersPerSecond }},
		{KeyQuota, readGroupQuota, showGroupQuota},
		{KeyFileQuota, func(raw json.RawMessage, s *Settings) error {
			return readQuota(raw, &s.Files.Quota)
		}, func(s *Settings) any { return size(s.Files.Quota) }},
		{KeyFileFolders, readFolders, func(s *Settings) any { return s.Files.Folders }},
		{"update_windows", nil, func(s *Settings) any { // read by readWindows, which may find several problems
			if s.WindowsText == nil {
				return []string{}
			}
			return s.WindowsText
		}},
	}
}

// Names returns the names of all settings.
func Names() []string {
	var out []string
	for _, f := range forms() {
		out = append(out, f.key)
	}
	return out
}

// Parse reads an object of settings, which may be empty or null. Invalid and unknown keys are
// reported as problems and get their defaults. So settings that a later version wrote are used as
// far as possible, while requests with problems can be refused.
func Parse(raw []byte) (Settings, []Problem) {
	s := Defaults()
	if len(bytes.TrimSpace(raw)) == 0 {
		return s, nil
	}
	if len(raw) > MaxBytes {
		return s, []Problem{{"", fmt.Sprintf("%d bytes; at most %d are taken", len(raw), MaxBytes)}}
	}
	var given map[string]json.RawMessage
	if err := json.Unmarshal(raw, &given); err != nil {
		return s, []Problem{{"", "an object of settings is wanted"}}
	}
	var problems []Problem
	all := forms()
	for _, key := range slices.Sorted(maps.Keys(given)) {
		i := slices.IndexFunc(all, func(f form) bool { return f.key == key })
		if i < 0 {
			problems = append(problems, Problem{"/" + escape(key), "there is no such setting; there are " + strings.Join(Names(), ", ")})
			continue
		}
		if string(given[key]) == "null" {
			continue // means the default
		}
		if key == "update_windows" {
			problems = append(problems, readWindows(given[key], &s)...)
			continue
		}
		before := s
		if err := all[i].read(given[key], &s); err != nil {
			s = before
			problems = append(problems, Problem{"/" + key, err.Error()})
		}
	}
	if err := s.Supervision.Validate(); err != nil {
		s.Supervision = supervision.Defaults()
		if len(problems) == 0 {
			problems = append(problems, Problem{"/heartbeat_timeout", err.Error()})
		}
	}
	if s.LastCopy == LastCopyServe && s.Moves != MovesManual {
		problems = append(problems, Problem{"/" + KeyMoves, movesBesideWitnesses(s.Moves)})
		s.Moves = MovesManual
	}
	return s, problems
}

// Merge changes the keys in change and keeps the others. Null resets a key to its default. The
// result is checked as a whole.
func Merge(before, change []byte) ([]byte, []Problem) {
	var old, next map[string]json.RawMessage
	if len(bytes.TrimSpace(before)) > 0 {
		if err := json.Unmarshal(before, &old); err != nil {
			return nil, []Problem{{"", "the group's present settings can't be read"}}
		}
	}
	if err := json.Unmarshal(change, &next); err != nil {
		return nil, []Problem{{"", "an object of settings is wanted"}}
	}
	merged := map[string]json.RawMessage{}
	maps.Copy(merged, old)
	for key, v := range next {
		if string(v) == "null" {
			if !slices.Contains(Names(), key) {
				merged[key] = v // Parse reports that there is no such setting
				continue
			}
			delete(merged, key)
			continue
		}
		merged[key] = normalJSON(key, v)
	}
	raw, err := json.Marshal(merged) // keys are sorted, so equal settings have equal text
	if err != nil {
		return nil, []Problem{{"", err.Error()}}
	}
	if _, problems := Parse(raw); problems != nil {
		return nil, problems
	}
	return raw, nil
}

// MarshalJSON includes defaults, except those of used_ids and quota.
func (s Settings) MarshalJSON() ([]byte, error) {
	out := map[string]any{}
	for _, f := range forms() {
		out[f.key] = f.show(&s)
	}
	if !s.ForgetsIDs() { // earlier releases would refuse the key, or write files that they can't read
		delete(out, KeyUsedIDs)
	}
	if s.Quota == 0 { // likewise
		delete(out, KeyQuota)
	}
	if s.Moves == "" { // see WithoutMoves
		delete(out, KeyMoves)
		delete(out, KeyHealAfter)
		delete(out, KeyEraseEvery)
	}
	return json.Marshal(out)
}

// Differences returns the names of the settings that differ, in order.
func Differences(a, b Settings) (names []string) {
	for _, f := range forms() {
		if !sameValue(f.show(&a), f.show(&b)) {
			names = append(names, f.key)
		}
	}
	return names
}

// sameValue compares the JSON of two values, ignoring spaces and the order of keys.
func sameValue(a, b any) bool {
	var values [2]any
	for i, v := range []any{a, b} {
		raw, err := json.Marshal(v)
		if err != nil || json.Unmarshal(raw, &values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}

// Span formats a duration as users write it: 24h, 60s, 100ms.
func Span(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// readWindows reads update_windows with package windows.
func readWindows(raw json.RawMessage, s *Settings) (problems []Problem) {
	w, wrong := windows.Parse(raw)
	for _, p := range wrong {
		problems = append(problems, Problem{"/update_windows" + p.Pointer, p.Detail})
	}
	if wrong == nil {
		s.Windows, s.WindowsText = w, raw
	}
	return problems
}

func span(raw json.RawMessage, into *time.Duration, least, most time.Duration) error {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		return fmt.Errorf("a duration as text is wanted, such as \"%s\"", Span(least))
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < least || d > most {
		return fmt.Errorf("a duration from %s to %s is wanted, such as \"100ms\", \"60s\" or \"24h\"", Span(least), Span(most))
	}
	*into = d
	return nil
}

func oneOf(raw json.RawMessage, into *string, values ...string) error {
	var text string
	if json.Unmarshal(raw, &text) != nil || !slices.Contains(values, text) {
		return fmt.Errorf("one of %s is wanted", strings.Join(values, ", "))
	}
	*into = text
	return nil
}

// escape escapes a key for a JSON pointer.
func escape(key string) string {
	return strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
}
