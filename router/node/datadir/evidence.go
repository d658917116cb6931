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
	"lockstep/txlog/system"
)

// Evidence records that a replica diverged from the majority: when, by which digests, and between
// which revisions. Once its file is written, that replica is never opened again.
type Evidence struct {
	Group   string    `json:"group"`
	Shard   uint64    `json:"shard"`
	Replica uint64    `json:"replica"`
	Node    string    `json:"node"`
	Found   time.Time `json:"found"`
	// Kind is the digest that differed: running or content.
	Kind   string `json:"kind"`
	Reason string `json:"reason"`
	// The replica was last known to be equal at EqualRevision (0 if never), and differed at Revision.
	EqualRevision uint64     `json:"equal_revision"`
	Revision      uint64     `json:"revision"`
	Checkpoint    string     `json:"checkpoint"`
	Own           digestPair `json:"own"`
	Majority      digestPair `json:"majority"`
	// Agreed lists the other replicas that have the majority's digests. Chosen means that an operator
	// chose them.
	Agreed []uint64 `json:"agreed"`
	Chosen bool     `json:"chosen,omitempty"`
	// Outvoted means that the group lacks what the replica has committed.
	Outvoted bool `json:"outvoted,omitempty"`
	// Data is the folder that the replica's data was moved to, if any.
	Data string `json:"data,omitempty"`
}

// digestPair has both digests. Content is empty if it was not computed.
type digestPair struct {
	Running string `json:"running"`
	Content string `json:"content,omitempty"`
}

// Names within the data folder.
const (
	checksDir        = "checks"
	EvidenceSuffix   = ".diverged.json"
	comparedSuffix   = ".equal.json"
	quarantineSuffix = ".data"
)

// NewEvidence builds evidence from a finding. It removes the replica itself from the finding's list
// of those that agree.
func NewEvidence(group, node string, shard, replica uint64, f *partition.Finding) *Evidence {
	pair := func(running, content [32]byte, has bool) digestPair {
		p := digestPair{Running: hex.EncodeToString(running[:])}
		if has {
			p.Content = hex.EncodeToString(content[:])
		}
		return p
	}
	// The replica itself may have agreed before its data changed on disk.
	v := *f.Verdict
	v.Agreed = slices.DeleteFunc(slices.Clone(v.Agreed), func(other uint64) bool { return other == replica })
	f.Verdict = &v
	e := &Evidence{
		Group: group, Node: node, Shard: shard, Replica: replica, Found: time.Now().UTC(),
		Kind: f.Kind, Reason: f.String(), EqualRevision: f.Equal, Revision: v.Revision,
		Checkpoint: fmt.Sprintf("%016x", v.Checkpoint),
		Own:        pair(f.Own.Running, f.Own.Content, f.Kind == partition.ByContent && f.Unreadable == nil),
		Majority:   pair(v.Running, v.Content, v.HasContent),
		Agreed:     v.Agreed, Chosen: v.Chosen, Outvoted: f.Outvoted,
	}
	if f.Missed {
		e.Own = digestPair{}
	}
	return e
}

// CheckFile returns the path of one of a replica's files in the checks folder.
func (f *Dir) CheckFile(shard, replica uint64, suffix string) string {
	return filepath.Join(f.Path, checksDir, ReplicaName(shard, replica)+suffix)
}

// SaveEvidence writes and syncs the evidence. A node that is killed right afterwards must not serve
// that replica again.
func (f *Dir) SaveEvidence(e *Evidence) error {
	if err := f.WriteJSON(f.CheckFile(e.Shard, e.Replica, EvidenceSuffix), e, true); err != nil {
		return fmt.Errorf("save the evidence of a diverged copy: %w", err)
	}
	return nil
}

// Evidence reads all saved evidence. An unreadable file is an error, because it may name a replica
// that must not be opened.
func (f *Dir) Evidence() ([]*Evidence, error) {
	names, err := f.matching(checksDir, "*"+EvidenceSuffix)
	if err != nil {
		return nil, err
	}
	var all []*Evidence
	for _, name := range names {
		raw, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read the evidence of a diverged copy: %w", err)
		}
		e := &Evidence{}
		if err = json.Unmarshal(raw, e); err == nil && name != f.CheckFile(e.Shard, e.Replica, EvidenceSuffix) {
			err = errors.New("its content doesn't match its name")
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s names a copy that must not be served: %w", ErrDamaged, name, err)
		}
		all = append(all, e)
	}
	return all, nil
}

// QuarantineDir returns where Quarantine puts a replica's data.
func (f *Dir) QuarantineDir(r ReplicaID) string {
	return f.CheckFile(r.Shard, r.Replica, quarantineSuffix)
}

// HasNothingOfItsOwn reports whether the replica wrote what the majority wrote, and then became unreadable.
func (e *Evidence) HasNothingOfItsOwn() bool {
	return !e.Chosen && e.Kind == partition.ByContent && e.Own.Content == "" && e.Own.Running == e.Majority.Running
}

// Quarantine moves a diverged replica's data aside. It can be repeated.
func (f *Dir) Quarantine(e *Evidence) error {
	from := filepath.Join(f.Path, GroupsDir, ReplicaName(e.Shard, e.Replica))
	to := f.QuarantineDir(ReplicaID{Shard: e.Shard, Replica: e.Replica})
	if _, err := os.Stat(from); errors.Is(err, os.ErrNotExist) {
		return nil // already moved
	}
	if err := system.Rename(from, to); err != nil {
		return fmt.Errorf("move the data of a diverged copy aside: %w", err)
	}
	if err := errors.Join(system.SyncDir(filepath.Dir(from)), system.SyncDir(filepath.Dir(to))); err != nil {
		return fmt.Errorf("move the data of a diverged copy aside: %w", err)
	}
	e.Data = to
	return f.SaveEvidence(e)
}

// SaveCompared records the revisions at which a replica's digests matched. They only narrow down
// when it diverged, so the file is not synced.
func (f *Dir) SaveCompared(shard, replica uint64, k partition.Compared) error {
	f.comparing.Lock()
	defer f.comparing.Unlock()
	return f.WriteJSON(f.CheckFile(shard, replica, comparedSuffix), k, false)
}

// Compared reads what SaveCompared wrote. It returns zero if the file is missing or damaged.
func (f *Dir) Compared(shard, replica uint64) (k partition.Compared) {
	raw, err := os.ReadFile(f.CheckFile(shard, replica, comparedSuffix))
	if err == nil {
		err = json.Unmarshal(raw, &k)
	}
	if err != nil {
		return partition.Compared{}
	}
	return k
}

// ForgetCompared removes those records for all replicas of a shard but the present one.
func (f *Dir) ForgetCompared(shard, present uint64) {
	old, _ := f.matching(checksDir, fmt.Sprintf("%d-*%s", shard, comparedSuffix)) // best effort
	for _, name := range old {
		if strings.TrimSuffix(filepath.Base(name), comparedSuffix) != ReplicaName(shard, present) {
			_ = system.Remove(name) // a few bytes that nobody reads
		}
	}
}
