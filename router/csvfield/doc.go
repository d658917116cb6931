// Package csvfield writes the fields of all CSV that Lockstep produces.
//
// Unlike encoding/csv it quotes empty text, so that it differs from null. It also quotes what a
// reader might trim or take for a separator, and it can keep spreadsheets from running text as a formula.
package csvfield
