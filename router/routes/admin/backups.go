package admin

import (
	"context"

	"lockstep/router"
	"lockstep/router/api"
)

// Backups gives access to the nodes' backups.
type Backups interface {
	// Backups lists a group's backups on all nodes. An empty name selects all groups.
	Backups(ctx context.Context, group string) (api.BackupList, error)
	// CheckBackup reads a whole backup on a node that has it.
	CheckBackup(ctx context.Context, name string) (api.BackupCheck, error)
}

// backupRoutes includes the backups of deleted groups.
func backupRoutes(backups Backups) []router.Route {
	list := func(ctx context.Context, rq *router.Request) *api.Problem {
		return rq.Reply(backups.Backups(ctx, rq.Text("group")))
	}
	verify := func(ctx context.Context, rq *router.Request) *api.Problem {
		return rq.Reply(backups.CheckBackup(ctx, rq.Arg))
	}
	return []router.Route{
		{Name: "backups", Path: "/v1/backups", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayOperate, Params: []router.Param{router.Text("group")}, Serve: waiting(list)},
		}},
		{Name: "backup_verify", Path: "/v1/backups/{backup}/verify", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayOperate, Traits: router.OnlyReads | router.Audit, Serve: waiting(verify)},
		}},
	}
}
