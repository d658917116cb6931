package router

import (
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
	routeDead
	routeDiscard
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
	routeUploads
	routeUpload
	routeCount
)

// isQuery reports whether a route is a read that may run for long.
func (r route) isQuery() bool { return r == routeQuery || r == routeSQL }

// decides reports whether a route ends the hold of a transaction across groups.
func (r route) decides() bool { return r == routeCommit || r == routeAbort || r == routeHoldAbort }

// Verb is a set of the methods that a route takes.
type Verb uint8

const (
	GET Verb = 1 << iota
	POST
	PUT
	DELETE
	PATCH
	OPTIONS
)

// routeSpec has a route's metric label and allowed methods.
type routeSpec struct {
	name  string
	takes Verb
}

// routeTable is indexed by route. It is read-only.
var routeTable = [routeCount]routeSpec{
	routeUnknown:      {"unknown", 0},
	routeHealth:       {"healthz", GET | OPTIONS},
	routeReady:        {"readyz", GET | OPTIONS},
	routeMetrics:      {"metrics", GET},
	routeOpenAPI:      {"openapi", GET},
	routeStatus:       {"status", GET},
	routeGroups:       {"groups", GET | POST},
	routeGroup:        {"group", GET | DELETE},
	routeGroupHealth:  {"group_health", GET | OPTIONS},
	routeTransactions: {"transactions", POST},
	routeTransaction:  {"transaction", GET},
	routeProcedure:    {"procedure", POST},
	routeCommit:       {"transaction_commit", POST},
	routeAbort:        {"transaction_abort", POST},
	routeHolds:        {"holds", GET},
	routeHoldAbort:    {"hold_abort", POST},
	routeTables:       {"tables", GET},
	routeQuery:        {"query", POST},
	routeSQL:          {"sql", POST},
	routeRows:         {"rows", GET},
	routeImports:      {"imports", GET},
	routeSchema:       {"schema", GET | PUT},
	routeGroupOpenAPI: {"group_openapi", GET},
	routeRestoreDrop:  {"schema_restore", POST},
	routePurgeDrop:    {"schema_purge", POST},
	routeVerify:       {"verify", POST},
	routeExport:       {"export", GET},
	routeChanges:      {"changes", GET},
	routeTrust:        {"trust", POST},
	routeSkip:         {"skip", POST},
	routeRepair:       {"repair", GET | POST},
	routeRecover:      {"recover", GET | POST},
	routeRestore:      {"restore", POST},
	routePrimary:      {"primary", POST},
	routePartitions:   {"partitions", GET | POST},
	routePartition:    {"partition", GET | DELETE},
	routeTasks:        {"tasks", GET},
	routeTask:         {"task", GET | PUT | DELETE},
	routeTaskRelease:  {"task_release", POST},
	routeTaskLogs:     {"task_logs", GET},
	routeTaskRun:      {"task_run", POST},
	routeSettings:     {"settings", GET | PUT},
	routePolicies:     {"policies", GET},
	routePolicy:       {"policy", GET | PUT | DELETE},
	routeExplain:      {"explain", POST},
	routeHistory:      {"history", GET},
	routeNodes:        {"nodes", GET},
	routeNode:         {"node", GET | DELETE | PATCH},
	routeNodeDrain:    {"node_drain", POST},
	routeNodeUndrain:  {"node_undrain", POST},
	routeNodeReplace:  {"node_replace", POST},
	routeTokens:       {"tokens", GET | POST | PUT},
	routeToken:        {"token", DELETE},
	routeFormat:       {"format", GET | PUT},
	routeAuth:         {"auth", GET | PUT},
	routeSession:      {"auth_session", POST},
	routeCallers:      {"auth_tokens", GET | POST},
	routeCaller:       {"auth_token", PUT | DELETE},
	routeRoles:        {"roles", GET},
	routeRole:         {"role", GET | PUT | DELETE},
	routeAudit:        {"audit", GET},
	routeBackups:      {"backups", GET},
	routeBackupVerify: {"backup_verify", POST},
	routeConsole:      {"console", GET | OPTIONS},
	routeHandbook:     {"handbook", GET},
	routeTopics:       {"topics", GET},
	routeTopic:        {"topic", GET | POST},
	routeConsumers:    {"consumers", GET},
	routeConsumer:     {"consumer", GET | PUT | DELETE},
	routeReceive:      {"consumer_receive", POST},
	routeAck:          {"consumer_ack", POST},
	routeRetry:        {"consumer_retry", POST},
	routeExtend:       {"consumer_extend", POST},
	routePause:        {"consumer_pause", POST},
	routeResume:       {"consumer_resume", POST},
	routeSeek:         {"consumer_seek", POST},
	routeDead:         {"consumer_dead", GET},
	routeDiscard:      {"consumer_discard", POST},
	routeRedrive:      {"consumer_redrive", POST},

	routeTimers:         {"timers", GET},
	routeTimersPause:    {"timers_pause", POST},
	routeTimersResume:   {"timers_resume", POST},
	routeSchedule:       {"schedule", GET},
	routeSchedulePause:  {"schedule_pause", POST},
	routeScheduleResume: {"schedule_resume", POST},
	routeScheduleRetry:  {"schedule_retry", POST},
	routeLater:          {"later", GET},
	routeLaterCall:      {"later_call", GET | DELETE},
	routeLaterRetry:     {"later_retry", POST},

	routeFiles: {"files", GET},
	routeFile:  {"file", GET | PUT | DELETE},

	routeUploads: {"uploads", GET},
	routeUpload:  {"upload", DELETE},
}

// methodOf returns the request's method. HEAD counts as GET, because the server omits the body.
func methodOf(h *fasthttp.RequestHeader) Verb {
	switch string(h.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead:
		return GET
	case fasthttp.MethodPost:
		return POST
	case fasthttp.MethodPut:
		return PUT
	case fasthttp.MethodDelete:
		return DELETE
	case fasthttp.MethodPatch:
		return PATCH
	case fasthttp.MethodOptions:
		return OPTIONS
	}
	return 0
}

// reads reports whether the method is read-only on every route.
func (m Verb) reads() bool { return m&(GET|OPTIONS) != 0 }

// allow lists the methods of a route for the Allow header.
func (m Verb) allow() string {
	var names []string
	if m&GET != 0 {
		names = append(names, fasthttp.MethodGet, fasthttp.MethodHead)
	}
	if m&POST != 0 {
		names = append(names, fasthttp.MethodPost)
	}
	if m&PUT != 0 {
		names = append(names, fasthttp.MethodPut)
	}
	if m&DELETE != 0 {
		names = append(names, fasthttp.MethodDelete)
	}
	if m&PATCH != 0 {
		names = append(names, fasthttp.MethodPatch)
	}
	if m&OPTIONS != 0 {
		names = append(names, fasthttp.MethodOptions)
	}
	return strings.Join(names, ", ")
}
