package tasks

import (
	"bytes"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// Bounds of a task's definition.
const (
	// MaxName limits a task's name, which appears in paths and transactions.
	MaxName = 63
	// MaxPayloadBytes and MaxLabels keep each environment variable below Linux's 128 KiB. Labels
	// take at most 65 KiB in JSON, if every byte is escaped.
	MaxPayloadBytes = 32 << 10
	MaxLabels       = 64
	maxLabelBytes   = 255
	// maxArguments and maxArgumentBytes limit a command line.
	maxArguments     = 64
	maxArgumentBytes = 4 << 10
	maxURLBytes      = 2 << 10
	// maxDuration is the longest time in a definition.
	maxDuration = time.Hour
	// minInterval keeps health checks from dominating a task's work.
	minInterval = 100 * time.Millisecond
	maxFailures = 100
)

// Definition is a task of an application, as a client writes it.
type Definition struct {
	Group  string            `json:"group"`
	Labels map[string]string `json:"labels,omitzero"`
	// Payload is any JSON. Only the application interprets it.
	Payload jsontext.Value `json:"payload,omitempty"`
	// Run is an allowed command with its arguments. Webhook is a URL to call instead. If both are
	// empty, the application watches the assignment itself.
	Run     []string `json:"run,omitempty"`
	Webhook string   `json:"webhook,omitempty"`
	// Mirror is a third thing that a task can do.
	Mirror *Mirror `json:"mirror,omitempty"`
	// Restart says when a command that has ended is started again: always (the
	// default), on-failure or never.
	Restart string `json:"restart,omitempty"`
	// StopTimeout is the time between SIGTERM and SIGKILL. The default is 10s.
	StopTimeout string  `json:"stop_timeout,omitempty"`
	Health      *Health `json:"health,omitempty"`
	// Role is the role of the token that the command gets.
	Role string `json:"role,omitempty"`
	// Env has the values of variables. Secrets has, for other variables, the names of secrets in the
	// node's configuration.
	Env     map[string]string `json:"env,omitempty"`
	Secrets map[string]string `json:"secrets,omitempty"`
	// Program makes this a deployed task. The first word of Run is then a path in the archive, or the
	// name that a single executable gets.
	Program *Program `json:"program,omitempty"`
	// A new version must stay healthy for HealthyFor (10s) on each holder, and then pass the command
	// Verify. Each holder has the time HealthyWithin (5m) for that, including the download.
	HealthyFor    string   `json:"healthy_for,omitempty"`
	Verify        []string `json:"verify,omitempty"`
	HealthyWithin string   `json:"healthy_within,omitempty"`
}

// Health configures the health check of a running command.
type Health struct {
	// HTTP is a URL that answers with 2xx or 3xx, Run a command that exits with 0:
	// one of the two.
	HTTP string   `json:"http,omitempty"`
	Run  []string `json:"run,omitempty"`
	// Interval is the time between checks (5s), and Timeout limits each (1s). The command restarts
	// after Failures (3) in a row. The first check runs after Delay (one Interval).
	Interval string `json:"interval,omitempty"`
	Timeout  string `json:"timeout,omitempty"`
	Failures int    `json:"failures,omitempty"`
	Delay    string `json:"delay,omitempty"`
}

// Values of Definition.Restart.
const (
	RestartAlways    = "always"
	RestartOnFailure = "on-failure"
	RestartNever     = "never"
)

// Wrong is an error in a definition.
type Wrong struct {
	Pointer string // a JSON pointer; empty: the whole document
	Detail  string // the problem and its fix
	Shape   bool   // the document could not be decoded
}

func (w *Wrong) Error() string {
	if w.Pointer == "" {
		return w.Detail
	}
	return w.Pointer + ": " + w.Detail
}

func wrong(pointer, format string, args ...any) *Wrong {
	return &Wrong{Pointer: pointer, Detail: fmt.Sprintf(format, args...)}
}

// Valid checks a definition. The error is a *Wrong.
func (d *Definition) Valid() error {
	checks := []func() *Wrong{
		d.validGroup, d.validLabels, d.validPayload, d.validMirror, d.validProgram, d.validRun, d.validHealth,
		d.validRole, d.validEnv, d.validSecrets, d.validChecks, d.validTrial,
	}
	for _, check := range checks {
		if w := check(); w != nil {
			return w
		}
	}
	return nil
}

func (d *Definition) validGroup() *Wrong {
	if d.Group == "" {
		return wrong("/group", "name the group that the task belongs to")
	}
	return nil
}

func (d *Definition) validLabels() *Wrong {
	if len(d.Labels) > MaxLabels {
		return wrong("/labels", "at most %d labels", MaxLabels)
	}
	for name, text := range d.Labels {
		if name == "" || len(name) > maxLabelBytes || len(text) > maxLabelBytes || !plainText(name) || !plainText(text) {
			return wrong("/labels", "a label's name has 1 to %d bytes of text and its value at most as many", maxLabelBytes)
		}
	}
	return nil
}

func (d *Definition) validPayload() *Wrong {
	if len(d.Payload) > MaxPayloadBytes {
		return wrong("/payload", "it has %d bytes, and may have %d: keep more in a table and its key here", len(d.Payload), MaxPayloadBytes)
	}
	return nil
}

func (d *Definition) validRun() *Wrong {
	if d.Run != nil && d.Webhook != "" {
		return wrong("/webhook", "give run or webhook, not both")
	}
	if w := validCommand("/run", d.Run); w != nil {
		return w
	}
	if d.Webhook != "" {
		if w := ValidURL("/webhook", d.Webhook); w != nil {
			return w
		}
	}
	switch d.Restart {
	case "", RestartAlways, RestartOnFailure, RestartNever:
	default:
		return wrong("/restart", "%q: write %s, %s or %s", d.Restart, RestartAlways, RestartOnFailure, RestartNever)
	}
	if d.Run == nil && (d.Restart != "" || d.StopTimeout != "" || d.Health != nil) {
		return wrong("/run", "restart, stop_timeout and health are about a command: give run, or leave them out")
	}
	if d.Run == nil && (d.Role != "" && d.Mirror == nil || len(d.Env) > 0 || len(d.Secrets) > 0) {
		return wrong("/run", "role, env and secrets are for a command's environment: give run, or leave them out")
	}
	return validTime("/stop_timeout", d.StopTimeout, 0)
}

// roleName is the form of a role's name. Only the catalog knows whether the role exists.
var roleName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

func (d *Definition) validRole() *Wrong {
	if d.Role != "" && !roleName.MatchString(d.Role) {
		return wrong("/role", "give the name of one role, as lockstep role list shows it")
	}
	if d.Role == "admin" || d.Role == "operator" {
		return wrong("/role", "a task can't have the role %s, because only transactions are fenced: use writer, reader or a role of your own", d.Role)
	}
	return nil
}

func (d *Definition) validHealth() *Wrong {
	h := d.Health
	if h == nil {
		return nil
	}
	if (h.HTTP == "") == (h.Run == nil) {
		return wrong("/health", "give http, a URL that answers with 2xx, or run, a command that exits with 0")
	}
	if h.HTTP != "" {
		if w := ValidHealthURL(h.HTTP); w != nil {
			return w
		}
	}
	if w := validCommand("/health/run", h.Run); w != nil {
		return w
	}
	if h.Failures < 0 || h.Failures > maxFailures {
		return wrong("/health/failures", "1 to %d", maxFailures)
	}
	for _, t := range []struct {
		pointer, text string
		least         time.Duration
	}{
		{"/health/interval", h.Interval, minInterval}, {"/health/timeout", h.Timeout, minInterval}, {"/health/delay", h.Delay, 0},
	} {
		if w := validTime(t.pointer, t.text, t.least); w != nil {
			return w
		}
	}
	return nil
}

func validCommand(pointer string, words []string) *Wrong {
	switch {
	case words == nil:
		return nil
	case len(words) == 0 || words[0] == "":
		return wrong(pointer, "name a command that the nodes' configuration lists (tasks.commands), then its arguments")
	case len(words) > maxArguments:
		return wrong(pointer, "at most %d arguments", maxArguments)
	}
	for _, w := range words {
		if len(w) > maxArgumentBytes || strings.ContainsRune(w, 0) || !utf8.ValidString(w) {
			return wrong(pointer, "an argument must be text of at most %d bytes without a NUL byte", maxArgumentBytes)
		}
	}
	return nil
}

// ValidURL checks a URL that a node is to call.
func ValidURL(pointer, text string) *Wrong {
	u, err := url.Parse(text)
	if err != nil || len(text) > maxURLBytes || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return wrong(pointer, "write a URL such as https://example.org/hooks/lockstep, without a password in it")
	}
	return nil
}

// ValidHealthURL is ValidURL with advice that fits a health check.
func ValidHealthURL(text string) *Wrong {
	w := ValidURL("/health/http", text)
	if w != nil {
		w.Detail = "write a whole URL that begins with http:// or https://, such as http://127.0.0.1:8080/ok, without a password in it"
	}
	return w
}

func validTime(pointer, text string, least time.Duration) *Wrong {
	if text == "" {
		return nil
	}
	if t, err := time.ParseDuration(text); err != nil || t < least || t > maxDuration {
		return wrong(pointer, "%q: write a time of %v to %v, such as 5s", text, least, maxDuration)
	}
	return nil
}

// plainText reports whether text is UTF-8 without control characters, which would break tables and
// headers.
func plainText(text string) bool {
	return utf8.ValidString(text) && strings.IndexFunc(text, func(r rune) bool { return r < 0x20 || r == 0x7f }) < 0
}

// ValidName checks the name of an application task. Names of built-in tasks and of slots are
// reserved.
func ValidName(name string) error {
	if name == "" || len(name) > MaxName || name[0] < 'a' || name[0] > 'z' {
		return wrong("", "a task's name begins with a letter a-z and has at most %d letters, digits, '-', '_' and '.'", MaxName)
	}
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.' {
			return wrong("", "a task's name has letters a-z, digits, '-', '_' and '.': %q has another character", name)
		}
	}
	if BuiltIn(name) {
		return wrong("", "%s is a task that every group has: choose another name", name)
	}
	return nil
}

// BuiltIn reports whether every group has a task of this name. Policies use the name "copy".
func BuiltIn(name string) bool {
	switch name {
	case "primary", "reader", "verify", "backup", "copy":
		return true
	}
	return false
}

// SlotOf returns the task that a slot belongs to. Additional slots end in "#2", "#3" and so on.
func SlotOf(name string) string {
	task, _, _ := strings.Cut(name, "#")
	return task
}

// Parse decodes and validates a JSON definition. The error is a *Wrong.
func Parse(raw []byte) (*Definition, error) {
	var d Definition
	if err := json.Unmarshal(raw, &d, json.RejectUnknownMembers(true)); err != nil {
		return nil, &Wrong{Shape: true, Pointer: pointerOf(err), Detail: shapeOf(raw, err)}
	}
	if err := d.Valid(); err != nil {
		return nil, err
	}
	return &d, nil
}

// Stored decodes a stored definition. It ignores fields that a newer version added.
func Stored(raw []byte) (*Definition, error) {
	var d Definition
	if err := json.Unmarshal(raw, &d); err != nil {
		return nil, fmt.Errorf("read a stored task: %w", err)
	}
	return &d, nil
}

// Canonical returns the stored form. Equivalent definitions have the same bytes.
func (d *Definition) Canonical() ([]byte, error) {
	raw, err := json.Marshal(d, json.Deterministic(true))
	if err != nil {
		return nil, fmt.Errorf("write the task: %w", err)
	}
	return canonical(raw)
}

// compact returns the payload on one line, or "null" if it is empty.
func compact(payload []byte) string {
	var b bytes.Buffer
	if len(payload) == 0 || stdjson.Compact(&b, payload) != nil {
		return "null"
	}
	return b.String()
}

// timeOf parses a duration that Valid has checked.
func timeOf(text string, otherwise time.Duration) time.Duration {
	t, err := time.ParseDuration(text)
	if text == "" || err != nil {
		return otherwise
	}
	return t
}

// defaultStopTimeout is the time between SIGTERM and SIGKILL.
const defaultStopTimeout = 10 * time.Second

func (d *Definition) stopTimeout() time.Duration { return timeOf(d.StopTimeout, defaultStopTimeout) }

// restarts reports whether the command is restarted after it exits.
func (d *Definition) restarts(failed bool) bool {
	switch d.Restart {
	case RestartNever:
		return false
	case RestartOnFailure:
		return failed
	}
	return true
}
