package engine

import (
	"bytes"
	"errors"
	"fmt"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

func fileSubject() subject {
	return subject{
		name: "file", since: FormatFiles, spaces: []byte{file.Space, file.PieceSpace}, operations: file.Operations(),
		run:       func(m *Machine, c *opCall) (value.Value, *program.Abort, error) { return m.endOperation(m.runFile(c)) },
		load:      (*Machine).loadFiles,
		forked:    (*Machine).keepExpiredFiles,
		newFormat: (*Machine).loadFiles,
		bulk:      &bulkSpace{space: file.PieceSpace, tableEnd: pieceTableEnd, digested: pieceHead},
	}
}

// keepExpiredFiles pauses the timers of a new group that has files with a retention. Otherwise it
// would remove those of an old backup before anyone can read them.
func (m *Machine) keepExpiredFiles() error {
	r := file.Reader{Source: overlayRecords{&m.executor}}
	if !r.Expiring() {
		return r.Err()
	}
	if err := m.updateTimers((*timer.Writer).Pause); err != nil {
		return err
	}
	return m.loadFiles()
}

// fileHost lets package file use a machine for one operation. Pieces bypass the overlay, because
// no operation reads them. The running digest has the state of their hash instead.
type fileHost struct {
	overlayRecords
	m *Machine
}

func (h fileHost) SetPiece(key, record []byte) {
	h.m.written += len(key) + len(record)
	keyspace.Put(h.m.batch, key, record, record != nil)
}

func (h fileHost) DropPieces(prefix []byte) { keyspace.DeletePrefix(h.m.batch, prefix) }

func (h fileHost) Emit(topic string, v value.Value) error { return h.m.Emit(topic, v) }

// runFile executes an operation of files. Speculation never does.
func (m *Machine) runFile(c *opCall) (value.Value, uint64, error) {
	if m.refusesGrowth() { // pieces can't be undone, so the quota judges before
		r := file.Reader{Source: overlayRecords{&m.executor}}
		adds := r.AddsData(c.Operation, c.Params)
		if r.Err() != nil {
			return value.Value{}, 0, r.Err()
		}
		if adds {
			return value.Value{}, 0, m.refuseAsFull()
		}
	}
	env := file.Env{Caller: c.Caller, Revision: c.Revision, NowMillis: c.NowMillis}
	if m.format >= FormatGuards {
		paused, err := pausedIn(overlayRecords{&m.executor})()
		if err != nil {
			return value.Value{}, 0, err
		}
		env.RetiresByFolder, env.Seals, env.GuardsVersions, env.KeepsExpired = true, true, true, paused
	}
	if m.format >= FormatTenants {
		env.GuardsTenants, env.Claims = true, m.access.claimsOf(c.item)
		env.HidesUsage = m.access.restricts(access.Who{Name: c.item.ID.Caller, Token: c.item.Token}, c.judgedAt)
	}
	result, cost, err := file.Run(fileHost{overlayRecords{&m.executor}, m}, env, c.Operation, c.Params)
	if err != nil {
		return result, cost, err
	}
	m.silent = m.emitted.Len() == 0
	return result, cost, m.loadFiles()
}

// loadFiles notes when files have work, so that a primary needs no view to find out. That also
// changes with the format and with the pause of the timers.
func (m *Machine) loadFiles() error {
	r := file.Reader{Source: overlayRecords{&m.executor}}
	summary := r.Summary()
	m.filesDue = summary.DueMillis()
	rest := summary.WithoutExpiry()
	if *rest == summary {
		return r.Err()
	}
	paused, err := pausedIn(overlayRecords{&m.executor})()
	if paused && m.format < FormatGuards && r.Expiring() {
		m.filesDue = 0 // any housekeeping would remove the expired files
	} else if paused {
		m.filesDue = rest.DueMillis()
	}
	return errors.Join(err, r.Err())
}

// Files reads the files of the view. It checks no rights.
func (v *View) Files() *file.Reader { return &file.Reader{Source: v.Records()} }

// pieceTableEnd is TableEnd for a piece. Large contents that are uploaded at the same time get
// SSTables of their own, or each new SSTable would overlap the earlier ones of the other content.
// A content counts as large from its second MiB on.
func pieceTableEnd(first []byte) []byte {
	prefix := len(file.ContentPrefix(0))
	if len(first) > prefix && bytes.Compare(first[prefix:], []byte{0, 0, 0, 0, 0, 0x10, 0, 0}) > 0 {
		return keyspace.PrefixEnd(first[:prefix])
	}
	return nil
}

// pieceHead checks a piece and returns what precedes its data. That has the hash of the data.
func pieceHead(key, stored []byte) ([]byte, error) {
	piece, err := file.OpenPiece(stored)
	if err != nil {
		return nil, fmt.Errorf("a file, at key %x: %w", key, err)
	}
	return stored[:len(stored)-len(piece.Data)], nil
}
