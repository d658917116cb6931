package router

import (
	"bytes"
	"strings"
)

// target is where a request goes.
type target struct {
	route  route
	Group  string
	Arg    string // the id of a transaction or delayed call, the path of a file, or the name of a procedure, table, topic, schedule, node or task
	SubArg string
}

// locate resolves a raw path. It splits before unescaping, so an id may contain a slash.
func locate(path []byte) target {
	switch string(path) {
	case "/healthz":
		return target{route: routeHealth}
	case "/readyz":
		return target{route: routeReady}
	case "/metrics":
		return target{route: routeMetrics}
	case "/openapi.yaml":
		return target{route: routeOpenAPI}
	case "/v1/status":
		return target{route: routeStatus}
	case "/v1/groups":
		return target{route: routeGroups}
	case "/v1/tasks":
		return target{route: routeTasks}
	case "/v1/policies":
		return target{route: routePolicies}
	case "/v1/placements/explain":
		return target{route: routeExplain}
	}
	if policy, ok := strings.CutPrefix(string(path), "/v1/policies/"); ok {
		return locatePolicy(policy)
	}
	if task, ok := strings.CutPrefix(string(path), "/v1/tasks/"); ok {
		return locateTask(task)
	}
	if backup, ok := strings.CutPrefix(string(path), "/v1/backups"); ok {
		return locateBackups(backup)
	}
	const prefix = "/v1/groups/"
	rest, ok := bytes.CutPrefix(path, []byte(prefix))
	if !ok {
		return locateNode(path)
	}
	if to, ok := locateFile(rest); ok {
		return to
	}
	segments, n, ok := split(rest)
	if !ok {
		return target{}
	}
	return target{route: routeWithin(segments[1:n]), Group: segments[0], Arg: segments[2], SubArg: segments[4]}
}

// split returns a path's unescaped segments.
func split(path []byte) (segments [6]string, n int, ok bool) {
	rest := string(path)
	for more := true; more; n++ {
		if n == len(segments) {
			return segments, n, false
		}
		var segment string
		segment, rest, more = strings.Cut(rest, "/")
		if segments[n], ok = unescape(segment); !ok || segments[n] == "" {
			return segments, n, false
		}
	}
	return segments, n, true
}

func locateNode(path []byte) target {
	switch string(path) {
	case "/v1/nodes":
		return target{route: routeNodes}
	case "/v1/tokens":
		return target{route: routeTokens}
	case "/v1/format":
		return target{route: routeFormat}
	}
	if to, ok := locateHandbook(string(path)); ok {
		return to
	}
	if to, ok := locateConsole(string(path)); ok {
		return to
	}
	if rest, ok := bytes.CutPrefix(path, []byte("/v1/tokens/")); ok {
		if segments, n, ok := split(rest); ok && n == 1 {
			return target{route: routeToken, Arg: segments[0]}
		}
		return target{}
	}
	rest, ok := bytes.CutPrefix(path, []byte("/v1/nodes/"))
	if !ok {
		return locateCallers(path)
	}
	segments, n, whole := split(rest)
	if !whole || n > 2 {
		return target{}
	}
	to := target{route: routeNode, Arg: segments[0]}
	if n == 2 {
		switch segments[1] {
		case "drain":
			to.route = routeNodeDrain
		case "undrain":
			to.route = routeNodeUndrain
		case "replace":
			to.route = routeNodeReplace
		default:
			return target{}
		}
	}
	return to
}

// routeWithin finds the route below a group.
func routeWithin(segments []string) route {
	if len(segments) > 0 && segments[0] == "topics" {
		return routeWithinTopics(segments[1:])
	}
	switch len(segments) {
	case 0:
		return routeGroup
	case 1:
		switch segments[0] {
		case "health":
			return routeGroupHealth
		case "transactions":
			return routeTransactions
		case "holds":
			return routeHolds
		case "tables":
			return routeTables
		case "query":
			return routeQuery
		case "sql":
			return routeSQL
		case "schema":
			return routeSchema
		case "openapi.yaml":
			return routeGroupOpenAPI
		case "verify":
			return routeVerify
		case "changes":
			return routeChanges
		case "export":
			return routeExport
		case "history":
			return routeHistory
		case "trust":
			return routeTrust
		case "skip":
			return routeSkip
		case "repair":
			return routeRepair
		case "recover":
			return routeRecover
		case "restore":
			return routeRestore
		case "primary":
			return routePrimary
		case "partitions":
			return routePartitions
		case "settings":
			return routeSettings
		}
	case 2:
		switch segments[0] {
		case "transactions":
			return routeTransaction
		case "procedures":
			return routeProcedure
		case "partitions":
			return routePartition
		case "schema":
			if segments[1] == "restore" {
				return routeRestoreDrop
			}
			if segments[1] == "purge" {
				return routePurgeDrop
			}
		}
	case 3:
		if segments[0] == "transactions" && segments[2] == "commit" {
			return routeCommit
		}
		if segments[0] == "transactions" && segments[2] == "abort" {
			return routeAbort
		}
		if segments[0] == "holds" && segments[2] == "abort" {
			return routeHoldAbort
		}
		if segments[0] == "tables" && segments[2] == "rows" {
			return routeRows
		}
		if segments[0] == "tables" && segments[2] == "imports" {
			return routeImports
		}
	}
	return routeWithinTimers(segments)
}

// unescape decodes percent-encoding, and reports whether it was valid.
func unescape(s string) (string, bool) {
	if strings.IndexByte(s, '%') < 0 {
		return s, true
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b = append(b, s[i])
			continue
		}
		if i+2 >= len(s) {
			return "", false
		}
		high, low := unhex(s[i+1]), unhex(s[i+2])
		if high > 15 || low > 15 {
			return "", false
		}
		b = append(b, high<<4|low)
		i += 2
	}
	return string(b), true
}

func unhex(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10
	case c >= 'A' && c <= 'F':
		return c - 'A' + 10
	}
	return 255
}
