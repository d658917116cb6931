package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"lockstep/router/node/internal/simkit"
)

var (
	realTime    = flag.Duration("simulate.time", 0, "begin new lives for this long; 0: run one")
	firstSeed   = flag.Uint64("simulate.seed", 0, "the first seed; 0: any")
	logFolder   = flag.String("simulate.logs", "", "the folder for the logs of failed lives; the test is skipped without it")
	workers     = flag.Int("simulate.workers", runtime.NumCPU(), "how many lives run at once")
	keepGoing   = flag.Bool("simulate.all", false, "go on after a failure")
	onlyEpisode = flag.String("simulate.episode", "", "play only the episode with this name, before the final restore")
	debugLogs   = flag.Bool("simulate.debug", false, "let the nodes log everything")
)

// A life reports to the process that has started it through these lines of its log.
const (
	lengthMark  = storyMark + "simulated: "
	findingMark = storyMark + "broken promise: "
)

var (
	lengthLine  = regexp.MustCompile("(?m)^" + lengthMark + "(.*)")
	findingLine = regexp.MustCompile("(?m)^(" + findingMark + "|panic: |fatal error: ).*")
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}

func TestLives(t *testing.T) {
	if simkit.InOwnProcess(t) {
		prepareCommands(t)
		simkit.Run(t, func(t *testing.T, network *simkit.Network) { live(t, network, *firstSeed) })
		return
	}
	if *logFolder == "" {
		t.Skip("make simulate runs it")
	}
	if !slices.ContainsFunc(episodes, episode.isWanted) {
		t.Fatalf("there is no episode %q: episodes_test.go has their names", *onlyEpisode)
	}
	if err := os.MkdirAll(*logFolder, 0o755); err != nil {
		t.Fatal(err)
	}
	s := &series{t: t, nextSeed: *firstSeed, deadline: time.Now().Add(*realTime)}
	if s.nextSeed == 0 {
		s.nextSeed = 1 + rand.Uint64N(1e9)
	}
	var running sync.WaitGroup
	for range max(1, *workers) {
		running.Go(s.work)
	}
	running.Wait()
	fmt.Printf("%d lives, %d failed, %.2f simulated hours\n", s.begun, s.failed, s.simulated.Hours())
}

// prepareCommands lets the command line run inside a bubble.
func prepareCommands(t *testing.T) {
	t.Setenv("LOCKSTEP_CONTEXT", "none")
	// The first handler starts endless goroutines, which must stay outside.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	signal.Stop(signals)
}

// series runs one seed after the other, each in its own process.
type series struct {
	t        *testing.T
	deadline time.Time

	mu            sync.Mutex
	nextSeed      uint64
	begun, failed int
	simulated     time.Duration
}

func (s *series) work() {
	for seed, ok := s.next(); ok; seed, ok = s.next() {
		s.t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { s.live(t, seed) })
	}
}

func (s *series) next() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	timeIsUp := s.begun > 0 && !time.Now().Before(s.deadline)
	mustStop := s.t.Failed() && !*keepGoing
	if timeIsUp || mustStop {
		return 0, false
	}
	s.begun++
	s.nextSeed++
	return s.nextSeed - 1, true
}

func (s *series) live(t *testing.T, seed uint64) {
	process := simkit.Command(t, s.t.Name(), fmt.Sprint("-simulate.seed=", seed))
	log, failure := process.CombinedOutput()
	var length time.Duration // a panic leaves it unknown
	if line := lengthLine.FindSubmatch(log); line != nil {
		length, _ = time.ParseDuration(string(line[1]))
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.simulated += length
	if failure == nil {
		fmt.Printf("seed %d passed after %s; %.2f simulated hours so far\n", seed, length.Round(time.Second), s.simulated.Hours())
		return
	}
	s.failed++
	t.Fail()
	fmt.Printf("seed %d failed (%v)\n  %.1000s\n", seed, failure, findingLine.Find(log))
	file := filepath.Join(*logFolder, fmt.Sprintf("seed-%d-%s.log", seed, time.Now().Format("20060102-150405")))
	if err := os.WriteFile(file, log, 0o644); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	fmt.Printf("  its story: grep '^##' %s\n", file)
}
