// Package zone evaluates the rules of a time zone, which are stored with a schema.
//
// [Parse] reads them in the format TZif (RFC 8536): a list of the changes of the clocks, and a yearly
// rule for the time after the last one. [Rules.Offset] answers for any year.
//
// Package time could do that too, but its results may change with Go's version, and every replica
// must get the same ones. This package has no rules of its own and never reads the machine's.
package zone
