// Package cron reads cron's five fields, for placement policies and for the schedules of schemas.
//
// It wraps a library, and mends the entries that the library gets wrong. A range that runs
// backwards wraps around, so 22-2 has the hours from 22:00 to 02:00.
//
// # What it never does
//
// It reads no clock, and knows no time zones.
package cron
