package replay

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"lockstep/engine"
	"lockstep/engine/dedup"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/store"
)

func (n *node) operate(op program.Typed) {
	n.counter++
	n.batch(entry.Item{ID: entry.ID{Session: 7, Counter: n.counter}, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source})
}

// erase takes an erasure to its end.
func (n *node) erase() {
	n.operate(engine.BeginErasure(""))
	for range 100 {
		must(n.t, n.part.Flush())
		v, err := n.part.View()
		must(n.t, err)
		all, err := v.Erasures()
		must(n.t, err)
		op, _, err := v.NextErasureStep()
		must(n.t, err)
		v.Close()
		switch {
		case all.Ready.Mark != 0:
			n.operate(engine.FinishErasure(all.Ready.Mark))
			return
		case op != nil:
			n.operate(*op)
		default:
			n.apply(entry.Encode(&entry.Tick{TimeMillis: n.now, ClockMillis: n.part.Position().ClockMillis, Millis: dedup.MaxTickMillis}))
		}
	}
	n.t.Fatal("the erasure doesn't become ready")
}

// The restored group says that the erasure is done, and its source doesn't list such a fork.
func TestAReplayedErasureLeavesNothingInTheRestoredFiles(t *testing.T) {
	const secret = "qZ7x-Kd2w-Vb9m-Hj4t-Yc6p"
	n := newNode(t)
	n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: engine.FormatTenants}))
	n.apply(entry.Encode(&entry.Feed{TimeMillis: n.now}))
	n.schema(bank)
	n.batch(n.open(secret, 100))
	n.record(true)
	n.batch(n.item(`{"procedure": "close", "params": {"id": %q}}`, secret))
	n.erase()
	raw := n.done()
	for _, continues := range []bool{true, false} {
		dir := t.TempDir()
		_, err := Restore(context.Background(), bytes.NewReader(raw), Restoration{
			Store: store.Options{Dir: dir, MemTableBytes: store.MinMemTableBytes}, Env: n.env, Incarnation: 1, BegunMillis: n.now, Continues: continues,
		})
		must(t, err)
		must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			if bytes.Contains(content, []byte(secret)) {
				t.Errorf("continues: %t: %s has the erased row", continues, d.Name())
			}
			return err
		}))
	}
}
