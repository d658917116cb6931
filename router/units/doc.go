// Package units parses values as people write them in settings and flags: 30d, 1GB, yes.
//
// It never guesses. A number without the unit that it needs is an error, and so is a comma, which
// means different things in different countries. Errors show the correct form; callers add the place.
package units
