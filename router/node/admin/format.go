package admin

import (
	"context"
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

// SetFormat raises the cluster's format if all nodes support it. It then waits briefly for the
// groups to follow.
func (adm *Admin) SetFormat(ctx context.Context, version uint32) error {
	refuse := func(code, detail string) error { return &api.Problem{Code: code, Detail: detail} }
	has := adm.Catalog.ClusterFormat()
	switch {
	case version > adm.Self.Config.Overrides.NewestFormat:
		return refuse("invalid", fmt.Sprintf("this version supports formats up to %d, not %d", adm.Self.Config.Overrides.NewestFormat, version))
	case version < has:
		return refuse("invalid", fmt.Sprintf("the cluster writes format %d already, and there is no way back to %d", has, version))
	case version > has:
		if err := adm.Catalog.CatchUp(ctx); err != nil {
			return err
		}
		cat := adm.Catalog.Current()
		var unsupported []string
		for _, row := range cat.Nodes {
			if r, ok := adm.Monitor.ReportOf(row.ID); !ok || max(engine.FirstFormat, r.Format) < version {
				unsupported = append(unsupported, row.Name)
			}
		}
		if len(unsupported) > 0 {
			return refuse("invalid", fmt.Sprintf("the cluster can't write format %d yet: %s did not report support for it; upgrade and start them first, or remove them from the cluster", version, strings.Join(unsupported, ", ")))
		}
		if err := adm.Replicas.System().RaiseFormat(ctx, version); err != nil {
			return err
		}
		adm.Self.Log.Info("the cluster's format was raised", "format", version)
	}
	adm.Catalog.Refresh() // a new format takes no revision, so nothing else notices it at once
	adm.Supervisor.Reassess()
	ctx, cancel := context.WithTimeout(ctx, timing.PropagateWait)
	defer cancel()
	// The primary's reply can arrive before this node's catalog has applied the change.
	_, _ = process.Await(ctx, adm.Self, func() (struct{}, bool) {
		f := adm.Monitor.Format()
		return struct{}{}, f.Version >= version && len(f.Pending) == 0
	})
	return nil
}
