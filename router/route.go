package router

import (
	"bytes"
	"strings"

	"github.com/valyala/fasthttp"
)

// route identifies an endpoint. Metrics use it as a label.
type route int

const (
	routeUnknown route = iota
	routeHealth
	routeReady
	routeMetrics
	routeOpenAPI
	routeStatus
	routeGroups
	routeGroup
	routeGroupHealth
	routeTransactions
	routeTransaction
	routeProcedure
	routeCommit
	routeAbort
	routeHolds
	routeHoldAbort
	routeTables
	routeQuery
	routeSQL
	routeRows
	routeImports
	routeSchema
	routeGroupOpenAPI
	routeRestoreDrop
	routePurgeDrop
	routeVerify
	routeExport
	routeChanges
	routeTrust
	routeSkip
	routeRepair
	routeRecover
	routeRestore
	routePrimary
	routePartitions
	routePartition
	routeTasks
	routeTask
	routeTaskRelease
	routeTaskLogs
	routeTaskRun
	routeSettings
	routePolicies
	routePolicy
	routeExplain
	routeHistory
	routeNodes
	routeNode
	routeNodeDrain
	routeNodeUndrain
	routeNodeReplace
	routeTokens
	routeToken
	routeFormat
	routeAuth
	routeSession
	routeCallers
	routeCaller
	routeRoles
	routeRole
	routeAudit
	routeBackups
	routeBackupVerify
	routeConsole
	routeHandbook
	routeTopics // topics.go relies on the order from here to routeRedrive
	routeTopic
	routeConsumers
	routeConsumer
	routeReceive
	routeAck
	routeRetry
	routeExtend
	routePause
	routeResume
	routeSeek
	routeRedrive
	routeTimers // timers.go relies on the order from here to routeLaterRetry
	routeTimersPause
	routeTimersResume
	routeSchedule
	routeSchedulePause
	routeScheduleResume
	routeScheduleRetry
	routeLater
	routeLaterCall
	routeLaterRetry
	routeFiles
	routeFile
	routeCount
)

// isQuery reports whether a route is a read that may run for long.
func (r route) isQuery() bool { return r == routeQuery || r == routeSQL }

// decides reports whether a route ends the hold of a transaction across groups.
func (r route) decides() bool { return r == routeCommit || r == routeAbort || r == routeHoldAbort }

// methods is a set of the methods that a route takes.
type methods uint8

const (
	get methods = 1 << iota
	post
	put
	del
	patch
	options
)

// routeSpec has a route's metric label and allowed methods.
type routeSpec struct {
	name  string
	takes methods
}

// routeTable is indexed by route. It is read-only.
var routeTable = [routeCount]routeSpec{
	routeUnknown:      {"unknown", 0},
	routeHealth:       {"healthz", get | options},
	routeReady:        {"readyz", get | options},
	routeMetrics:      {"metrics", get},
	routeOpenAPI:      {"openapi", get},
	routeStatus:       {"status", get},
	routeGroups:       {"groups", get | post},
	routeGroup:        {"group", get | del},
	routeGroupHealth:  {"group_health", get | options},
	routeTransactions: {"transactions", post},
	routeTransaction:  {"transaction", get},
	routeProcedure:    {"procedure", post},
	routeCommit:       {"transaction_commit", post},
	routeAbort:        {"transaction_abort", post},
	routeHolds:        {"holds", get},
	routeHoldAbort:    {"hold_abort", post},
	routeTables:       {"tables", get},
	routeQuery:        {"query", post},
	routeSQL:          {"sql", post},
	routeRows:         {"rows", get},
	routeImports:      {"imports", get},
	routeSchema:       {"schema", get | put},
	routeGroupOpenAPI: {"group_openapi", get},
	routeRestoreDrop:  {"schema_restore", post},
	routePurgeDrop:    {"schema_purge", post},
	routeVerify:       {"verify", post},
	routeExport:       {"export", get},
	routeChanges:      {"changes", get},
	routeTrust:        {"trust", post},
	routeSkip:         {"skip", post},
	routeRepair:       {"repair", get | post},
	routeRecover:      {"recover", get | post},
	routeRestore:      {"restore", post},
	routePrimary:      {"primary", post},
	routePartitions:   {"partitions", get | post},
	routePartition:    {"partition", get | del},
	routeTasks:        {"tasks", get},
	routeTask:         {"task", get | put | del},
	routeTaskRelease:  {"task_release", post},
	routeTaskLogs:     {"task_logs", get},
	routeTaskRun:      {"task_run", post},
	routeSettings:     {"settings", get | put},
	routePolicies:     {"policies", get},
	routePolicy:       {"policy", get | put | del},
	routeExplain:      {"explain", post},
	routeHistory:      {"history", get},
	routeNodes:        {"nodes", get},
	routeNode:         {"node", get | del | patch},
	routeNodeDrain:    {"node_drain", post},
	routeNodeUndrain:  {"node_undrain", post},
	routeNodeReplace:  {"node_replace", post},
	routeTokens:       {"tokens", get | post | put},
	routeToken:        {"token", del},
	routeFormat:       {"format", get | put},
	routeAuth:         {"auth", get | put},
	routeSession:      {"auth_session", post},
	routeCallers:      {"auth_tokens", get | post},
	routeCaller:       {"auth_token", put | del},
	routeRoles:        {"roles", get},
	routeRole:         {"role", get | put | del},
	routeAudit:        {"audit", get},
	routeBackups:      {"backups", get},
	routeBackupVerify: {"backup_verify", post},
	routeConsole:      {"console", get | options},
	routeHandbook:     {"handbook", get},
	routeTopics:       {"topics", get},
	routeTopic:        {"topic", get | post},
	routeConsumers:    {"consumers", get},
	routeConsumer:     {"consumer", get | put | del},
	routeReceive:      {"consumer_receive", post},
	routeAck:          {"consumer_ack", post},
	routeRetry:        {"consumer_retry", post},
	routeExtend:       {"consumer_extend", post},
	routePause:        {"consumer_pause", post},
	routeResume:       {"consumer_resume", post},
	routeSeek:         {"consumer_seek", post},
	routeRedrive:      {"consumer_redrive", post},

	routeTimers:         {"timers", get},
	routeTimersPause:    {"timers_pause", post},
	routeTimersResume:   {"timers_resume", post},
	routeSchedule:       {"schedule", get},
	routeSchedulePause:  {"schedule_pause", post},
	routeScheduleResume: {"schedule_resume", post},
	routeScheduleRetry:  {"schedule_retry", post},
	routeLater:          {"later", get},
	routeLaterCall:      {"later_call", get | del},
	routeLaterRetry:     {"later_retry", post},

	routeFiles: {"files", get},
	routeFile:  {"file", get | put | del},
}

// target is where a request goes.
type target struct {
	route    route
	group    string
	arg      string // the id of a transaction or delayed call, the path of a file, or the name of a procedure, table, topic, schedule, node or task
	consumer string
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
	return target{route: routeWithin(segments[1:n]), group: segments[0], arg: segments[2], consumer: segments[4]}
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
			return target{route: routeToken, arg: segments[0]}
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
	to := target{route: routeNode, arg: segments[0]}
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

// methodOf returns the request's method. HEAD counts as GET, because the server omits the body.
func methodOf(h *fasthttp.RequestHeader) methods {
	switch string(h.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead:
		return get
	case fasthttp.MethodPost:
		return post
	case fasthttp.MethodPut:
		return put
	case fasthttp.MethodDelete:
		return del
	case fasthttp.MethodPatch:
		return patch
	case fasthttp.MethodOptions:
		return options
	}
	return 0
}

// reads reports whether the method is read-only on every route.
func (m methods) reads() bool { return m&(get|options) != 0 }

// allow lists the methods of a route for the Allow header.
func (m methods) allow() string {
	var names []string
	if m&get != 0 {
		names = append(names, fasthttp.MethodGet, fasthttp.MethodHead)
	}
	if m&post != 0 {
		names = append(names, fasthttp.MethodPost)
	}
	if m&put != 0 {
		names = append(names, fasthttp.MethodPut)
	}
	if m&del != 0 {
		names = append(names, fasthttp.MethodDelete)
	}
	if m&patch != 0 {
		names = append(names, fasthttp.MethodPatch)
	}
	if m&options != 0 {
		names = append(names, fasthttp.MethodOptions)
	}
	return strings.Join(names, ", ")
}
