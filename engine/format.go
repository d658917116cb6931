package engine

import (
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

// The formats of a group's log and state. A group keeps its format until an entry raises
// it. The primary proposes that entry after an operator has raised the format of the
// cluster (package router/node); a new cluster starts with the newest format. Until then,
// older programs can still run the group.
//
//	1  as first released
//	2  tx.now follows the cluster's agreed time: see tick. New groups start with version
//	   3 of the language, and after the last revision of a deleted group whose name they
//	   reuse: see applyBegin
//	3  imports, packed outcomes, and what reads of earlier revisions need. New groups
//	   start with version 4 of the language
//	4  topics. New groups start with version 5 of the language
//	5  timers. New groups start with version 6 of the language
//	6  sessions (access.Session) and files
//	7  the guards that all features share: outcomes and delayed calls know their sender,
//	   references never pass to a namesake, a position means one state, and holds and
//	   pauses cover every subject. New groups start with version 7 of the language
const (
	FirstFormat      = 1
	formatAgreedTime = 2
	// FormatBegin is the first format with entry.Begin.
	FormatBegin = 2
	// FormatImports is the first format with imports.
	FormatImports = 3
	// FormatHistory is the first format whose earlier revisions can be read.
	FormatHistory = 3
	// formatPacked is the first format that packs outcomes into records (packed.go).
	formatPacked = 3
	// FormatServices is the first format with topics.
	FormatServices = 4
	// FormatTimers is the first format with schedules, delayed calls and expiring rows.
	FormatTimers = 5
	// FormatSessions is the first format whose transactions can come from a session.
	FormatSessions = 6
	// FormatFiles is the first format with files.
	FormatFiles = 6
	// FormatGuards is the first format with the guards that all features share.
	FormatGuards = 7
	// NewestFormat is the newest format that this program supports.
	NewestFormat = 7
)

// firstLanguage is the language version of new groups in the first format.
const firstLanguage = 1

// formatLanguage is the language version of a new group, by the format that it has before
// its first schema.
var formatLanguage = [NewestFormat + 1]uint32{FirstFormat: firstLanguage, 2: lang.TypedVersion, 3: lang.EvolutionVersion, 4: lang.ServicesVersion, 5: lang.TimersVersion, 6: lang.TimersVersion, 7: lang.NewestVersion}

func knownFormat(f uint32) error {
	if f > NewestFormat {
		return fmt.Errorf("%w: the group has format %d, and this program knows formats up to %d; use a later version of the program", entry.ErrVersion, f, NewestFormat)
	}
	return nil
}

// applyFormat raises the group's format.
func (m *Machine) applyFormat() error {
	f, err := m.reader.Format()
	if err != nil {
		return err
	}
	if err := knownFormat(f.Version); err != nil {
		return err
	}
	if f.Version > m.format {
		getsGuards := m.format < FormatGuards && f.Version >= FormatGuards
		if m.setFormat(f.Version); getsGuards {
			if err := m.spareEarlier(); err != nil {
				return err
			}
		}
		if m.compiled == nil && m.change == nil {
			language := formatLanguage[f.Version]
			if m.env, err = m.opt.Env.At(language); err != nil {
				return fmt.Errorf("the group begins in another language: %w", err)
			}
			m.language = language
		}
		m.chain(fmt.Appendf(nil, "format %d", f.Version))
	}
	m.advance(f.TimeMillis)
	m.startHistory()
	m.acknowledge(f.Origin)
	return m.eachSubject(func(s *subject) func(*Machine) error { return s.newFormat })
}

// ExpectFormat gives a view without a schema the format and language that the group will have once
// it is raised. So its first schema can be rehearsed before that.
func (v *View) ExpectFormat(f uint32) {
	if v.compiled == nil && f > v.pos.Format && f <= NewestFormat {
		v.pos.Format, v.pos.Language = f, formatLanguage[f]
	}
}

func (m *Machine) setFormat(f uint32) {
	m.format, m.access.format, m.access.judge = f, f, nil
}

// While tx.now is ahead of real time it runs slower, by one part in catchUpShare.
const catchUpShare = 8

// maxTickMillis limits how far one entry moves tx.now while it is ahead. If the previous
// entry had a wrong timestamp in the past, the time between the two entries only seems
// long.
const maxTickMillis = 10 * 60 * 1000

// tick moves tx.now to an entry's timestamp; it never goes back. If an earlier entry had
// a wrong timestamp in the future, tx.now is ahead. It then runs a little slower than the
// timestamps until they catch up, so that leases still expire. In the first format it
// stood still.
func (m *Machine) tick(stamp int64) {
	last := m.retention.LastStamp()
	switch {
	case stamp >= m.nowMillis:
		m.nowMillis = stamp
	case m.format >= formatAgreedTime && last != 0 && stamp > last:
		// Subtracting whole parts prevents short steps from being rounded to nothing.
		passed := (stamp - last) - (stamp/catchUpShare - last/catchUpShare)
		m.nowMillis = min(m.nowMillis+min(passed, maxTickMillis), entry.MaxTimeMillis)
	}
}
