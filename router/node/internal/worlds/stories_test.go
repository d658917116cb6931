package worlds

// A story is a few requests of one user. Its placeholders keep their values from one request to the next.
//
// A request has a verb and the name of a route. A query may follow, then headers after " | ", and the
// body after two spaces. The route's path has placeholders too.
type story []string

// generator makes the requests for one route.
type generator struct {
	weight  int     // draws in each seed; see rareTurn
	stories []story // if there are none, the route is requested without a query or a body
	refused bool    // the handler refuses every user, so the test expects no success
}

const (
	withID     = " | Idempotency-Key: {id}"
	sendsLines = " | Content-Type: application/x-ndjson"
	wantsLines = " | Accept: application/x-ndjson"

	transact    = "POST transactions" + withID + "  {transaction}"
	call        = "POST procedure" + withID + "  {params_{procedure}}"
	execute     = "POST execute" + withID + `  {"statements": [{statements}]}`
	across      = `POST transactions  {"id": "{id}", "parts": [{part}, {"group": "{group}", "procedure": "who"}]}`
	hold        = `POST transactions  {"id": "{id}", "hold": "5m", "parts": [{part}]}`
	importRows  = `POST transactions  {"import": {"table": "orders", "id": "{id}", "to": 2, "note": "{own}", "existing": "{existing}", "rows": {imported}}}`
	importMore  = `POST transactions  {"import": {"table": "orders", "id": "{id}", "from": 2, "to": 3, "done": true}}`
	putFile     = "PUT file" + withID + "  {content}"
	beginUpload = "PUT file" + withID + " | Content-Range: bytes 0-3/8  {own}"
	endUpload   = "PUT file" + withID + " | Content-Range: bytes 4-7/8  rest"

	// A function's later requests have its earlier statements too.
	firstOfFunction = `POST evaluate  {"id": "{id}", "statements": [{"sql": "{select}"}]}`
	moreOfFunction  = `POST evaluate  {"id": "{id}", "ticket": "<ticket>", "statements": [{"sql": "{select}"}, {"sql": "{change}"}]}`
	commitFunction  = `POST execute  {"id": "{id}", "ticket": "<ticket>", "attempt": "a", "statements": [{"sql": "{select}"}, {"sql": "{change}"}]}`

	// Topics are shared, so each tenant has its own consumers, which filter its messages.
	subscribe = `PUT consumer  {"from": "now", "lease": "1h", "attempts": 1, "filter": "value.tenant == '{own}'"}`
	publish   = `POST topic  {"value": {message}, "id": "{id}"}`
	receive   = `POST consumer_receive  {"max": 1}`
	receipts  = `  {"receipts": ["<receipt>"]}`
	giveUp    = "POST consumer_retry" + receipts
)

var generators = map[string]generator{
	"POST transactions": {weight: 6, stories: []story{
		{"POST transactions  {transaction}"},
		{`POST transactions  {"body": "{write}"}`},
		{`POST transactions  {"body": "{read}"}`},
		{transact},
		{transact, transact},
		{"POST transactions  {delay}"},
		{"POST transactions  {delay}", "POST transactions  {undelay}"},
		{"POST transactions?ordered=true" + sendsLines + "  {transaction}\n" + `{"body": "{read}"}`},
		{"POST transactions" + sendsLines + `  {"id": "{id}", {calling}}`},
		{across, across},
		{importRows},
		{`POST transactions  {"procedure": "put", "over": {"table": "orders", "run": 1, "rows": {limit}}}`},
	}},
	"POST procedure": {weight: 2, stories: []story{{call}, {call, call}}},
	"POST execute": {weight: 3, stories: []story{
		{execute},
		{execute, execute},
		{`POST execute  {"statements": [{statements}]}`},
		{execute, `POST execute  {"statements": [{"sql": "update orders set qty = {m}"}], "batches": {"run": 1, "rows": {limit}}}`},
	}},
	"POST evaluate": {weight: 2, stories: []story{
		{`POST evaluate  {"id": "{id}", "statements": [{statements}]}`},
		{firstOfFunction, moreOfFunction, commitFunction, firstOfFunction},
		{`POST evaluate  {"id": "{id}", "statements": [{"sql": "{change}"}, {"rollback_to": 0}, {"sql": "{select}"}]}`},
	}},
	// The lines of a batch run in any order, so they must not depend on each other.
	"POST batch": {weight: 1, stories: []story{
		{"POST batch" + sendsLines + `  {"key": "{id}", "transaction": {transaction}}`},
		{"POST batch" + sendsLines + `  {"row": {"table": "orders", "key": ["{tenant}", "{n}"]}}` + "\n" + `{"query": {query}}`},
	}},
	"POST dry_run": {stories: []story{
		{`POST dry_run?trace=true  {"procedure": "who"}`, "POST dry_run?trace=true  {transaction}"},
		{`POST dry_run  {"procedure": "who"}`, `POST execute?dry_run=true  {"statements": [{statements}]}`},
	}},
	"GET transaction": {weight: 1, stories: []story{
		{"GET transaction", call, "GET transaction"},
		{execute, "GET transaction"},
		{across, "GET transaction"},
	}},
	"POST transaction_commit": {weight: 1, stories: []story{
		{hold, "GET transaction", "POST transaction_commit"},
		{"POST transaction_abort", hold, "POST transaction_commit"},
	}},
	"POST transaction_abort": {stories: []story{{hold, "GET rows", "POST transaction_abort"}}},

	"GET rows": {weight: 3, stories: []story{
		{"GET rows?{when}"},
		{"GET rows?{when}limit={limit}"},
		{"GET rows?{when}{range_{table}}"},
		{"GET rows?{when}{range_{table}}"},
		{"GET rows?{when}" + wantsLines},
	}},
	"POST query": {weight: 2, stories: []story{
		{"POST query?{when}  {query}"},
		{"POST query?explain=true  {query}"},
		{`POST query?{when}limit={limit}  {"body": "{scan} as found\nreturn found"}`},
	}},
	"POST sql": {weight: 2, stories: []story{
		{`POST sql?{when}  {"sql": "{select}"}`},
		{`POST sql?{when} | Accept: {format}  {"sql": "{select}"}`},
	}},
	"POST watch": {stories: []story{{`POST watch  {"queries": [{"query": {query}}, {"sql": {"sql": "{select}"}}]}`}}},
	"GET changes": {weight: 1, stories: []story{
		{"GET changes?follow=false&from={past}{filter}"},
		{"GET changes?follow=false&from={past}{filter}" + wantsLines},
	}},
	"GET tables":    {stories: []story{{"GET tables"}, {"GET tables?name={table}"}}},
	"GET imports":   {stories: []story{{importRows, "GET imports"}, {importRows, importMore, "GET imports"}}},
	"GET sequences": {weight: 1},

	"PUT file": {weight: 1, stories: []story{
		{putFile, putFile},
		{"PUT file?retain=1h | If-None-Match: *  {content}"},
		{beginUpload, "PUT file" + withID + " | Content-Range: bytes */*", endUpload},
	}},
	"GET file":      {weight: 1, stories: []story{{"GET file", putFile, "GET file"}, {putFile, "GET file | Range: bytes=1-3"}}},
	"DELETE file":   {stories: []story{{"PUT file  {content}", "DELETE file" + withID}}},
	"GET files":     {weight: 1, stories: []story{{putFile, "GET files?prefix={prefix}&limit={limit}"}}},
	"GET uploads":   {stories: []story{{beginUpload, "GET uploads?limit={limit}"}, {beginUpload, "GET uploads?prefix={prefix}"}}},
	"DELETE upload": {stories: []story{{beginUpload, "DELETE upload?id={id}"}, {beginUpload, "DELETE upload?id={id}&owner=app:pat"}}},

	"POST topic": {stories: []story{
		{publish, publish},
		{"POST topic" + withID + `  {"value": {message}}`},
	}},
	"GET topic":             {stories: []story{{publish, "GET topic?follow=false&from=0"}}},
	"GET topics":            {},
	"GET consumers":         {},
	"PUT consumer":          {stories: []story{{subscribe}}},
	"GET consumer":          {stories: []story{{subscribe, "GET consumer"}}},
	"DELETE consumer":       {stories: []story{{subscribe, "DELETE consumer" + withID}}},
	"POST consumer_pause":   {stories: []story{{subscribe, "POST consumer_pause" + withID}}},
	"POST consumer_resume":  {stories: []story{{subscribe, "POST consumer_resume" + withID}}},
	"POST consumer_seek":    {stories: []story{{subscribe, `POST consumer_seek  {"from": "start"}`, receive}}},
	"POST consumer_receive": {stories: []story{{subscribe, publish, "POST consumer_receive" + withID}}},
	"POST consumer_ack":     {stories: []story{{subscribe, publish, receive, "POST consumer_ack" + withID + receipts}}},
	"POST consumer_extend":  {stories: []story{{subscribe, publish, receive, "POST consumer_extend" + receipts}}},
	"POST consumer_retry":   {stories: []story{{subscribe, publish, receive, giveUp}}},
	"GET consumer_dead":     {stories: []story{{subscribe, publish, receive, giveUp, "GET consumer_dead"}}},
	"POST consumer_redrive": {stories: []story{{subscribe, publish, receive, giveUp, "POST consumer_redrive"}}},
	"POST consumer_discard": {stories: []story{{subscribe, publish, receive, giveUp, `POST consumer_discard  {"offsets": [<offset>]}`}}},

	"GET timers":        {refused: true},
	"GET schedule":      {refused: true},
	"GET later":         {refused: true},
	"GET later_call":    {refused: true},
	"PUT task":          {refused: true, stories: []story{{`PUT task  {"group": "{group}"}`}}},
	"DELETE task":       {refused: true},
	"POST auth_session": {refused: true, stories: []story{{`POST auth_session  {"role": "member", "user": "pat", "claims": {"tenant": "{other}"}}`}}},

	"GET auth":             {},
	"GET console":          {},
	"OPTIONS console":      {},
	"GET handbook":         {},
	"GET healthz":          {},
	"OPTIONS healthz":      {},
	"GET readyz":           {},
	"OPTIONS readyz":       {},
	"GET group_health":     {},
	"OPTIONS group_health": {},
	"GET task_health":      {refused: true}, // there is no task
	"OPTIONS task_health":  {refused: true},
}
