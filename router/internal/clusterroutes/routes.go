// Package clusterroutes serves the backup and the restore of a whole cluster.
package clusterroutes

import (
	"context"
	"math"
	"strconv"
	"time"

	"lockstep/router"
	"lockstep/router/api"
)

// Logs gives access to the logs of all groups, including the catalog's, and to the node that saves them.
type Logs interface {
	Ends(ctx context.Context) (api.LogEnds, error)
	// Export opens a recording. The context limits only that.
	Export(ctx context.Context, group string, r api.LogRange) (api.Recording, error)
	// FullBackup reports whether all groups were saved in full since a time. With order, it asks for that first.
	FullBackup(ctx context.Context, since time.Time, order bool) (api.FullBackup, error)
	// PurgeBackup removes a group's past from the backups. It can be repeated.
	PurgeBackup(ctx context.Context, group string) (api.BackupPurge, error)
}

// Restorer fills a new cluster from a backup.
type Restorer interface {
	ClusterRestore(ctx context.Context) (api.ClusterRestore, error)
	ContinueRestore(ctx context.Context, s api.RestoreStep) (api.ClusterRestore, error)
	ResumeCluster(ctx context.Context) (api.ClusterRestore, error)
}

// Routes returns the routes. They need an admin of the whole cluster: a backup has all rows, and a restore makes tokens.
func Routes(logs Logs, restorer Restorer) []router.Route {
	number := func(name string) router.Param { return router.Number(name, 0, math.MaxInt64) }
	readLog := func(rq *router.Request) *api.Problem {
		var r api.LogRange
		for name, into := range map[string]*uint64{"shard": &r.Shard, "after": &r.After, "to": &r.To} {
			*into, _ = strconv.ParseUint(rq.Text(name), 10, 64) // the router has checked those that are given
		}
		if r.Shard == 0 || r.After > r.To {
			return &api.Problem{Code: "malformed", Detail: "give the shard from GET /v1/cluster/logs, and a to that is at least after"}
		}
		ctx, cancel := rq.Context()
		defer cancel()
		rec, err := logs.Export(ctx, rq.Arg, r)
		if err != nil {
			return router.ProblemOf(err)
		}
		rq.ServeRecording(rec)
		return nil
	}
	step := func(rq *router.Request) *api.Problem {
		var step api.RestoreStep
		if p := rq.Decode(&step); p != nil {
			return p
		}
		return reply(func(ctx context.Context) (api.ClusterRestore, error) { return restorer.ContinueRestore(ctx, step) })(rq)
	}
	since := []router.Param{router.Text("since")}
	return []router.Route{
		{Name: "cluster_backup", Path: "/v1/cluster/backup", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Params: since, Serve: fullBackup(logs, false)},
			{Verb: router.POST, Needs: router.MayAdminister, Params: since, Body: router.MaxAdminBytes, Serve: fullBackup(logs, true)},
		}},
		{Name: "backup_of_group", Path: "/v1/cluster/backup/{name}", Methods: []router.Method{
			// The audit log must have it in an open cluster too, like a change of rights.
			{Verb: router.DELETE, Needs: router.MayAdminister, Params: []router.Param{router.Consent("drops")}, Traits: router.ChangesRights, Serve: purge(logs)},
		}},
		{Name: "log_ends", Path: "/v1/cluster/logs", Methods: []router.Method{{Verb: router.GET, Needs: router.MayAdminister, Serve: reply(logs.Ends)}}},
		{Name: "log", Path: "/v1/cluster/logs/{name}", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Params: []router.Param{number("shard"), number("after"), number("to")}, Serve: readLog},
		}},
		{Name: "cluster_restore", Path: "/v1/cluster/restore", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Serve: reply(restorer.ClusterRestore)},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxDocumentBytes, Traits: router.ChangesRights | router.NoSession, Serve: step},
		}},
		{Name: "cluster_resume", Path: "/v1/cluster/resume", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Serve: reply(restorer.ResumeCluster)},
		}},
	}
}

func fullBackup(logs Logs, order bool) router.Handler {
	return func(rq *router.Request) *api.Problem {
		since, err := time.Parse(time.RFC3339, rq.Text("since"))
		isNew := order && rq.Text("since") == ""
		if err != nil && !isNew {
			return &api.Problem{Code: "malformed", Detail: "give since as POST /v1/cluster/backup has answered it, such as 2026-01-31T12:00:00Z"}
		}
		ctx, cancel := rq.Context()
		defer cancel()
		return rq.Reply(logs.FullBackup(ctx, since, order))
	}
}

func purge(logs Logs) router.Handler {
	return func(rq *router.Request) *api.Problem {
		if api.Consent(rq.Text("drops")) != api.ConsentAllow {
			return &api.Problem{Code: "drops_data", Detail: "it would remove all earlier backups of the groups with that name; to accept that, give drops=allow"}
		}
		ctx, cancel := rq.EarlyContext()
		defer cancel()
		return rq.Reply(logs.PurgeBackup(ctx, rq.Arg))
	}
}

// reply answers with what a function returns until the request's deadline.
func reply[T any](work func(context.Context) (T, error)) router.Handler {
	return func(rq *router.Request) *api.Problem {
		ctx, cancel := rq.Context()
		defer cancel()
		return rq.Reply(work(ctx))
	}
}
