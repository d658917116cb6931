// Package exporter writes a group's tables as CSV, JSON Lines, SQL or XLSX.
//
// [Open] fixes one revision and its schema. [Export.Write] streams tables from the cluster into a
// [Format], one row at a time, so that memory doesn't grow with their size.
// [Export.Choose] and [Export.Where] narrow it to some tables and rows, such as those of one tenant.
//
// It never changes a value silently: if a format can't hold one, that is an error or a warning.
package exporter
