// Package chronicle keeps lines of text in a file that stays within a bound.
//
// # How it works
//
// Lines are only appended. A full file replaces the previous one, and a new file begins. So the
// newest lines are always kept, at least half of the limit. The caller decides when to rotate,
// because each file must be readable without the one before it.
//
// Nothing is synced, so a crash may lose lines. A partial last line is removed before the next append.
package chronicle
