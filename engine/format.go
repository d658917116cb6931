package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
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
//	   pauses cover every subject. Tasks can be callers, whose former holders are fenced.
//	   New groups start with version 7 of the language
//	8  a group keeps the history of its migrations, and values carry their types. New
//	   groups start with version 8 of the language
//	9  ids, delayed calls and files keep tenants apart. New groups start with version 9 of
//	   the language
//	10 the defaults lose and repeat nothing. New groups start with version 10 of the language
const (
	FirstFormat      = 1
	formatAgreedTime = 2
	// FormatBegin is the first format with entry.Begin.
	FormatBegin = 2
	// FormatImports is the first format with imports.
	FormatImports = 3
	// FormatHistory is the first format whose earlier revisions can be read.
	FormatHistory = 3
	// formatPacked is the first format that packs outcomes into records (package dedup).
	formatPacked = 3
	// formatConversions is the first format whose rows can have columns of a later schema.
	formatConversions = 3
	// FormatDrops is the first format that keeps dropped tables and columns.
	FormatDrops = 3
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
	// FormatUpkeep is the first format with what long-lived groups need, such as a history of migrations.
	FormatUpkeep = 8
	// FormatTenants is the first format in which an id never reaches what another tenant has sent.
	FormatTenants = 9
	// FormatSafety is the first format whose defaults lose and repeat nothing.
	FormatSafety = 10
	// NewestFormat is the newest format that this program supports.
	NewestFormat = 10
)

// firstLanguage is the language version of new groups in the first format.
const firstLanguage = 1

// formatLanguage is the language version of a new group, by the format that it has before
// its first schema.
var formatLanguage = [NewestFormat + 1]uint32{
	1:  firstLanguage,
	2:  lang.TypedVersion,
	3:  lang.EvolutionVersion,
	4:  lang.ServicesVersion,
	5:  lang.TimersVersion,
	6:  lang.TimersVersion,
	7:  lang.ApplicationsVersion,
	8:  lang.UpkeepVersion,
	9:  lang.TenantsVersion,
	10: lang.SafetyVersion,
}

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

// LanguageOf returns the language version of new groups in a format.
func LanguageOf(format uint32) uint32 { return formatLanguage[min(format, NewestFormat)] }

// FormatOfLanguage returns the first format whose new groups have a language, or a later one.
func FormatOfLanguage(version uint32) uint32 {
	format := uint32(FirstFormat)
	for format < NewestFormat && formatLanguage[format] < version {
		format++
	}
	return format
}

// formatProblems rejects what a format can't store.
func formatProblems(next *program.Compiled, what *schema.Change, format uint32) []schema.Problem {
	if format < FormatGuards && len(next.Doc.Zones()) > 0 {
		return []schema.Problem{{Fault: tree.Invalid, Pointer: schema.TimeZones, JSONPointer: "/" + schema.TimeZones, Detail: `time zones need format 7; run "lockstep cluster format 7"`}}
	}
	if format < FormatGuards && slices.ContainsFunc(next.Tables, (*schema.Table).NeedsFormat7) {
		return []schema.Problem{{Fault: tree.Invalid, Pointer: "tables", JSONPointer: "/tables", Detail: `references, sequences, one_of, and decimal or date columns need format 7; run "lockstep cluster format 7"`}}
	}
	if format < FormatGuards && slices.ContainsFunc(next.Schedules, func(s *program.Schedule) bool { return s.Over != nil }) {
		return []schema.Problem{{Fault: tree.Invalid, Pointer: "schedules", JSONPointer: "/schedules", Detail: `a schedule with over needs format 7; run "lockstep cluster format 7"`}}
	}
	if format < FormatTimers && (next.MakesCalls() || next.ExpiresRows()) {
		return []schema.Problem{{Fault: tree.Invalid, Detail: `schedules, delayed calls and expiring rows need format 5; run "lockstep cluster format 5"`}}
	}
	if format < FormatServices && what.AddsTopics {
		return []schema.Problem{{Fault: tree.Invalid, Pointer: "topics", JSONPointer: "/topics", Detail: `topics need format 4; run "lockstep cluster format 4"`}}
	}
	if format >= formatConversions || !what.Converts() {
		return nil
	}
	return []schema.Problem{{Fault: tree.Invalid, Pointer: "tables", JSONPointer: "/tables", Detail: `converting a column with from needs format 3; run "lockstep cluster format 3"`}}
}
