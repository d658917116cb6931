package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"

	"lockstep/txlog"
)

const (
	runsFile = "runs.json"
	// runsKept limits the runs in the file. What a node remembers from before them can't be checked.
	runsKept = 64
)

// lasting lists the files that are never removed, and whose loss nothing else would show.
var lasting = [...]string{"failover.json", "shards.json", "formers.json"}

// Mark is a point in the life of a folder. Run is drawn at each start, and Step only rises.
type Mark struct {
	Run  uint64 `json:"run"`
	Step uint64 `json:"step"`
}

// Past has the last mark of each of a folder's latest runs. Steps before Since are forgotten.
type Past struct {
	Marks []Mark `json:"marks,omitempty"`
	Since uint64 `json:"since,omitempty"`
}

// Last returns the newest mark, or zero.
func (p Past) Last() Mark {
	if len(p.Marks) == 0 {
		return Mark{}
	}
	return p.Marks[len(p.Marks)-1]
}

// Has reports whether the folder has been at a mark, as far as it can tell.
func (p Past) Has(m Mark) bool {
	return m.Step == 0 || m.Step < p.Since || slices.ContainsFunc(p.Marks, func(own Mark) bool { return own.Run == m.Run && own.Step >= m.Step })
}

// Next returns the past with one more step, which the given run takes.
func (p Past) Next(run uint64) Past {
	step := max(p.Last().Step+1, p.Since)
	p.Marks = append(slices.DeleteFunc(slices.Clone(p.Marks), func(m Mark) bool { return m.Run == run }), Mark{run, step})
	if len(p.Marks) > runsKept {
		p.Since, p.Marks = p.Marks[0].Step+1, p.Marks[1:]
	}
	return p
}

// Peer is what a node remembers of another.
type Peer struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Mark    Mark   `json:"mark"`
}

// Runs is what a node needs to find out whether its folder is current, before it opens anything else.
type Runs struct {
	Past
	// Peers is nil if it isn't known whether there are other nodes.
	Peers map[txlog.NodeID]Peer `json:"peers"`
	// SaveRuns sets the rest.
	Files    []string  `json:"files,omitempty"`
	Identity *Identity `json:"identity,omitempty"`
}

// summedRuns is the file. Without the sum, one wrong digit in a mark would stop another, healthy node.
type summedRuns struct {
	Sum  uint32          `json:"sum"`
	Runs json.RawMessage `json:"runs"`
}

// loadRuns leaves the runs empty if the file is missing or damaged. The log and the catalog can replace them.
func (f *Dir) loadRuns() error {
	if f.lacks(runsFile) {
		return nil
	}
	var (
		file    summedRuns
		compact bytes.Buffer
		r       Runs
	)
	switch err := f.ReadJSON(runsFile, &file); {
	case errors.Is(err, ErrDamaged):
		f.RunsDamage = err
	case err != nil:
		return err
	case json.Compact(&compact, file.Runs) != nil || crc32.ChecksumIEEE(compact.Bytes()) != file.Sum || json.Unmarshal(file.Runs, &r) != nil:
		f.RunsDamage = fmt.Errorf("%s doesn't match its checksum", filepath.Join(f.Path, runsFile))
	default:
		f.runs.Store(&r)
	}
	return nil
}

// Runs returns what is on disk. Don't change it.
func (f *Dir) Runs() *Runs {
	if r := f.runs.Load(); r != nil {
		return r
	}
	return &Runs{}
}

// SaveRuns replaces the file and syncs it. Calls must not overlap.
func (f *Dir) SaveRuns(r Runs) error {
	if onDisk := (&Dir{Path: f.Path}); onDisk.read(f.Identity.Name) == nil { // another goroutine owns f.Identity
		r.Identity = &onDisk.Identity
	}
	r.Files = slices.DeleteFunc(slices.Clone(lasting[:]), func(name string) bool { return f.lacks(name) && !slices.Contains(r.Files, name) })
	raw, err := json.Marshal(&r)
	if err == nil {
		err = f.WriteJSON(filepath.Join(f.Path, runsFile), summedRuns{crc32.ChecksumIEEE(raw), raw}, true)
	}
	if err != nil {
		return fmt.Errorf("record the node's run: %w", err)
	}
	f.runs.Store(&r)
	return nil
}

func (f *Dir) lacks(name string) bool {
	_, err := os.Stat(filepath.Join(f.Path, name))
	return errors.Is(err, os.ErrNotExist)
}

// CheckFiles returns ErrLost if a file is gone that an earlier run had.
func (f *Dir) CheckFiles() error {
	if i := slices.IndexFunc(f.Runs().Files, f.lacks); i >= 0 {
		return fmt.Errorf("%w: %s has no %s; put it back if it was only moved", ErrLost, f.Path, f.Runs().Files[i])
	}
	return nil
}
