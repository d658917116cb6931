// Package console is the web console of a node: a page, a stylesheet and a few
// scripts, embedded in the program, which the router serves below /console/.
//
// # How it works
//
// The console is an ordinary client of the HTTP API and uses its user's token. It has no server
// code that could know or allow more. The files are the same for everybody and contain no data.
//
//	main.js       selects the page; polls the status every second and redraws
//	api.js        requests, problem documents, signing in
//	dom.js        creates elements and updates them in place
//	exact.js      JSON with 64-bit integers
//	recent.js     throughput, latency, lag and events of the last minutes
//	charts.js     SVG charts
//	overview.js   groups, nodes, partitions and tasks (the patent's FIG. 3)
//	group.js      a group's copies and schema
//	data.js       tables, queries, transactions
//	topics.js     topics, consumers and the newest messages
//	timers.js     schedules, delayed calls and expiring rows
//	sql.js        the SQL editor; sqlresult.js and sqlchart.js show its results
//	policies.js   policies and the nodes that they choose
//	backups.js    each group's backups
//	audit.js      the audit log
//	interface.js  the reference of the HTTP API
//	actions.js    changes to the cluster, with confirmation and progress
//
// A redraw changes only what differs, so it keeps the focus, a selection and an open menu.
//
// Past throughput and lag come from a group's recorded history (GET …/history), so they are
// available after an incident. Latency comes from the metrics of the node that serves the page,
// and only while the page is open.
//
// # What it never does
//
// It loads nothing from elsewhere and never turns text into markup; the Content-Security-Policy
// enforces both. It never shows an old status as current, or missing data as an outage.
package console
