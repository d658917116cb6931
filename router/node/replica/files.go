package replica

import (
	"fmt"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/settings"
)

var _ router.FileCatalog = (*schemaCatalog)(nil)

// CheckFileFormat refuses files as long as older programs may be part of the cluster.
func CheckFileFormat(format uint32) error {
	return upgrade.Check("files need", engine.FormatFiles, format)
}

func (s *schemaCatalog) FileSettings() (settings.Files, error) {
	c := s.replica
	row, ok := c.set.Catalog.Current().Group(c.Group)
	if !ok {
		return settings.Files{}, &api.Problem{Code: "unknown_group", Detail: "the group was deleted"}
	}
	return row.Settings().Files, CheckFileFormat(c.State.Position().Format)
}

// CapsRetention reports whether the group's format has file.AtMost.
func (s *schemaCatalog) CapsRetention() bool {
	return s.replica.State.Position().Format >= engine.FormatTenants
}

func (s *schemaCatalog) CheckCancelling() error {
	if s.replica.State.Position().Format >= engine.FormatGuards {
		return nil
	}
	return &api.Problem{Code: program.CodeInvalid, Detail: fmt.Sprintf("cancelling the upload of another caller needs format %d: use the token of its owner, "+
		"wait until it expires, or upgrade all nodes and run: lockstep cluster format %[1]d", engine.FormatGuards)}
}

// WritableFiles returns a test for the paths that the caller may write.
func (v *View) WritableFiles(prefix string) (func(path string) bool, error) {
	if v.Rules == nil || !v.Rules.On() {
		return func(string) bool { return true }, nil
	}
	now := v.Now()
	if err := v.Directory.Knows(v.Who, now); err != nil {
		return nil, api.Unauthenticated(err.Error())
	}
	writable := v.Rules.WithLookups(v.rows()).WritableFiles(v.Who, now.UnixMilli(), prefix)
	if err := v.rows().Err(); err != nil || writable != nil {
		return writable, err
	}
	return nil, v.fileRefusal(prefix, true)
}

func (v *View) fileRefusal(prefix string, writes bool) error {
	if v.Rules.Reserves(v.Who, prefix) {
		return &api.Problem{Code: access.Code, Detail: access.VersionsRefusal(v.Who.Name)}
	}
	refusal := v.Rules.WithLookups(v.rows()).FileRefusal(v.Who, v.Now().UnixMilli(), writes)
	if err := v.rows().Err(); err != nil {
		return err
	}
	return &api.Problem{Code: access.Code, Detail: refusal + v.Rules.Why(v.Who)}
}

// CheckFiles returns an *api.Problem unless the caller may read all paths with a prefix.
func (v *View) CheckFiles(prefix string) error {
	if err := v.CheckHolder(); err != nil || v.Rules == nil || !v.Rules.On() {
		return err
	}
	now := v.Now()
	if err := v.Directory.Knows(v.Who, now); err != nil {
		return api.Unauthenticated(err.Error())
	}
	reads := v.Rules.WithLookups(v.rows()).ReadsFiles(v.Who, now.UnixMilli(), prefix)
	if err := v.rows().Err(); err != nil || reads {
		return err
	}
	return v.fileRefusal(prefix, false)
}

// FileHousekeeping is the due.Schedule of a group's files.
func FileHousekeeping(c *Replica) (op program.Typed, atMillis int64, err error) {
	if atMillis = filesDueAt(c.State.Position()); atMillis != 0 {
		op = file.Housekeep()
	}
	return op, atMillis, nil
}

// filesDueAt translates the time of the next work to the node's clock. The group's time is ahead of
// that after a clock has jumped forward and back.
func filesDueAt(p engine.Position) int64 {
	if p.FilesDueMillis == 0 {
		return 0
	}
	return max(p.FilesDueMillis-max(p.NowMillis-p.StampMillis, 0), 1)
}
