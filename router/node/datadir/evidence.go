package datadir

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/engine/partition"
)

// Evidence is what is kept of a copy that was found to differ from the majority:
// when, by which digests, between which revisions. Once its file is written the
// copy of that replica is never opened again, whatever happens to the node.
type Evidence struct {
	Group   string    `json:"group"`
	Shard   uint64    `json:"shard"`
	Replica uint64    `json:"replica"`
	Node    string    `json:"node"`
	Found   time.Time `json:"found"`
	// Kind is by which digest it was found: running or content.
	Kind   string `json:"kind"`
	Reason string `json:"reason"`
	// The copy was equal at EqualRevision, as far as is known (0: nothing is), and
	// differed at Revision: what went wrong did so in between.
	EqualRevision uint64     `json:"equal_revision"`
	Revision      uint64     `json:"revision"`
	Checkpoint    string     `json:"checkpoint"`
	Own           digestPair `json:"own"`
	Majority      digestPair `json:"majority"`
	// Agreed are the other replicas, whose digests are the majority's. Chosen says that an
	// operator chose them.
	Agreed []uint64 `json:"agreed"`
	Chosen bool     `json:"chosen,omitempty"`
	// Data is where the copy's data was moved to; empty where it has not been. Only
	// the last of a group is kept.
	Data string `json:"data,omitempty"`
}

// digestPair is both kinds of digests; the content's is empty where it was not
// computed.
type digestPair struct {
	Running string `json:"running"`
	Content string `json:"content,omitempty"`
}

// Names within the data folder.
const (
	checksDir      = "checks"
	EvidenceSuffix = ".diverged.json"
	knownSuffix    = ".equal.json"
	asideSuffix    = ".data"
)

func NewEvidence(group, node string, shard, replica uint64, f *partition.Finding) *Evidence {
	pair := func(running, content [32]byte, has bool) digestPair {
		p := digestPair{Running: hex.EncodeToString(running[:])}
		if has {
			p.Content = hex.EncodeToString(content[:])
		}
		return p
	}
	// A copy whose data was altered on disk may have agreed itself, before that.
	v := *f.Verdict
	v.Agreed = slices.DeleteFunc(slices.Clone(v.Agreed), func(other uint64) bool { return other == replica })
	f.Verdict = &v
	return &Evidence{
		Group: group, Node: node, Shard: shard, Replica: replica, Found: time.Now().UTC(),
		Kind: f.Kind, Reason: f.String(), EqualRevision: f.Equal, Revision: v.Revision,
		Checkpoint: fmt.Sprintf("%016x", v.Checkpoint),
		Own:        pair(f.Own.Running, f.Own.Content, f.Kind == partition.ByContent && f.Unreadable == nil),
		Majority:   pair(v.Running, v.Content, v.HasContent),
		Agreed:     v.Agreed, Chosen: v.Chosen,
	}
}

func (f *Dir) CheckFile(shard, replica uint64, suffix string) string {
	return filepath.Join(f.Path, checksDir, ReplicaName(shard, replica)+suffix)
}

// SaveEvidence writes the evidence for good, and waits for the disk: a node that
// is killed right afterwards must not serve that copy again.
func (f *Dir) SaveEvidence(e *Evidence) error {
	if err := f.WriteJSON(f.CheckFile(e.Shard, e.Replica, EvidenceSuffix), e, true); err != nil {
		return fmt.Errorf("keep the evidence of a copy that differs: %w", err)
	}
	return nil
}

// Evidence reads all that was kept. What can't be read is told: it may be of a copy
// that must not be opened.
func (f *Dir) Evidence() ([]*Evidence, error) {
	names, err := filepath.Glob(filepath.Join(f.Path, checksDir, "*"+EvidenceSuffix))
	if err != nil {
		return nil, err
	}
	var all []*Evidence
	for _, name := range names {
		raw, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read the evidence of a copy that differs: %w", err)
		}
		e := &Evidence{}
		if err := json.Unmarshal(raw, e); err != nil || name != f.CheckFile(e.Shard, e.Replica, EvidenceSuffix) {
			return nil, fmt.Errorf("%w: %s is damaged (%w): it names a copy that must not be served; move the file away only if that copy's data is gone", ErrUnusable, name, err)
		}
		all = append(all, e)
	}
	return all, nil
}

// Quarantine moves the data of a copy that differs out of the way, and removes what
// was put aside before of the same group: one is enough to find a cause by, and
// disks are not endless. It can be repeated.
func (f *Dir) Quarantine(e *Evidence) error {
	from := filepath.Join(f.Path, GroupsDir, ReplicaName(e.Shard, e.Replica))
	to := f.CheckFile(e.Shard, e.Replica, asideSuffix)
	if _, err := os.Stat(from); errors.Is(err, os.ErrNotExist) {
		return nil // moved before
	}
	older, err := filepath.Glob(filepath.Join(f.Path, checksDir, fmt.Sprintf("%d-*%s", e.Shard, asideSuffix)))
	if err != nil {
		return err
	}
	for _, dir := range older {
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("remove older data that was put aside: %w", err)
		}
	}
	if err := os.Rename(from, to); err != nil {
		return fmt.Errorf("put the data of a copy that differs aside: %w", err)
	}
	if err := errors.Join(SyncDir(filepath.Dir(from)), SyncDir(filepath.Dir(to))); err != nil {
		return fmt.Errorf("put the data of a copy that differs aside: %w", err)
	}
	e.Data = to
	return f.SaveEvidence(e)
}

// SaveCompared notes at which revisions a copy's digests were right, so that evidence
// can tell since when they are not. To lose it costs nothing but that.
func (f *Dir) SaveCompared(shard, replica uint64, k partition.Compared) error {
	return f.WriteJSON(f.CheckFile(shard, replica, knownSuffix), k, false)
}

// Compared reads what was noted; of what is missing or damaged nothing is known.
func (f *Dir) Compared(shard, replica uint64) (k partition.Compared) {
	raw, err := os.ReadFile(f.CheckFile(shard, replica, knownSuffix))
	if err == nil {
		err = json.Unmarshal(raw, &k)
	}
	if err != nil {
		return partition.Compared{}
	}
	return k
}

// ForgetCompared removes the notes of a group's former replicas.
func (f *Dir) ForgetCompared(shard, present uint64) {
	old, _ := filepath.Glob(filepath.Join(f.Path, checksDir, fmt.Sprintf("%d-*%s", shard, knownSuffix))) // the pattern is well formed
	for _, name := range old {
		if strings.TrimSuffix(filepath.Base(name), knownSuffix) != ReplicaName(shard, present) {
			_ = os.Remove(name) // a few bytes that nobody reads
		}
	}
}

// WriteJSON replaces a file whole.
func (f *Dir) WriteJSON(path string, content any, durably bool) error {
	raw, err := json.MarshalIndent(content, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	tmp, err := os.OpenFile(path+".new", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = tmp.Write(append(raw, '\n'))
	if durably {
		err = errors.Join(err, tmp.Sync())
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	if err := os.Rename(path+".new", path); err != nil || !durably {
		return err
	}
	return errors.Join(SyncDir(filepath.Dir(path)), SyncDir(f.Path))
}
