package replica

import "strings"

// A query at a revision sees the time of that revision. But a reader who began in the present names the revision only to
// keep the rows of the first page. In a quiet group its time is long past, so later pages would lack the rows that are due since.

// beganInPast ends the next of a query whose first page has named a revision. No token has that character.
const beganInPast = "."

// pageTime returns the engine's part of a token, and whether the page sees the time of its revision.
func (v *View) pageTime(after string) (token string, isPast bool) {
	token, isMarked := strings.CutSuffix(after, beganInPast)
	beganInPresent := v.marksPages && after != "" && !isMarked
	return token, v.atRevision && !beganInPresent
}

func (v *View) markedNext(next string, isPast bool) string {
	if next != "" && isPast && v.marksPages {
		return next + beganInPast
	}
	return next
}
