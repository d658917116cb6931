package router

import (
	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// serveRoute dispatches an authorized request.
func (s *Server) serveRoute(rq *Request) *api.Problem {
	switch rq.route {
	case routeHealth:
		return s.health(rq)
	case routeReady:
		return s.ready(rq)
	case routeGroupHealth:
		return s.groupHealth(rq)
	case routeMetrics:
		return s.exposeMetrics(rq)
	case routeOpenAPI:
		return s.describe(rq)
	case routeConsole:
		return s.consoleFile(rq)
	case routeHandbook:
		return s.handbook(rq)
	case routeStatus:
		return s.answerDocument(rq, fasthttp.StatusOK, s.visibleStatus(rq))
	case routeGroups:
		return s.groups(rq)
	case routeTasks, routeTask, routeTaskRelease, routeTaskLogs, routeTaskRun:
		return s.serveTasks(rq)
	case routePolicies, routePolicy, routeExplain:
		return s.servePolicies(rq)
	case routeNodes:
		return s.nodes(rq)
	case routeNode:
		return s.node(rq)
	case routeNodeDrain, routeNodeUndrain, routeNodeReplace:
		return s.nodeAction(rq)
	case routeTokens, routeToken:
		return s.tokens(rq)
	case routeFormat:
		return s.format(rq)
	case routeAuth, routeSession, routeCallers, routeCaller, routeRoles, routeRole:
		return s.serveCallers(rq)
	case routeAudit:
		return s.audit(rq)
	case routeBackups, routeBackupVerify: // includes deleted groups
		return s.backups(rq)
	case routeRecover: // includes the catalog, which group lookups depend on
		return s.recover(rq)
	case routeRestore: // the group doesn't exist yet
		return s.restore(rq)
	}
	return s.serveGroup(rq)
}

// serveGroup serves a group's request locally or on a node with a replica.
func (s *Server) serveGroup(rq *Request) *api.Problem {
	if p := s.exists(rq); p != nil {
		return p
	}
	switch rq.route {
	case routeSettings:
		return s.groupSettings(rq)
	case routeGroup:
		if methodOf(&rq.HTTP.Request.Header) == DELETE {
			return s.deleteGroup(rq)
		}
		return s.group(rq)
	case routePartitions:
		return s.partitions(rq)
	case routePartition:
		return s.partition(rq)
	case routeChanges:
		return s.changes(rq)
	case routeExport:
		return s.export(rq)
	case routeHistory:
		return s.history(rq)
	case routePrimary:
		return s.primary(rq)
	}
	f, p := s.find(rq.Group)
	if p != nil {
		return p
	}
	if f == nil && rq.Forwarded {
		return rq.noReplica()
	}
	if rq.route.isTopic() {
		return s.serveTopics(rq, f)
	}
	if rq.route == routeFile {
		return s.serveFile(rq, f)
	}
	if rq.route == routeTransactions && isLines(&rq.HTTP.Request.Header) {
		return s.transactions(rq, f)
	}
	limit := MaxDocumentBytes
	if rq.route == routeSchema {
		limit = maxSchemaBytes
	}
	if p := s.readBody(rq, limit); p != nil {
		return p
	}
	if rq.route == routeProcedure {
		if p := s.asTransaction(rq); p != nil {
			return p
		}
	}
	if rq.route == routeHoldAbort { // the node that was asked writes the audit log
		rq.About = holdName(rq.holdID())
	}
	if rq.route == routeSQL || rq.wantsTable() {
		return s.serveSQL(rq, f)
	}
	if f == nil {
		return s.serveElsewhere(rq)
	}
	s.stampLag(rq, f)
	if rq.route.isTimer() {
		return s.serveTimers(rq, f)
	}
	switch rq.route {
	case routeTransactions:
		return s.transact(rq, f)
	case routeSchema:
		if methodOf(&rq.HTTP.Request.Header) == PUT {
			return s.putSchema(rq, f)
		}
		return s.read(rq, f, s.getSchema)
	case routeGroupOpenAPI:
		return s.read(rq, f, s.describeGroup)
	case routeRestoreDrop, routePurgeDrop:
		return s.changeDrop(rq, f, rq.route == routePurgeDrop)
	case routeTransaction:
		return s.getOutcome(rq, f)
	case routeCommit, routeAbort:
		return s.serveAcross(rq, f, rq.callersID(rq.Arg), (*acrossRequest).decide)
	case routeHolds:
		return s.read(rq, f, s.listHolds)
	case routeHoldAbort:
		return s.abortHold(rq, f)
	case routeTables:
		return s.read(rq, f, s.listTables)
	case routeTrust:
		return s.trust(rq)
	case routeRepair:
		return s.repair(rq)
	case routeSkip:
		return s.skip(rq)
	case routeVerify:
		return s.verify(rq)
	case routeQuery:
		return s.read(rq, f, s.query)
	case routeFiles:
		return s.read(rq, f, s.listFiles)
	case routeUploads:
		return s.read(rq, f, s.listUploads)
	case routeUpload:
		return s.cancelUpload(rq, f)
	case routeImports:
		return s.read(rq, f, s.imports)
	default:
		return s.read(rq, f, s.rows)
	}
}
