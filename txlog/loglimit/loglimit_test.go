package loglimit

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOnlyRepeatedLinesAreLimited(t *testing.T) {
	const tries = 1000
	for name, c := range map[string]struct {
		write func(log *slog.Logger, i int)
		lines int
	}{
		"changing details": {func(log *slog.Logger, i int) {
			log.Warn("refused", "remote", fmt.Sprint("10.0.0.1:", i), "error", fmt.Errorf("try %d", i), "wait", time.Duration(i), "n", i)
		}, maxRepeats},
		"two hosts":  {func(log *slog.Logger, i int) { log.Warn("refused", "remote", fmt.Sprintf("10.0.0.%d:%d", i%2, i)) }, 2 * maxRepeats},
		"two groups": {func(log *slog.Logger, i int) { log.With("group", i%2).Error("stuck") }, 2 * maxRepeats},
		"numbers as names": {func(log *slog.Logger, i int) {
			log.Error("stuck", "group", uint64(i%2), "replica", i/2%2, "peer", i/4%2, "n", i)
		}, 8 * maxRepeats},
		"records":           {func(log *slog.Logger, i int) { Exempt(log.With("node", "n1")).Warn("skipped", "revision", i) }, tries},
		"a stranger's text": {func(log *slog.Logger, i int) { log.Warn("refused", "name", fmt.Sprint(i)) }, maxSubjects + maxRepeats},
		"equal events":      {func(log *slog.Logger, _ int) { log.Info("retrying") }, maxRepeats},
		"different events":  {func(log *slog.Logger, i int) { log.Info("assigned", "epoch", i) }, tries},
		"debugging":         {func(log *slog.Logger, _ int) { log.Debug("tick") }, tries},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out strings.Builder
				log := slog.New(Handler(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
				for range 2 { // windows
					out.Reset()
					for i := range tries {
						c.write(log, i)
					}
					if got := strings.Count(out.String(), "\n"); got != c.lines {
						t.Fatalf("got %d lines, want %d", got, c.lines)
					}
					<-time.After(window + time.Second)
					synctest.Wait()
					told := c.lines
					for _, rest := range strings.Split(out.String(), " repeated=")[1:] {
						var n int
						fmt.Sscan(rest, &n)
						told += n
					}
					if told != tries {
						t.Fatalf("the log tells of %d of %d lines", told, tries)
					}
				}
			})
		})
	}
}

func TestTheLastLineAppearsAsItWasWhenTheProgramEnds(t *testing.T) {
	var out strings.Builder
	log, causes := slog.New(Handler(slog.NewTextHandler(&out, nil))), []string{"disk"}
	for range maxRepeats + 2 {
		log.Error("failing", "causes", causes)
	}
	causes[0] = "changed"
	if Flush(log); !strings.HasSuffix(out.String(), "causes=[disk] repeated=2\n") {
		t.Errorf("the log has\n%s", &out)
	}
}
