package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"lockstep/router/client"
)

// These are codes of PostgreSQL's errors.
const (
	foreignKeyViolation = "23503"
	uniqueViolation     = "23505"
	exclusionViolation  = "23P01"
	deadlock            = "40P01"
	notPermitted        = "42501"
	undefinedObject     = "42704"
	undefinedTable      = "42P01"
	tooManyConnections  = "53300"
	tooBig              = "54000"
	lockNotAvailable    = "55P03"
	cancelled           = "57014"
)

const neededRights = "the mirror's user needs CONNECT and TEMP on the database, and CREATE there or in the schema; it must own the mirror's tables"

// hasState reports whether PostgreSQL's code has one of these beginnings.
func hasState(err error, codes ...string) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(refused.Code, code) })
}

// stopError is a reason to stop that only a person can remove.
type stopError struct{ error }

func (e stopError) Unwrap() error { return e.error }

func stopf(format string, args ...any) error { return stopError{fmt.Errorf(format, args...)} }

// passingStates are the codes for lost connections, deadlocks, a lack of resources, restarts, failed disks,
// locks, a server that has become a standby, and timeouts.
var passingStates = []string{"08", "40", "53", "57", "58", lockNotAvailable, "25006", "25P03", "25P04"}

// passes reports whether an error may go away by itself.
func passes(err error) bool {
	if errors.As(err, new(stopError)) || errors.As(err, new(*unfitError)) {
		return false
	}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Retryable || isGap(err)
	}
	return !errors.As(err, new(*pgconn.PgError)) || hasState(err, passingStates...)
}

// isGap reports whether the group no longer has, or never had, a revision that the mirror needs.
func isGap(err error) bool {
	return client.HasCode(err, "compacted") || client.HasCode(err, "unknown_revision")
}

// isAboutRows reports whether PostgreSQL may take other rows: it has refused a value or a size, or a
// constraint or a trigger has.
func isAboutRows(err error) bool { return hasState(err, "22", "23", tooBig, "P0") }

// lacksIdentity reports whether a publication can't identify the rows that a statement changes.
func lacksIdentity(err error) bool {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Routine == "CheckCmdReplicaIdentity"
}

// withoutValues returns the text of an error for those who may not read rows. PostgreSQL quotes values in
// many messages, and a function may raise any. So only those stay that are known to have just names.
func withoutValues(err error) (text, withheld string) {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || refused.SeverityUnlocalized == "FATAL" || (refused.Where == "" || strings.HasPrefix(refused.Where, "COPY ")) &&
		(refused.Position > 0 || lacksIdentity(err) || hasState(err, passingStates...) || hasState(err, "23", "2B", notPermitted, tooBig)) {
		return err.Error(), ""
	}
	return strings.ReplaceAll(err.Error(), refused.Error(), "PostgreSQL's message is only for admins (SQLSTATE "+refused.Code+")"), refused.Message
}
