package router

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/api"
)

// maxShownName is how much of an unknown parameter's name a refusal repeats: enough to see a
// typo, but too little to leak a token.
const maxShownName = 24

// Param is a query parameter of a method. Unknown parameters and invalid values are refused: a typo
// such as dryrun=true must not be ignored.
type Param struct {
	name        string
	kind        string   // the type in openapi.yaml; an array may be repeated
	least, most uint64   // of an integer
	words       []string // all valid values, if they are fixed
	// fits returns why the parameter doesn't fit the rest of the request, or "". It is optional.
	fits func(*Request) string
}

// Text is a parameter that the handler validates.
func Text(name string) Param { return Param{name: name, kind: "string"} }

// Flag is a parameter that is true or false.
func Flag(name string) Param { return Param{name: name, kind: "boolean"} }

// Number is a parameter that is a whole number from least to most.
func Number(name string, least, most uint64) Param {
	return Param{name: name, kind: "integer", least: least, most: most}
}

func oneOf(name string, words ...string) Param {
	return Param{name: name, kind: "string", words: words}
}

// Consent declares a parameter that takes an api.Consent.
func Consent(name string) Param { return oneOf(name, "allow", "refuse") }

func repeated(name string) Param { return Param{name: name, kind: "array"} }

// Every route accepts these parameters. Browser libraries add the second one to bypass caches.
const (
	paramTimeout     = "timeout"
	paramCacheBuster = "_"
)

// withConsistency adds the parameters that say how fresh a read must be.
func withConsistency(more ...Param) []Param {
	return append(more, oneOf("consistency", "linearizable", "session", "bounded", "local"), Number(paramAtRevision, 1, math.MaxUint64),
		Number("min_revision", 0, math.MaxUint64), Number("max_lag_ms", 0, math.MaxInt64))
}

// WithFreshness adds the parameters that say how fresh a read must be, except at_revision.
func WithFreshness(more ...Param) []Param {
	return slices.DeleteFunc(withConsistency(more...), func(p Param) bool { return p.name == paramAtRevision })
}

// parameters refuses parameters that would have no effect. Probes, scrapers and browsers add their own
// (/healthz?verbose, /openapi.yaml?v=2), so their routes are exempt.
func (rq *Request) parameters() *api.Problem {
	if len(rq.HTTP.URI().QueryString()) == 0 || rq.method.Needs == Public || rq.has(anyParams) {
		return nil
	}
	params := rq.method.Params
	seen := uint64(0) // one bit for each of params
	for name, value := range rq.HTTP.QueryArgs().All() {
		bit, many, wrong := uint64(0), false, ""
		switch string(name) {
		case paramCacheBuster:
			continue
		case paramTimeout: // prepare has read it
			bit = 1 << 63
		default:
			at := slices.IndexFunc(params, func(p Param) bool { return p.name == string(name) })
			if at < 0 {
				return &api.Problem{Code: "malformed", Detail: rq.unknownParameter(string(name))}
			}
			bit, many, wrong = 1<<at, params[at].kind == "array", params[at].check(value)
		}
		if seen&bit != 0 && !many {
			wrong = "it is given more than once, but accepts only one value"
		}
		if wrong != "" {
			return api.Malformed(string(name), wrong)
		}
		seen |= bit
	}
	for at := range params {
		if p := &params[at]; p.fits != nil && seen&(1<<at) != 0 {
			if wrong := p.fits(rq); wrong != "" {
				return api.Malformed(p.name, wrong)
			}
		}
	}
	return nil
}

// check returns how to fix an invalid value, or "" if it is valid.
func (v *Param) check(value []byte) string {
	switch {
	case v.kind == "boolean":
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

// Text returns a parameter, or "" if it is absent.
func (rq *Request) Text(name string) string { return string(rq.HTTP.QueryArgs().Peek(name)) }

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
func (rq *Request) unknownParameter(name string) string {
	if why, ok := rq.method.Lacks[name]; ok {
		return name + ": " + why
	}
	var here []string
	for _, p := range rq.method.Params {
		here = append(here, p.name)
	}
	here = append(here, paramTimeout)
	elsewhere := rq.srv.routes.taking(name)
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

// taking names the methods that take a parameter, such as "PUT schema".
func (t *routeTable) taking(param string) (methods []string) {
	for _, r := range t.all {
		for _, m := range r.Methods {
			if slices.ContainsFunc(m.Params, func(p Param) bool { return p.name == param }) {
				verb, _, _ := strings.Cut(m.Verb.allow(), ",")
				methods = append(methods, verb+" "+strings.ReplaceAll(r.Name, "_", " "))
			}
		}
	}
	return methods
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
