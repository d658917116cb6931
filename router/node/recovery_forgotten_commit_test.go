package node_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockstep/engine"
)

// imageOfFolder returns what a running node has written. A crash of a test's node would still close its logs.
func (m *member) imageOfFolder() (image string) {
	m.t.Helper()
	eventually(m.t, func() error { // a temporary file may vanish meanwhile
		image = filepath.Join(m.t.TempDir(), m.cfg.Name)
		return os.CopyFS(image, os.DirFS(m.cfg.Data))
	})
	return image
}

func staysIdle(t *testing.T, d time.Duration) {
	began := time.Now()
	awaits(t, "the cluster has been idle", func() bool { return time.Since(began) >= d })
}

// The group lacks only the copy's last entry, so no later write has taken that entry's commit to the disk.
func TestSlowAnOutvotedCopyIsKeptAfterACrash(t *testing.T) {
	for _, primary := range []string{"n1", "n2"} {
		simulateCase(t, "the primary is "+primary, func(t *testing.T) {
			a := newAbsence(t, engine.FormatUpkeep, uncompacted)
			n1, n2, n3 := a.n1, a.n2, a.n3
			n3.stop()
			staysIdle(t, 10*time.Second) // its tasks move, which adds entries
			leader := map[string]*member{"n1": n1, "n2": n2}[primary]
			leader.takeOver("bank")
			staysIdle(t, time.Second)

			before := n2.imageOfFolder()
			leader.openAccount("lost")
			staysIdle(t, 300*time.Millisecond)
			after := n1.imageOfFolder()
			n1.crash()
			n2.crash()

			n1.cfg.Data, n2.cfg.Data = after, before
			n1.remove("runs.json") // or else it would stop n2 as an old copy
			each([]*member{n2, n3}, (*member).start)
			a.write(n3, "new", 3)
			n1.start()
			n3.awaitAside("bank on n1")
			n3.answerHas("", "/v1/salvage/bank", "open-lost")
		})
	}
}
