package router

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/engine/access"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/jobs"
	"lockstep/router/tasks"
	"lockstep/router/testkit/described"
)

var parsedOpenAPI = sync.OnceValues(func() (*described.Checker, error) { return described.New(openAPI) })

// description returns openapi.yaml. The tests share it, because parsing it is slow.
func description(t *testing.T) *described.Checker {
	c, err := parsedOpenAPI()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var describedMethods = map[string]Verb{"GET": GET, "HEAD": GET, "POST": POST, "PUT": PUT, "DELETE": DELETE, "PATCH": PATCH, "OPTIONS": OPTIONS}

// openapi.yaml has exactly the paths and methods that are served.
func TestEveryRouteIsDescribed(t *testing.T) {
	routes, found := allRoutes(t), map[*servedRoute]Verb{}
	for path, item := range description(t).Doc().Paths.Map() {
		to := routes.find(strings.NewReplacer("{", "", "}", "").Replace(path)).route
		if to == routes.unknown {
			t.Errorf("%s is described but not served", path)
		}
		for method := range item.Operations() {
			found[to] |= describedMethods[method]
		}
	}
	for _, r := range routes.all {
		if found[r] != r.verbs {
			t.Errorf("the route %s takes %s, and openapi.yaml has %s", r.Name, r.verbs.allow(), found[r].allow())
		}
	}
}

// The parameters and preconditions in openapi.yaml match the tables that validate requests.
func TestEveryParameterIsDescribed(t *testing.T) {
	routes := allRoutes(t)
	// Files check their preconditions themselves, so their routes don't declare them.
	ofFiles := map[Verb][]string{
		GET:    {"If-Match", "If-Unmodified-Since", "If-None-Match", "If-Range"},
		PUT:    {"If-Match", "If-Unmodified-Since", "If-None-Match"},
		DELETE: {"If-Match", "If-Unmodified-Since"},
	}
	for path, item := range description(t).Doc().Paths.Map() {
		to := routes.find(strings.NewReplacer("{", "", "}", "").Replace(path)).route
		for method, operation := range item.Operations() {
			var described, declared []string
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				if p.Value.In == "header" && strings.HasPrefix(p.Value.Name, "If-") {
					described = append(described, p.Value.Name)
				}
				if p.Value.In != "query" {
					continue
				}
				is, form := p.Value.Schema.Value, ""
				if is.Min != nil {
					form += fmt.Sprint(" from ", *is.Min)
				}
				if is.Max != nil {
					form += fmt.Sprint(" to ", *is.Max)
				}
				for _, word := range is.Enum {
					form += fmt.Sprint(" ", word)
				}
				described = append(described, p.Value.Name+" "+is.Type.Slice()[0]+form)
			}
			m := to.method(describedMethods[method])
			for _, p := range m.Params {
				form := ""
				if p.most > 0 {
					form += fmt.Sprint(" from ", p.least)
				}
				if p.most > 0 && p.most < math.MaxInt32 {
					form += fmt.Sprint(" to ", p.most)
				}
				for _, word := range p.words {
					form += " " + word
				}
				declared = append(declared, p.name+" "+p.kind+form)
			}
			if m.Traits&Conditional != 0 {
				declared = append(declared, "If-Match")
				if describedMethods[method] == PUT {
					declared = append(declared, "If-None-Match")
				}
			}
			if to.Name == "file" {
				declared = append(declared, ofFiles[describedMethods[method]]...)
			}
			slices.Sort(described)
			slices.Sort(declared)
			if !slices.Equal(described, declared) {
				t.Errorf("%s %s takes\n%q, and openapi.yaml has\n%q", method, path, declared, described)
			}
		}
	}
}

// The fields in openapi.yaml match the Go types.
func TestEveryMemberIsDescribed(t *testing.T) {
	err := description(t).CheckMembers(map[string]any{
		"ClusterStatus": api.ClusterStatus{}, "NodeStatus": api.NodeStatus{}, "CertificateStatus": api.CertificateStatus{}, "GroupStatus": api.GroupStatus{}, "GroupFault": api.GroupFault{},
		"PartitionStatus": api.PartitionStatus{}, "Progress": api.Progress{}, "Divergence": api.Divergence{}, "CatalogStatus": api.CatalogStatus{},
		"Recovered": api.Recovered{}, "History": api.History{}, "LostRevisions": api.LostRevisions{}, "TaskBrief": api.TaskBrief{}, "TaskFailure": api.TaskFailure{}, "Trouble": api.Trouble{}, "InDoubt": api.InDoubt{},
		"SchemaChange": api.SchemaChange{}, "SchemaPlan": api.SchemaPlan{}, "SchemaPass": api.SchemaPass{}, "SchemaLoss": api.SchemaLoss{}, "Dropping": api.Dropping{},
		"Node": api.NodeDetail{}, "NodeChange": api.NodeChange{}, "GroupSpec": api.GroupSpec{}, "PartitionSpec": api.PartitionSpec{}, "Removal": api.Removal{},
		"Handover": api.Handover{}, "VerifyReport": api.VerifyReport{}, "VerifiedCopy": api.VerifiedCopy{},
		"RecoveryPlan": api.RecoveryPlan{}, "SurvivingCopy": api.SurvivingCopy{}, "RecoveryOrder": api.RecoveryOrder{}, "RecoveryResult": api.RecoveryResult{},
		"PartitionChange": api.PartitionChange{}, "SiteStatus": api.SiteStatus{}, "Site": api.Site{}, "StandbyGroup": api.StandbyGroup{},
		"FailoverPlan": api.FailoverPlan{}, "KeptGroup": api.KeptGroup{}, "FailoverOrder": api.FailoverOrder{}, "Overridden": api.Overridden{},
		"Latency": api.Latency{}, "Format": api.FormatStatus{}, "TokenList": api.TokenList{}, "TokenStatus": api.TokenStatus{}, "Token": api.Token{},
		"Task": api.TaskStatus{}, "TaskHolder": api.TaskHolder{}, "TaskAssignment": api.TaskAssignment{}, "TaskLogs": api.TaskLogs{}, "TaskLine": tasks.Line{},
		"TaskMirror": tasks.Mirror{}, "MirrorStatus": api.MirrorStatus{}, "MirrorReport": client.MirrorReport{}, "MirroredTable": client.MirroredTable{}, "DifferingRow": client.DifferingRow{},
		"Layout": client.Layout{}, "TableLayout": client.TableLayout{}, "ColumnLayout": client.ColumnLayout{}, "PrimaryStart": client.PrimaryStart{},
		"TaskVersions": api.TaskVersions{}, "TaskVersion": api.TaskVersion{},
		"TaskDefinition": tasks.Definition{}, "TaskHealth": tasks.Health{}, "TaskExecution": tasks.State{}, "TaskRun": jobs.Run{},
		"Caller": api.CallerStatus{}, "CallerSpec": api.CallerSpec{}, "NewCaller": api.NewCaller{}, "CallersResult": api.CallersResult{}, "RoleResult": api.RoleResult{}, "Action": api.Action{},
		"FileInfo": api.FileInfo{}, "FilePage": api.FileList{}, "FileUsage": api.FileUsage{}, "FileProgress": FileProgress{}, "FileRules": access.FileRules{},
		"Upload": api.UploadInfo{}, "UploadPage": api.UploadList{}, "UploadCancellation": api.UploadCancellation{},
		"Session": api.Session{}, "SessionSpec": api.SessionSpec{}, "CallerRights": api.CallerRights{}, "Permit": access.Permit{},
		"SetAsideList": api.SetAsideList{}, "SetAside": api.SetAside{}, "Salvage": api.Salvage{}, "LostTransaction": api.LostTransaction{},
		"BackupList": api.BackupList{}, "Backup": api.BackupStatus{}, "BackupPlace": api.BackupPlace{}, "BackupCheck": api.BackupCheck{},
		"PolicyResult": api.PolicyResult{}, "Unready": api.Unready{}, "Explanation": policy.Explanation{}, "CandidateExplanation": policy.CandidateExplanation{},
		"RequireExplained": policy.RequireExplained{}, "PreferExplained": policy.PreferExplained{}, "NotUsed": policy.NotUsed{},
	})
	if err != nil {
		t.Error(err)
	}
}

// openapi.yaml has nothing that is known to break a code generator.
func TestDescriptionSuitsGenerators(t *testing.T) {
	obstacles, err := described.Obstacles(openAPI)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range obstacles {
		t.Error(o)
	}
}

// Each kind of obstacle is found if it gets into openapi.yaml.
func TestObstaclesToGeneratorsAreFound(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"GroupParam", "task_line", "TaskLine"},
		{"QueryDocument", "Query", "queryParams"},
		{"RowOrPage", "TransactResponse", "the operation transact"},
		{"params: {type: object, additionalProperties: true}", "params: {type: object}", "additionalProperties"},
		{"/v1/roles/{name}:\n    parameters: [{name: name,", "/v1/roles/{role}:\n    parameters: [{name: role,", "path parameter role"},
		{"content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}", "content: {application/json: {}, text/csv: {}}", "x-other-content"},
		{"content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}", "content: {application/json: {}, application/x-ndjson: {}}", "x-other-content"},
		{"anyOf: [{$ref: '#/components/schemas/Row'},", "anyOf: [{type: object, additionalProperties: true},", "named schema"},
		{"requestBody: {required: true, content", "requestBody: {content", "required: true"},
		{"security: [{bearer: []}, {}]", "", "security"},
		{"securitySchemes:", "x-schemes:", "security"},
		{", format: int64", "", "int64"},
		{", format: double", "", "double"},
		{"dry_run: {type: boolean}", "dry_run: {type: boolean, default: false}", "default"},
	} {
		obstacles, err := described.Obstacles([]byte(strings.ReplaceAll(string(openAPI), c.old, c.new)))
		if err != nil || !strings.Contains(strings.Join(obstacles, "\n"), c.want) {
			t.Errorf("%q instead of %q: got %q, %v; want an obstacle with %q", c.new, c.old, obstacles, err, c.want)
		}
	}
}

// Generated types allow only the described fields, so a document's fields must all be there.
func TestFieldsOfDocumentsAreDescribed(t *testing.T) {
	schemas := description(t).Doc().Components.Schemas
	for name, want := range map[string]string{
		"QueryDocument": "body params procedure return steps text_types types",
		"Transaction":   "body hold id import over params parts procedure return steps text_types types",
		"Part":          "as barrier body group params procedure return steps types with",
		"Role":          "append call consume emit files functions group holds lookups read role users write",
	} {
		if got := strings.Join(slices.Sorted(maps.Keys(schemas[name].Value.Properties)), " "); got != want {
			t.Errorf("%s has the fields %s, and openapi.yaml describes %s", name, want, got)
		}
	}
}

// Problem documents match their schema in openapi.yaml.
func TestProblemsAreAsDescribed(t *testing.T) {
	c, err := described.New(openAPI) // not the shared one, because it records the answers
	if err != nil {
		t.Fatal(err)
	}
	cluster := &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}, unready: []api.Unready{{Code: "no_primary", Group: "bank", Detail: "not yet"}}}
	_, ln := startServer(t, cluster)
	client := clientOf(t, ln)
	c.Base = client.Transport
	client.Transport = c
	for _, rq := range []struct{ method, path, body string }{
		{http.MethodGet, "/readyz", ""},
		{http.MethodPost, "/v1/groups/bank/transactions", `{"procedure": "transfer", "params": {"from": "alice", "to": "bob", "amount": 1000}}`},
		{http.MethodPost, "/v1/groups/bank/transactions", `{"procedure": "transfer", "params": {"from": 1}}`},
		{http.MethodPost, "/v1/groups/bank/transactions", `{`},
		{http.MethodPost, "/v1/groups/bank/query?explain=true", `{"steps": [{"get": "accounts"}], "params": {"abort": true}}`},
		{http.MethodGet, "/v1/groups/none", ""},
		{http.MethodGet, "/v1/groups/bank/settings", ""},
		{http.MethodPost, "/v1/groups/bank/trust", `{"node": "n1"}`},
		{http.MethodPost, "/v1/groups/bank/skip", `{"revision": 4, "reason": "a defect"}`},
	} {
		if status, _, body := send(t, client, rq.method, rq.path, rq.body); status/100 == 5 && status != 503 && status != 501 {
			t.Errorf("%s %s: %d %s", rq.method, rq.path, status, body)
		}
	}
	if err := c.Wrong(); err != nil {
		t.Error(err)
	}
}
