package tidy

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layers lists the module's packages from the top layer down; "x/..." means x and all packages below
// it. A package may import only packages in later lines.
var layers = []string{
	"cmd/...",
	"cmd/lockstep/commands/...",
	"cmd/lockstep/rolling",
	"cmd/lockstep/internal/configuration",
	"cmd/lockstep/schemachange",
	"cmd/lockstep/internal/schemaplan",
	"cmd/lockstep/settings",
	"cmd/lockstep/taskrun",
	"cmd/lockstep/testrun",
	"cmd/lockstep/complete",
	"cmd/lockstep/internal/series",
	"cmd/lockstep/internal/history",
	"cmd/lockstep/internal/command",
	"cmd/lockstep/internal/movetext",
	"cmd/lockstep/cli",
	"cmd/lockstep/contexts",
	"cmd/lockstep/dev",
	"cmd/lockstep/editor",
	"cmd/lockstep/schematest",
	"cmd/lockstep/schemafile",
	"cmd/lockstep/policytest",
	"cmd/lockstep/typegen",
	"cmd/lockstep/exporter",
	"cmd/lockstep/sqlitefile",
	"cmd/lockstep/writeback",
	"cmd/lockstep/testfile",
	"cmd/lockstep/importer",
	"cmd/lockstep/tabular",
	"cmd/lockstep/internal/selection",
	"cmd/lockstep/internal/origin",
	"cmd/lockstep/internal/parents",
	"cmd/internal/switches",
	"bench", // only tests and deprecated aliases
	"bench/peers",
	"bench/benchtest",
	"bench/trial",
	"bench/speed",
	"bench/compare",
	"bench/load",
	"bench/messages",
	"bench/record",
	"bench/internal/runtest",
	"bench/internal/fault",
	"bench/internal/harness",
	"bench/cluster",
	"bench/report",
	"bench/serial",
	"bench/tamper",
	"bench/wire",
	"bench/check",
	"bench/stats",
	"bench/await",
	"txlog/child",
	"router/node/internal/accidents",
	"router/node/internal/simulation",
	"router/node/internal/worlds",
	"router/node/internal/planted",
	"router/node/internal/storescan",
	"router/node", // the composition root
	"router/node/internal/erasure",
	"router/node/internal/shipping",
	"router/node/internal/primaries",
	"router/node/internal/mover",
	"router/node/internal/heal",
	"router/node/nodetest",
	"router/node/internal/simkit",
	"router/node/internal/selfcheck",
	"router/node/site",
	"router/node/internal/salvage",
	"router/node/repair",
	"router/node/recovery",
	"router/node/reconcile",
	"router/node/internal/former",
	"router/node/internal/outvote",
	"router/node/workload",
	"router/node/backup",
	"router/node/join",
	"router/node/certs",
	"router/node/auth",
	"router/node/admin",
	"router/node/clusterbackup",
	"router/node/supervisor",
	"router/node/placer",
	"router/node/verify",
	"router/node/membership",
	"router/node/leadership",
	"router/node/timers",
	"router/node/topics",
	"router/node/export",
	"router/node/across",
	"router/node/internal/subject",
	"router/node/due",
	"router/node/remote",
	"router/node/monitor",
	"router/node/replica",
	"router/node/catalog",
	"router/node/rollout",
	"router/node/datadir",
	"router/node/process",
	"router/node/config",
	"router/node/internal/upgrade",
	"router/node/service",
	"router/node/timing",
	"router/node/chronicle",
	"router/node/lastcopy",
	"router/node/plan",
	"router/node/internal/target",
	"router/routes/...",
	"router/internal/callroutes",
	"router/internal/certroutes",
	"router/internal/clusterroutes",
	"router/internal/erasureroutes",
	"router/internal/moveroutes",
	"router",
	"router/internal/calls",
	"router/internal/turns",
	"router/internal/advice",
	"router/node/series",
	"router/describe",
	"router/outline",
	"router/across/driver",
	"router/order",
	"router/api",
	"router/jobs",
	"router/across/document",
	"router/backups",
	"router/node/traces",
	"router/push",
	"router/tasks/programs",
	"router/tasks",
	"router/spread",
	"router/callers",
	"router/console",
	"router/docs",
	"router/client/conformance", // only tests
	"router/mirror",
	"router/client",
	"router/compress",
	"policy/history",
	"router/node/placement",
	"router/node/heartbeat",
	"router/node/clock",
	"router/node/measure",
	"router/timetable",
	"router/zones",
	"router/settings",
	"router/windows",
	"router/columntype",
	"router/csvfield",
	"router/units",
	"router/version",
	"policy",
	"policy/cron",
	"policy/supervision",
	"txlog/txlogtest",
	"txlog",
	"txlog/peer",
	"txlog/cert",
	"txlog/loglimit",
	"engine/golden", // only tests
	"engine/sql",
	"engine/replay",
	"engine/partition",
	"engine/model",
	"engine",
	"engine/feed",
	"engine/dedup",
	"engine/overlay",
	"engine/across/coordinator",
	"engine/...", // the subjects, such as engine/topic, and any other package that has no line
	"engine/access",
	"engine/program",
	"engine/keyspace",
	"engine/schema",
	"engine/lang",
	"engine/zone",
	"engine/schema/body",
	"engine/schema/tree",
	"engine/recording",
	"engine/rows",
	"engine/outcome",
	"engine/entry",
	"engine/keys",
	"engine/value",
	"engine/record",
	"engine/store",
	"txlog/outfile",
	"engine/prose",
	"txlog/sleep",
	"router/testkit/...",
	"testdata/...",
	"cmd/lockstep/documents",
	"testdata/call",
	"txlog/testkit/...",
	"txlog/system",
}

// forbidden lists imports that the layers would allow, but that would make packages depend on each
// other without need. The router declares an interface for the log that it uses; the log, the
// policies and the client can be used alone.
var forbidden = map[string][]string{
	"router/...":       {"txlog/..."},
	"router":           {"engine/partition", "engine/store"},
	"router/order":     {"engine/partition", "engine/store"},
	"policy/...":       {"txlog/...", "engine", "engine/program", "engine/store", "engine/entry"}, // it may use the engine's language
	"router/client":    {"engine/...", "policy/..."},
	"router/jobs":      {"engine/...", "policy/..."},
	"router/backups":   {"engine/...", "policy/..."},
	"router/tasks":     {"engine/...", "policy/..."},
	"txlog/peer":       {"engine/..."},
	"engine/store":     {"engine/..."},
	"engine/model":     {"engine/..."}, // an independent implementation, to compare the others with
	"engine/partition": {"testdata/..."},
}

// exempt may import forbidden packages, because it connects them.
const exempt = "router/node/..."

// shared lists small utility packages that every package may import.
var shared = []string{"txlog/loglimit", "txlog/outfile", "txlog/sleep", "txlog/system", "txlog/testkit/..."}

// importers lists the packages that may import a library, so that it can be replaced or upgraded in
// one place.
var importers = map[string][]string{
	"github.com/lni/dragonboat/v4":      {"txlog/..."},
	"github.com/cockroachdb/pebble/v2":  {"engine/store", "txlog", "router/node/internal/storescan"},
	"cel.dev/cel-go":                    {"engine/lang", "engine/model"},
	"github.com/valyala/fasthttp":       {"router", "router/routes/...", "router/node/internal/simkit", "bench/..."},
	"github.com/hashicorp/cronexpr":     {"policy/cron"},
	"github.com/klauspost/compress":     {"cmd/lockstep/tabular", "engine/recording", "cmd/lockstep/exporter", "router/compress"},
	"github.com/minio/minio-go/v7":      {"router/backups"},
	"github.com/ncruces/go-sqlite3":     {"engine/sql", "cmd/lockstep/sqlitefile"},
	"github.com/sqlc-dev/meyer":         {"engine/sql", "cmd/lockstep/sqlitefile"},
	"filippo.io/age":                    {"router/backups"},
	"go.opentelemetry.io/otel":          {"router", "router/node/traces"},
	"github.com/spf13/cobra":            {"cmd/..."},
	"github.com/chromedp":               {"cmd/lockstep"}, // its tests
	"github.com/prometheus":             {"router/...", "bench/...", "cmd/lockstep/commands/cluster"},
	"github.com/shirou/gopsutil":        {"router/node/measure", "router/node/internal/simkit", "bench/..."},
	"github.com/KimMachineGun":          {"router/node/measure"},
	"github.com/HdrHistogram":           {"bench/..."},
	"github.com/anishathalye/porcupine": {"bench/..."},
	"gonum.org/v1/plot":                 {"bench/report"},
	"golang.org/x/perf":                 {"bench/report"},
	"go.etcd.io/etcd":                   {"bench/peers"},
	"go.uber.org/zap":                   {"bench/peers"},
	"github.com/redis/go-redis/v9":      {"bench/peers"},
	"github.com/nats-io":                {"bench/peers"},
	"github.com/jackc/pgx/v5":           {"router/mirror", "router/testkit/postgres", "bench/..."},
}

// impure lists what the engine must not import. All replicas must compute the same result from the
// same log, so the engine can't use a clock, random numbers, the network or the operating system.
var impure = []string{
	"time", "math/rand", "math/rand/v2", "crypto/rand", "os", "os/...", "net", "net/...",
	"log", "log/...", "syscall", "io/fs", "path/filepath", "runtime/debug", "plugin",
}

// impureParts lists the engine's packages that are exempt from this: the store on disk, the packages
// that connect the engine to a log or to a recording, SQL, which runs before the log, and the model that only tests use.
var impureParts = []string{"engine/store", "engine/partition", "engine/replay", "engine/sql", "engine/model"}

// matches reports whether a path matches a pattern: a path, or a path with "/..." at its end.
func matches(pattern, path string) bool {
	if prefix, all := strings.CutSuffix(pattern, "/..."); all {
		return path == prefix || strings.HasPrefix(path, prefix+"/")
	}
	return path == pattern
}

func matchesAny(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, path) })
}

// layer returns the line of a package in layers; -1: none. An exact line has priority over a pattern.
func layer(pkg string) int {
	if i := slices.Index(layers, pkg); i >= 0 {
		return i
	}
	return slices.IndexFunc(layers, func(l string) bool { return matches(l, pkg) })
}

func TestImportsGoDownOnly(t *testing.T) {
	for _, s := range sources(t) {
		own := layer(s.dir)
		if own < 0 {
			t.Errorf("%s: package %s is missing in the list of layers: add it", s.name, s.dir)
			continue
		}
		if s.test {
			continue // tests may import any package
		}
		for _, path := range s.imports() {
			other, ours := strings.CutPrefix(path, module+"/")
			if !ours {
				continue
			}
			family := own == layer(other) && strings.HasSuffix(layers[own], "/...") && strings.HasPrefix(other, s.dir+"/")
			if layer(other) <= own && !family {
				t.Errorf("%s imports %s, which is not in a lower layer", s.name, other)
			}
			for importer, imported := range forbidden {
				if !matches(exempt, s.dir) && matches(importer, s.dir) && matchesAny(imported, other) && !matchesAny(shared, other) {
					t.Errorf("%s imports %s, which is forbidden for %s", s.name, other, importer)
				}
			}
		}
	}
}

func TestLibrariesAreImportedInOnePlace(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for _, path := range s.imports() {
			for library, by := range importers {
				if matches(library+"/...", path) && !matchesAny(by, s.dir) {
					t.Errorf("%s imports %s, which only %s may import", s.name, path, strings.Join(by, ", "))
				}
			}
		}
	}
}

// benchOnly lists bench's packages and the client libraries of the databases that it compares with. Only bench may be
// linked with them, not lockstep.
var benchOnly = []string{
	"go.etcd.io/etcd/...", "go.uber.org/zap/...", "github.com/redis/...", "github.com/nats-io/...",
	module + "/bench/...",
}

// The test uses the go command, which includes indirect imports.
func TestLockstepIsLinkedWithNoOtherDatabase(t *testing.T) {
	linked := func(program string) (found []string) {
		out, err := exec.Command("go", "list", "-deps", module+"/cmd/"+program).Output()
		if err != nil {
			t.Fatalf("listing the packages of %s: %v", program, err)
		}
		for path := range strings.FieldsSeq(string(out)) {
			if matchesAny(benchOnly, path) {
				found = append(found, path)
			}
		}
		return found
	}
	if found := linked("lockstep"); len(found) > 0 {
		t.Errorf("lockstep is linked with %s", strings.Join(found, ", "))
	}
	if len(linked("bench")) == 0 {
		t.Error("bench is linked with none of these libraries either, so the patterns are wrong")
	}
}

func TestTheEngineIsPure(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !matches("engine/...", s.dir) || matchesAny(impureParts, s.dir) {
			continue
		}
		for _, path := range s.imports() {
			if matchesAny(impure, path) {
				t.Errorf("%s imports %s: the engine must not use a clock, random numbers, the network or the operating system", s.name, path)
			}
		}
	}
}

func TestTheTopLevelIsFixed(t *testing.T) {
	allowed := strings.Fields("bench cmd engine policy router testdata txlog LICENSE Makefile README.md go.mod go.sum staticcheck.conf")
	tracked, err := exec.Command("git", "-C", root, "ls-files").Output()
	if err != nil {
		t.Skipf("Git can't list the files: %v", err)
	}
	for line := range strings.Lines(string(tracked)) {
		if top, _, _ := strings.Cut(strings.Trim(line, "\"\n"), "/"); !strings.HasPrefix(top, ".") && !slices.Contains(allowed, top) {
			t.Fatalf("%s is new at the top level: move it into one of the folders", top)
		}
	}
}
