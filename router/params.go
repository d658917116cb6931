package router

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/program"
	"lockstep/router/api"
)

// parameter is a route's query parameter. Unknown parameters and invalid values are refused: a typo
// such as dryrun=true must not be ignored.
type parameter struct {
	name  string
	takes Verb // the methods that it applies to
	value *values
}

// values describes a parameter's valid values.
type values struct {
	kind        string   // type as in openapi.yaml; an array parameter may be repeated
	least, most uint64   // of an integer
	words       []string // all valid values, if they are fixed
}

var (
	anyText   = &values{kind: "string"} // validated by the handler
	manyTexts = &values{kind: "array"}
	yesOrNo   = &values{kind: "boolean"}
	refusal   = &values{kind: "string", words: []string{"refuse"}}
	levels    = &values{kind: "string", words: []string{"linearizable", "session", "bounded", "local"}}
)

func number(least, most uint64) *values { return &values{kind: "integer", least: least, most: most} }

// Every route accepts these parameters. Browser libraries add the second one to bypass caches.
const (
	paramTimeout     = "timeout"
	paramCacheBuster = "_"
)

// withConsistency adds the consistency parameters.
func withConsistency(takes Verb, more ...parameter) []parameter {
	return append(more, parameter{"consistency", takes, levels}, parameter{paramAtRevision, takes, number(1, math.MaxUint64)},
		parameter{"min_revision", takes, number(0, math.MaxUint64)}, parameter{"max_lag_ms", takes, number(0, math.MaxInt64)})
}

// withFreshness is withConsistency for a GET of what has no earlier revisions.
func withFreshness(more ...parameter) []parameter {
	return slices.DeleteFunc(withConsistency(GET, more...), func(p parameter) bool { return p.name == paramAtRevision })
}

// parameterTable lists each route's parameters other than timeout. It is read-only.
var parameterTable = [routeCount][]parameter{
	routeGroup:        {{"wait", DELETE, yesOrNo}},
	routeTransactions: {{"ordered", POST, yesOrNo}},
	routeHolds:        {{"after", GET, anyText}, {"limit", GET, number(1, MaxPageRows)}},
	routeHoldAbort:    {{"owner", POST, anyText}},
	routeTables:       withConsistency(GET, parameter{"name", GET, anyText}),
	routeQuery: withConsistency(POST, parameter{"explain", POST, yesOrNo}, parameter{"limit", POST, number(1, program.MaxScanLimit)},
		parameter{"after", POST, anyText}, parameter{"commit_revisions", POST, yesOrNo}),
	routeSQL: withConsistency(POST, parameter{"raw", POST, yesOrNo}, parameter{"explain", POST, yesOrNo}),
	routeRows: withConsistency(GET, parameter{"key", GET, manyTexts}, parameter{"prefix", GET, manyTexts}, parameter{"index", GET, anyText},
		parameter{"limit", GET, number(1, MaxPageRows)}, parameter{"after", GET, anyText}, parameter{"raw", GET, yesOrNo}),
	routeSchema: withConsistency(GET, parameter{"types", GET, yesOrNo}, parameter{"dry_run", PUT, yesOrNo},
		parameter{"drops", PUT, refusal}, parameter{"breaks", PUT, refusal},
		parameter{"language", PUT, number(1, math.MaxUint32)}),
	routeExport: {{"from", GET, &values{kind: "string", words: []string{"start", "now"}}}, {"follow", GET, anyText}},
	routeChanges: {{"from", GET, anyText}, {"follow", GET, yesOrNo}, {"tables", GET, anyText}, {"topics", GET, anyText}, {"where", GET, anyText},
		{paramAccessToken, GET, anyText}},
	routeRestore: {{"from", POST, anyText}, {"at", POST, anyText}, {"nodes", POST, anyText},
		{"copies", POST, number(1, math.MaxInt32)}, {"by", POST, anyText}},
	routeRestoreDrop: {{"name", POST, anyText}, {"as", POST, anyText}, {"revision", POST, number(1, math.MaxUint64)}, {"breaks", POST, refusal}},
	routePurgeDrop:   {{"name", POST, anyText}, {"revision", POST, number(1, math.MaxUint64)}},
	routePartitions:  {{"wait", POST, yesOrNo}},
	routePartition:   {{"wait", DELETE, yesOrNo}},
	routeTasks:       {{"group", GET, anyText}},
	routeTask:        {{"group", GET, anyText}, {"after_epoch", GET, number(0, math.MaxInt64)}},
	routeTaskRelease: {{"group", POST, anyText}},
	routeTaskLogs:    {{"group", GET, anyText}},
	routeTaskRun:     {{"group", POST, anyText}, {"wait", POST, yesOrNo}},
	routePolicy:      {{"dry_run", PUT, yesOrNo}},
	routeHistory:     {{"since", GET, anyText}},
	routeNode:        {{"wait", DELETE, yesOrNo}, {"force", DELETE, yesOrNo}},
	routeNodeDrain:   {{"wait", POST, yesOrNo}},
	routeNodeUndrain: {{"wait", POST, yesOrNo}},
	routeNodeReplace: {{"wait", POST, yesOrNo}},
	routeRole:        {{"dry_run", PUT, yesOrNo}, {"rebind", PUT, yesOrNo}},
	routeAudit:       {{"limit", GET, number(1, MaxActions)}},
	routeTopic:       {{"from", GET, anyText}, {"offset", GET, number(0, math.MaxInt64)}, {"follow", GET, yesOrNo}, {"limit", GET, number(1, math.MaxInt64)}},
	routeDead:        {{"offset", GET, number(0, math.MaxInt64)}, {"limit", GET, number(1, MaxPageRows)}},
	routeLater:       {{"failed", GET, yesOrNo}, {"after", GET, anyText}, {"limit", GET, number(1, MaxPageRows)}},
	routeFiles:       withFreshness(parameter{"prefix", GET, anyText}, parameter{"after", GET, anyText}, parameter{"limit", GET, number(1, maxPageFiles)}),
	routeFile:        withFreshness(parameter{paramAccessToken, GET, anyText}, parameter{"sha256", PUT, anyText}, parameter{"retain", PUT, anyText}),
	routeUploads:     withFreshness(parameter{"prefix", GET, anyText}, parameter{"after", GET, anyText}, parameter{"limit", GET, number(1, maxPageFiles)}),
	routeUpload:      {{"id", DELETE, anyText}, {"owner", DELETE, anyText}},
	routeBackups:     {{"group", GET, anyText}},
}

// parameters refuses parameters that would have no effect. Routes for probes, scrapers and browsers
// are exempt: these add their own (/healthz?verbose, /openapi.yaml?v=2), and would consider the
// node broken if refused.
func (rq *Request) parameters() *api.Problem {
	if len(rq.HTTP.URI().QueryString()) == 0 || rq.route.public() || rq.route == routeMetrics || rq.route == routeOpenAPI {
		return nil
	}
	method := methodOf(&rq.HTTP.Request.Header)
	seen := uint64(0) // one bit per table entry
	for name, value := range rq.HTTP.QueryArgs().All() {
		bit, many, wrong := uint64(0), false, ""
		switch string(name) {
		case paramCacheBuster:
			continue
		case paramTimeout: // prepare has read it
			bit = 1 << 63
		default:
			at := findParameter(rq.route, method, name)
			if at < 0 {
				return &api.Problem{Code: "malformed", Detail: unknownParameter(rq.route, method, string(name))}
			}
			is := parameterTable[rq.route][at].value
			bit, many, wrong = 1<<at, is.kind == manyTexts.kind, is.check(value)
		}
		if seen&bit != 0 && !many {
			wrong = "it is given more than once, but accepts only one value"
		}
		if wrong != "" {
			return &api.Problem{Code: "malformed", Detail: string(name) + ": " + wrong}
		}
		seen |= bit
	}
	if rq.route == routeTransactions && rq.HTTP.QueryArgs().Has("ordered") && !isLines(&rq.HTTP.Request.Header) {
		return &api.Problem{Code: "malformed", Detail: "ordered: it is for streams of transactions, with Content-Type: application/x-ndjson"}
	}
	return nil
}

// findParameter returns the index of a route's parameter that applies to method, or a negative number.
func findParameter(r route, method Verb, name []byte) int {
	for i := range parameterTable[r] {
		if p := &parameterTable[r][i]; p.takes&method != 0 && string(name) == p.name {
			return i
		}
	}
	return -1
}

// check returns how to fix an invalid value, or "" if it is valid.
func (v *values) check(value []byte) string {
	switch {
	case v.kind == yesOrNo.kind:
		if _, ok := parseBool(value); !ok {
			return "write true or false"
		}
	case v.most > 0:
		n, err := strconv.ParseUint(string(value), 10, 64)
		switch {
		case err == nil && n >= v.least && n <= v.most:
		case v.most >= math.MaxInt32:
			return "write a whole number from " + strconv.FormatUint(v.least, 10) + " on"
		default:
			return "write a whole number from " + strconv.FormatUint(v.least, 10) + " to " + strconv.FormatUint(v.most, 10)
		}
	case v.words != nil && !slices.Contains(v.words, string(value)):
		return "write " + api.JoinNames(v.words, "or")
	}
	return ""
}

// parseBool parses the common spellings of true and false.
func parseBool(value []byte) (is, ok bool) {
	switch string(bytes.ToLower(value)) {
	case "true", "t", "1", "yes", "y":
		return true, true
	case "false", "f", "0", "no", "n":
		return false, true
	}
	return false, false
}

// Flag returns a boolean parameter, or otherwise if it is absent.
func (rq *Request) Flag(name string, otherwise bool) bool {
	if is, ok := parseBool(rq.HTTP.QueryArgs().Peek(name)); ok {
		return is
	}
	return otherwise
}

// unknownParameter returns the message for an unknown parameter, with suggestions.
func unknownParameter(r route, method Verb, name string) string {
	if name == paramAtRevision && (r == routeFile || r == routeFiles) {
		return name + ": files have no earlier revisions; a fork of the group can have them"
	}
	var here, elsewhere []string
	for of := range parameterTable {
		for _, p := range parameterTable[of] {
			if route(of) == r && p.takes&method != 0 {
				here = append(here, p.name)
			} else if p.name == name {
				method, _, _ := strings.Cut(p.takes.allow(), ",")
				elsewhere = append(elsewhere, method+" "+strings.ReplaceAll(routeTable[of].name, "_", " "))
			}
		}
	}
	here = append(here, paramTimeout)
	if len(name) > maxShownName {
		name = name[:maxShownName] + "…" // it may be a misplaced secret
	}
	detail := strconv.Quote(name) + " is not a parameter of this request"
	if best := nearest(name, here); best != "" {
		return detail + ": did you mean " + best + "?"
	}
	if detail += ", which takes " + api.JoinNames(here, "and"); len(elsewhere) > 0 {
		detail += "; it is for " + api.JoinNames(elsewhere, "and")
	}
	return detail
}

// nearest returns the most similar of names, or "" if none is close.
func nearest(name string, names []string) string {
	best, distance := "", len(name)/2+1
	for _, n := range names {
		if d := editDistance(strings.ToLower(name), n); d < distance {
			best, distance = n, d
		}
	}
	return best
}

// editDistance counts the insertions, deletions, substitutions and adjacent swaps that turn a into b.
func editDistance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			change := last[j]
			if a[i] != b[j] {
				change++
			}
			row[j+1] = min(change, last[j+1]+1, row[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
