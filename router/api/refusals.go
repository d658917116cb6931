package api

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/callers"
	"lockstep/router/windows"
)

// PointTo returns the Errors of a problem with one place in a document.
func PointTo(pointer, detail string) []program.PointerDetail {
	return []program.PointerDetail{{Pointer: pointer, Detail: detail}}
}

// Invalid returns the problem for a wrong value at a JSON pointer.
func Invalid(pointer, detail string) *Problem {
	return &Problem{Code: "invalid", Detail: pointer + ": " + detail, Errors: PointTo(pointer, detail)}
}

// Malformed returns the problem for a wrong header or parameter.
func Malformed(name, fix string) *Problem {
	return &Problem{Code: "malformed", Detail: name + ": " + fix}
}

// UnknownGroup returns the problem for a group that doesn't exist.
func UnknownGroup(name string) *Problem {
	return &Problem{Code: "unknown_group", Detail: "there is no group " + strconv.Quote(name), Group: name}
}

// EngineProblem converts an abort whose code no user has chosen, so it can have its own status.
func EngineProblem(code, detail string) *Problem {
	if code == topic.CodeTrimmed {
		code = "compacted"
	}
	known := slices.ContainsFunc(rules[:], func(r rule) bool { return r.code == code })
	return &Problem{Code: code, Detail: detail, Aborted: !known}
}

// Unauthenticated returns the problem for an unknown caller.
func Unauthenticated(why string) *Problem {
	advice := ": send a token (Authorization: Bearer TOKEN; lockstep --token); lockstep token create NAME --role ROLE creates one"
	switch why {
	case callers.ErrSessionExpired.Error(), callers.ErrTaskGone.Error(): // a lasting token is no remedy
		advice = ""
	case callers.ErrNobody.Error():
		advice += "; a task's command gets one in LOCKSTEP_TOKEN if the task has a role"
	}
	return &Problem{Code: "unauthenticated", Detail: why + advice}
}

// UnknownRevision returns the problem for a revision that the group has lost or not reached.
func UnknownRevision(field string, revision, current uint64) *Problem {
	return &Problem{Code: "unknown_revision", Revision: current,
		Detail: fmt.Sprintf("%s: the group has no revision %d, it is at %d: it was probably recreated, restored or failed over to another site. Discard your cached data, read the rows again, and continue from their revision", field, revision, current)}
}

// UnknownPastRevision returns the problem for an at_revision that the group never had.
func UnknownPastRevision(revision, present uint64) *Problem {
	why := "has not reached"
	if revision < present {
		why = "was recovered, restored or failed over without"
	}
	return &Problem{Code: "unknown_revision", Revision: present,
		Detail: fmt.Sprintf("at_revision: the group %s revision %d; it is at %d. Use the revision of a recent answer", why, revision, present)}
}

// CheckUpdates returns the problem for an update at a time when the windows allow none, or nil.
func CheckUpdates(w *windows.Windows, now time.Time) *Problem {
	if closure, closed := w.Closed(windows.Updates, now); closed {
		return WindowClosed(&closure, windows.Updates, now)
	}
	return nil
}

// WindowClosed returns the problem for a request during a closed window.
func WindowClosed(closure *windows.Closure, kind windows.Kind, now time.Time) *Problem {
	what := "transactions"
	if kind == windows.HeavyQueries {
		what = "queries that use more than a transaction may"
	}
	opens := closure.Opens.UTC().Format(time.RFC3339)
	return &Problem{
		Code:       "held",
		Detail:     "the group takes no " + what + " at this time (" + closure.Window + "): they are accepted again at " + opens,
		WindowName: closure.Window, OpensAt: opens,
		RetryAfter: (closure.Opens.Sub(now) + time.Second - 1).Truncate(time.Second),
	}
}

// ErrNotForwarded means that a request reached no other node, so it had no effect.
var ErrNotForwarded = errors.New("the request reached no node with a copy of the group")

// ErrNoCopy means that a forwarded request reached a node without an open replica. It had no effect
// and may be sent to another node.
var ErrNoCopy = errors.New("no copy of the group is open on this node")
