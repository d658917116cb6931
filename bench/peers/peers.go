package peers

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
)

const (
	// processes is the number of processes of each peer, the same as Lockstep's.
	processes = 3
	// startTime limits the start of a peer. This takes seconds, but more on a busy machine.
	startTime = 2 * time.Minute
	// pollEvery is the interval of polling whether a peer has started.
	pollEvery = 50 * time.Millisecond
	// lookTime limits one poll.
	lookTime = 5 * time.Second
	// answerTime limits one request. It is much longer than any takes without a fault.
	answerTime = 30 * time.Second
)

// kind is a peer that can be started.
type kind struct {
	name    string
	program string // the program to look for
	from    string // how to get it
	start   start  // nil: it has no transfers
	tuned   start  // with settings for a fast failover; nil: it has no built-in failover
	brokers []startBroker
}

type start func(ctx context.Context, program, dir string) (compare.Peer, error)

// kinds returns all peers. Only PostgreSQL has a setting for its memory: the others take what they need.
func kinds(memory int64) []kind {
	postgres := func(ctx context.Context, program, dir string) (compare.Peer, error) {
		return startPostgres(ctx, program, dir, memory)
	}
	return []kind{
		{"etcd", "etcd", "Debian's package etcd-server", startEtcd, startTunedEtcd, nil},
		{"rqlite", "rqlited", "a release of rqlite, 8 or later, on PATH", startRqlite, startTunedRqlite, nil},
		{"redis", "redis-server", "Debian's package redis-server", startRedis, nil, []startBroker{startRedisStreams}},
		{"postgresql", "postgres", "Debian's package postgresql", postgres, nil, nil},
		{"nats", "nats-server", "a release of nats-server, 2.10 or later, on PATH", nil, nil, []startBroker{startDefaultNATS, startSyncedNATS}},
	}
}

// Names returns the names of all peers.
func Names() (names []string) {
	for _, k := range kinds(0) {
		names = append(names, k.name)
	}
	return names
}

// Start starts a peer that Find has found.
type Start func(context.Context) (compare.Peer, error)

// Find looks for the programs of peers. Without names, it returns those that are installed, and a
// message for each that isn't. If there are names, all of them must be installed. Their data will
// be in a folder inside dir. tuned starts the peers that have settings for a faster failover with
// these.
func Find(names []string, dir string) (found, tuned []Start, missing []string, err error) {
	return FindWithMemory(names, dir, 0)
}

// FindWithMemory is Find for peers of which each process may use at least so many bytes.
func FindWithMemory(names []string, dir string, memory int64) (found, tuned []Start, missing []string, err error) {
	for _, name := range names {
		if !slices.Contains(Names(), name) {
			return nil, nil, nil, fmt.Errorf("peer %q: there are %s", name, strings.Join(Names(), ", "))
		}
	}
	for _, k := range kinds(memory) {
		if len(names) > 0 && !slices.Contains(names, k.name) {
			continue
		}
		program, err := find(k.program)
		if err != nil {
			missing = append(missing, fmt.Sprintf("%s is not installed (%s)", k.name, k.from))
			continue
		}
		if k.start != nil {
			found = append(found, k.ready(k.start, program, dir))
		}
		if k.tuned != nil {
			tuned = append(tuned, k.ready(k.tuned, program, dir))
		}
	}
	if len(names) > 0 && len(missing) > 0 {
		return nil, nil, nil, fmt.Errorf("%s", strings.Join(missing, "; "))
	}
	return found, tuned, missing, nil
}

// ready returns a function that starts the peer.
func (k *kind) ready(s start, program, dir string) Start {
	return func(ctx context.Context) (compare.Peer, error) {
		ctx, cancel := context.WithTimeout(ctx, startTime)
		defer cancel()
		p, err := s(ctx, program, dir)
		if err != nil {
			return nil, fmt.Errorf("starting %s: %w", k.name, err)
		}
		return p, nil
	}
}

// debianPostgres is the folder of PostgreSQL's programs in Debian. It isn't in PATH.
const debianPostgres = "/usr/lib/postgresql/*/bin/"

// find looks for a program in PATH, then among PostgreSQL's, the newest version first.
func find(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err == nil {
		return filepath.Abs(path)
	}
	beside, _ := filepath.Glob(debianPostgres + program) // the only error is an invalid pattern
	if len(beside) == 0 {
		return "", err
	}
	return slices.MaxFunc(beside, func(a, b string) int { return len(a) - len(b) + strings.Compare(a, b) }), nil
}

// number also matches "8", which is all that rqlited reports if it was built from source.
var number = regexp.MustCompile(`\bv?\d+(\.\d+)*`)

// version returns the version that a program reports. rqlited prints it to standard error.
// Standard output comes first, because warnings can contain numbers too.
func version(ctx context.Context, program string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, "--version")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("asking %s for its version: %w: %.200q", program, err, stderr.String())
	}
	out := stdout.String() + "\n" + stderr.String()
	v := strings.TrimPrefix(number.FindString(out), "v")
	if v == "" {
		return "", fmt.Errorf("%s --version prints no version: %.200q", program, out)
	}
	return v, nil
}

// await polls until look returns nil, as long as the programs run.
func await(ctx context.Context, p *cluster.Programs, look func(context.Context) error) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		one, cancel := context.WithTimeout(ctx, lookTime)
		err := look(one)
		cancel()
		if err == nil {
			return nil
		}
		if ended := p.Fault(); ended != nil {
			return ended
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-tick.C:
		}
	}
}

func local(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
