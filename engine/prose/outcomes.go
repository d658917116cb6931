package prose

import "strings"

// These words are in recorded outcomes.
const (
	NotTrue     = "not true: "      // before the expression of a require step
	RecordingOf = "a recording of " // before the group that a restored one comes from
)

// FailedCheck returns the default message of a table's check.
func FailedCheck(table, expr string) string {
	return "the row of " + table + " does not satisfy " + expr
}

// ComputedDiffers follows the name of a computed column for which a writer gives a wrong value.
const ComputedDiffers = " is computed, and has another value than the given one; leave it out"

// RefusesComputed reports whether the message of a rejected row says that.
func RefusesComputed(message string) bool { return strings.HasSuffix(message, ComputedDiffers) }

// RecordedGroup returns the group whose recording was the source of a restore.
func RecordedGroup(source string) (group string, ok bool) {
	return strings.CutPrefix(source, RecordingOf)
}

// ChangeUnderWay begins the reason why a schema would wait, if the group is changing to that very schema.
const ChangeUnderWay = "this change is under way already"

// JoinsChange reports whether a dry run's reason says that.
func JoinsChange(held string) bool { return strings.HasPrefix(held, ChangeUnderWay) }

// UntilCorrected is in a schema's plan, for a rule of a role that stops working.
const UntilCorrected = "will permit nothing until the role is corrected"

// BreaksRule reports whether the detail of a plan's dependant says that.
func BreaksRule(detail string) bool { return strings.Contains(detail, UntilCorrected) }
