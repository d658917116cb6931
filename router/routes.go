package router

import (
	"math"
	"slices"

	"lockstep/engine/program"
)

// These are the router's own routes. files.go has those of files, and Config.Routes adds those of
// other subjects.

// nodeRoutes are about the node that is asked.
func (s *Server) nodeRoutes() []Route {
	return []Route{
		{Name: "healthz", Path: "/healthz", Methods: healthCheck(health, untraced)},
		{Name: "readyz", Path: "/readyz", Methods: healthCheck(s.ready, untraced)},
		{Name: "group_health", Path: "/v1/groups/{group}/health", Methods: healthCheck(s.groupHealth, 0)},
		{Name: "metrics", Path: "/metrics", Methods: []Method{
			{Verb: GET, Needs: MayMeasure, Traits: Compress | anyParams | untraced, Serve: s.exposeMetrics},
		}},
		{Name: "openapi", Path: "/openapi.yaml", Methods: []Method{
			{Verb: GET, Needs: MayView, Traits: Compress | anyParams, Serve: describeAPI},
		}},
		{Name: "console", Path: consolePath + "*", Also: []string{"/", "/console"}, Methods: []Method{
			{Verb: GET, Needs: Public, Traits: Compress | untraced, Serve: s.consoleFile},
			{Verb: OPTIONS, Needs: Public, Traits: Compress | untraced, Serve: s.ready}, // HAProxy's health check, if it is given no path
		}},
		// Problem documents (type) and alerts (runbook_url) link to the handbook.
		{Name: "handbook", Path: "/problems/*", Also: []string{"/alerts/*"}, Methods: []Method{
			{Verb: GET, Needs: Public, Traits: Compress, Serve: handbook},
		}},
		{Name: "auth_session", Path: "/v1/auth/session", Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Body: MaxAdminBytes, Serve: s.issueSession},
		}},
	}
}

// healthCheck returns the methods that probes use.
func healthCheck(serve Handler, traits Traits) []Method {
	return []Method{{Verb: GET, Needs: Public, Traits: traits, Serve: serve}, {Verb: OPTIONS, Needs: Public, Traits: traits, Serve: serve}}
}

// HealthCheck returns the methods of a subject's route for probes. They are public, and are not traced.
func HealthCheck(serve Handler) []Method { return healthCheck(serve, untraced) }

func (s *Server) transactionRoutes() []Route {
	ordered := Flag("ordered")
	ordered.fits = onlyForStreams
	return []Route{
		{Name: "transactions", Path: "/v1/groups/{group}/transactions", Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: withDryRun(ordered), Traits: Compress | Keyed | idInBody | recalls, Serve: s.postTransactions},
		}},
		{Name: "batch", Path: "/v1/groups/{group}/batch", Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Lacks: map[string]string{paramDryRun: dryRunsAlone}, Body: MaxDocumentBytes, Traits: Compress | recalls | perLine, Serve: s.postBatch},
		}},
		{Name: "transaction", Path: "/v1/groups/{group}/transactions/{id}", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress | recalls, Serve: s.getOutcome},
		}},
		// A query parameter would change the signatures of generated clients, and the oldest nodes would ignore it.
		{Name: "transaction_of", Path: "/v1/groups/{group}/transactions/{id}/owners/{owner}", Feature: "lookups of other callers' ids", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: MayAdminister, Body: MaxDocumentBytes, Traits: Compress, Serve: s.getOutcome},
		}},
		{Name: "procedure", Path: "/v1/groups/{group}/procedures/{procedure}", Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: withDryRun(), Body: MaxDocumentBytes, Traits: Keyed | idInBody | recalls, Serve: s.callProcedure},
		}},
		{Name: "execute", Path: "/v1/groups/{group}/execute", Feature: "SQL that writes", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: []Param{Flag(paramDryRun)}, Body: MaxDocumentBytes, Traits: Compress | Keyed | idInBody | recalls, Serve: s.execute},
		}},
		{Name: "evaluate", Path: "/v1/groups/{group}/evaluate", Feature: "transaction functions", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress | OnlyReads | IgnoresKey | recalls, Serve: s.evaluateFunction},
		}},
		{Name: routeDryRun, Path: "/v1/groups/{group}/dry-run", Feature: "dry runs", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: []Param{Flag(paramTrace)}, Body: MaxDocumentBytes, Traits: Compress | OnlyReads | IgnoresKey, Serve: reading(s.dryRun)},
		}},
		{Name: "transaction_commit", Path: "/v1/groups/{group}/transactions/{id}/commit", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress | recalls, Serve: s.decider(true)},
		}},
		{Name: "transaction_abort", Path: "/v1/groups/{group}/transactions/{id}/abort", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: recalls, Serve: s.decider(false)},
		}},
		{Name: "holds", Path: "/v1/groups/{group}/holds", Feature: "lists of holds", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: MayOperate, Params: []Param{Text("after"), Number("limit", 1, MaxPageRows)}, Body: MaxDocumentBytes, Serve: reading(listHolds)},
		}},
		{Name: "hold_abort", Path: "/v1/groups/{group}/holds/{id}/abort", Feature: "aborts of holds by operators", Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: MayOperate, Params: []Param{Text("owner")}, Body: MaxDocumentBytes, Serve: s.abortHold},
		}},
	}
}

func (s *Server) readRoutes() []Route {
	const query = Compress | OnlyReads | IgnoresKey | anyReader | longRead
	return []Route{
		{Name: "tables", Path: "/v1/groups/{group}/tables", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: AnyCaller, Params: withConsistency(Text("name")), Body: MaxDocumentBytes, Serve: reading(listTables)},
		}},
		{Name: "query", Path: "/v1/groups/{group}/query", Where: Replica, Methods: []Method{{
			Verb: POST, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: query, Serve: reading(s.query),
			Params: withConsistency(Flag("explain"), Number("limit", 1, program.MaxScanLimit), Text("after"), Flag("commit_revisions")),
		}}},
		{Name: "sql", Path: "/v1/groups/{group}/sql", Feature: featureSQL, Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: withConsistency(Flag("raw"), Flag("explain")), Body: MaxDocumentBytes, Traits: query, Serve: s.postSQL},
		}},
		{Name: "watch", Path: "/v1/groups/{group}/watch", Feature: "live queries", Where: HandlerDecides, Methods: []Method{
			{Verb: POST, Needs: AnyCaller, Params: []Param{Number("min_revision", 0, math.MaxUint64)}, Body: maxWatchBytes, Traits: Compress | OnlyReads | IgnoresKey, Serve: s.postWatch},
		}},
		{Name: "rows", Path: "/v1/groups/{group}/tables/{table}/rows", Where: HandlerDecides, Methods: []Method{{
			Verb: GET, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress | anyReader, Serve: s.getRows,
			Params: withConsistency(repeated("key"), repeated("prefix"), Text("index"), Number("limit", 1, MaxPageRows), Text("after"), Flag("raw")),
		}}},
		{Name: "imports", Path: "/v1/groups/{group}/tables/{table}/imports", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress, Serve: reading(listImports)},
		}},
		{Name: "sequences", Path: "/v1/groups/{group}/tables/{table}/sequences", Feature: "counters of sequences", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: AnyCaller, Body: MaxDocumentBytes, Serve: reading(listSequences)},
		}},
	}
}

func (s *Server) schemaRoutes() []Route {
	revision, breaks := Number("revision", 1, math.MaxUint64), oneOf("breaks", "allow", "refuse")
	return []Route{
		{Name: "schema", Path: "/v1/groups/{group}/schema", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: MayView, Params: withConsistency(Flag("types")), Body: maxSchemaBytes, Traits: Compress, Serve: reading(getSchema)},
			{
				Verb: PUT, Needs: MayAdminister, Body: maxSchemaBytes, Traits: Compress | Conditional | guardsSchema, Serve: s.putSchema,
				Params: []Param{Flag("dry_run"), Consent("drops"), breaks, Number("language", 1, math.MaxUint32), Flag("update_time_zones")},
			},
		}},
		{Name: "group_openapi", Path: "/v1/groups/{group}/openapi.yaml", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: MayView, Body: MaxDocumentBytes, Traits: Compress, Serve: reading(describeGroup)},
		}},
		{Name: "schema_restore", Path: "/v1/groups/{group}/schema/restore", Target: "restore", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: MayAdminister, Params: []Param{Text("name"), Text("as"), revision, breaks}, Body: MaxDocumentBytes, Traits: Conditional, Serve: s.restoreDrop},
		}},
		{Name: "schema_purge", Path: "/v1/groups/{group}/schema/purge", Target: "purge", Feature: "purges of dropped data", Where: Replica, Methods: []Method{
			{Verb: POST, Needs: MayAdminister, Params: []Param{Text("name"), revision}, Body: MaxDocumentBytes, Traits: Conditional, Serve: s.purgeDrop},
		}},
	}
}

// recordingRoutes stream a group's history out of the cluster, or into it.
func (s *Server) recordingRoutes() []Route {
	restore := Method{
		Verb: POST, Needs: MayAdminister, Traits: drains, Precheck: s.checkRestore, Serve: s.restore,
		Params: []Param{
			Text("from"), Text("at"), Text("nodes"), Number("copies", 1, math.MaxInt32), Text("by"),
			Text("upload"), Number("offset", 0, math.MaxInt64), Flag("settings"), Flag("keep_sequences"), Flag("overrule_policy"),
		},
	}
	restoreAll := restore
	restoreAll.Params = append(slices.Clone(restore.Params), Flag("cluster"), Flag("history"))
	return []Route{
		{Name: "export", Path: "/v1/groups/{group}/export", Where: KnownGroup, Methods: []Method{
			{Verb: GET, Needs: MayAdminister, Params: []Param{oneOf("from", "start", "now"), Text("follow"), Flag("settings")}, Serve: s.export},
		}},
		{Name: "changes", Path: "/v1/groups/{group}/changes", Where: KnownGroup, Methods: []Method{{
			Verb: GET, Needs: AnyCaller, Traits: Compress | tokenInURL, Serve: changes,
			Params: []Param{Text("from"), Flag("follow"), Text("tables"), Text("topics"), Text("where"), Flag("layout"), Text(paramAccessToken)},
		}}},
		{Name: "past", Path: "/v1/groups/{group}/past", Feature: "measures of a group's history", Where: Replica, Methods: []Method{
			{Verb: GET, Needs: MayAdminister, Body: MaxDocumentBytes, Serve: reading(getPast)},
		}},
		// The group doesn't exist yet.
		{Name: routeRestore, Path: "/v1/groups/{group}/restore", Where: AnyNode, Methods: []Method{restoreAll}},
		{Name: routeRestoreNoHistory, Path: "/v1/groups/{group}/restore/no-history", Where: AnyNode, Methods: []Method{restore}},
	}
}
