// Package console is the web console of a node: a page, stylesheets and
// scripts, embedded in the program, which the router serves below /console/.
//
// # How it works
//
// The console is an ordinary client of the HTTP API and uses its user's token. It has no server
// code that could know or allow more. The files are the same for everybody and contain no data.
//
//	main.js       selects the page; polls the status every second and redraws
//	api.js        requests, problem documents, signing in; submit.js sends until the outcome is known
//	caller.js     who is signed in; hides the actions that the caller's roles can't take
//	dom.js        creates elements and updates them in place; parts.js has lists, and refresh.js polls
//	dialog.js     confirmation and progress; actions.js has the changes to the cluster
//	exact.js      JSON with 64-bit integers; values.js shows values, and cells.js reads them
//	recent.js     throughput, latency and lag; happenings.js has the events, and charts.js draws
//	overview.js   the headline, the traffic and the problems; map.js is the patent's FIG. 3
//	group.js      a group's copies, and links to its other pages
//	tables.js     a table, with table*.js, row*.js, csv*.js, filters.js and feed.js
//	transact.js   queries and transactions, with steps.js, results.js and outcome.js
//	schema.js     the schema, with schemaedit.js, schemaplan.js and editor.js
//	sql.js        the SQL editor, with sqlresult.js and sqlchart.js; sqlsplit.js and sqlwrite.js preview writes
//	tasks.js      tasks; versions.js has rollouts
//	access.js     tokens, with roles.js and rights.js
//	files.js      a group's files; transfer.js uploads and downloads them
//	interface.js  the reference of the HTTP API
//	lib-*         libraries, which make console-libraries bundles from the folder libraries
//
// Each other page has a script of its name.
//
// A redraw changes only what differs, so it keeps the focus, a selection and an open menu.
//
// Past throughput and lag come from a group's recorded history (GET …/history), so they are
// available after an incident. Latency comes from the status, and only while the page is open.
//
// # What it never does
//
// It loads nothing from elsewhere and never turns text into markup; the Content-Security-Policy
// enforces both. It never shows an old status as current, or missing data as an outage.
package console
