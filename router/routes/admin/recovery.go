package admin

import (
	"context"
	"strconv"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/router"
	"lockstep/router/api"
)

// Copies compares a group's replicas, and takes an operator's decision if they can't go on.
type Copies interface {
	// Verify compares a group's data replicas at one revision. It waits for them until ctx ends.
	Verify(ctx context.Context, group string) (api.VerifyReport, error)
	// Trust declares a node's replica correct if the replicas differ and no majority agrees. The
	// others are rebuilt from it.
	Trust(ctx context.Context, group, node string) (api.GroupStatus, error)
	// Skip makes a group's replicas skip a transaction that they can't execute. revision is the one
	// that the transaction would have had.
	Skip(ctx context.Context, group string, revision uint64, reason string) (api.GroupStatus, error)
}

// Recovery rebuilds groups that lost their majority. Its methods may block until ctx ends.
type Recovery interface {
	// RecoveryPlan reports which replicas survive, which one the group would be rebuilt from, and
	// what may be lost. It changes nothing.
	RecoveryPlan(ctx context.Context, group string) (api.RecoveryPlan, error)
	// Recover executes the plan with the given token and waits until the group accepts updates.
	// Repeating the call only waits again.
	Recover(ctx context.Context, group string, order api.RecoveryOrder) (api.RecoveryResult, error)
}

// Repairs completes transactions across groups whose parts a local group has lost in a recovery.
type Repairs interface {
	// Missing lists the oldest missing parts.
	Missing(ctx context.Context, group string) (api.MissingParts, error)
	// Repair applies or discards a missing part. It succeeds at most once for each.
	Repair(ctx context.Context, group string, who access.Who, order api.RepairOrder) (api.Repaired, error)
}

type recoveryHandlers struct {
	copies   Copies
	recovery Recovery
	repairs  Repairs
}

func recoveryRoutes(copies Copies, recovery Recovery, repairs Repairs) []router.Route {
	h := recoveryHandlers{copies, recovery, repairs}
	return []router.Route{
		{Name: "verify", Path: "/v1/groups/{group}/verify", Where: router.Replica, Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayOperate, Body: router.MaxDocumentBytes, Traits: router.OnlyReads | router.Audit, Serve: timed(h.verify)},
		}},
		{Name: "trust", Path: "/v1/groups/{group}/trust", Where: router.Replica, Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxDocumentBytes, Serve: timed(h.trust)},
		}},
		{Name: "skip", Path: "/v1/groups/{group}/skip", Where: router.Replica, Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxDocumentBytes, Serve: timed(h.skip)},
		}},
		{Name: "repair", Path: "/v1/groups/{group}/repair", Where: router.Replica, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Body: router.MaxDocumentBytes, Serve: timed(h.missing)},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxDocumentBytes, Serve: timed(h.repair)},
		}},
		// The group may be the catalog, which the lookup of a group depends on.
		{Name: "recover", Path: "/v1/groups/{group}/recover", Where: router.AnyNode, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Serve: timed(h.plan)},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Serve: timed(h.recover)},
		}},
	}
}

// verify compares a group's replicas.
func (h recoveryHandlers) verify(ctx context.Context, rq *router.Request) *api.Problem {
	if p := rq.AwaitPrimary(); p != nil {
		return p
	}
	report, err := h.copies.Verify(ctx, rq.Group)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.Stamp(report.Revision)
	return rq.Answer(fasthttp.StatusOK, report)
}

// trust lets an operator choose the correct replica if no majority agrees.
func (h recoveryHandlers) trust(ctx context.Context, rq *router.Request) *api.Problem {
	var choice struct {
		Node string `json:"node"`
	}
	if p := router.DecodeJSON(rq.Body(), &choice); p != nil {
		return p
	}
	if choice.Node == "" {
		return api.Invalid("/node", "name the node whose copy is right")
	}
	return rq.Reply(h.copies.Trust(ctx, rq.Group, choice.Node))
}

// skip skips the transaction that a group's replicas are stuck at.
func (h recoveryHandlers) skip(ctx context.Context, rq *router.Request) *api.Problem {
	var order struct {
		Revision uint64 `json:"revision"`
		Reason   string `json:"reason"`
	}
	if p := router.DecodeJSON(rq.Body(), &order); p != nil {
		return p
	}
	switch {
	case order.Revision == 0:
		return api.Invalid("/revision", "specify the transaction's revision, as shown in the group's status")
	case order.Reason == "" || len(order.Reason) > entry.MaxReasonBytes:
		return api.Invalid("/reason", "give a reason of "+strconv.Itoa(entry.MaxReasonBytes)+" bytes at most: it is kept with the transaction's outcome")
	}
	return rq.Reply(h.copies.Skip(ctx, rq.Group, order.Revision, order.Reason))
}

// missing lists the parts of transactions across groups that a recovery has lost.
func (h recoveryHandlers) missing(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.repairs.Missing(ctx, rq.Group))
}

// repair applies or discards a missing part.
func (h recoveryHandlers) repair(ctx context.Context, rq *router.Request) *api.Problem {
	var order api.RepairOrder
	if p := router.DecodeJSON(rq.Body(), &order); p != nil {
		return p
	}
	if order.Revision == 0 {
		return api.Invalid("/revision", "give the revision of a missing part, as GET lists it")
	}
	if order.Again && order.Discard {
		return api.Invalid("/again", "again applies a part: give either again or discard")
	}
	return rq.Reply(h.repairs.Repair(ctx, rq.Group, rq.Caller.Who(), order))
}

func (h recoveryHandlers) plan(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.recovery.RecoveryPlan(ctx, rq.Group))
}

// recover executes a plan.
func (h recoveryHandlers) recover(ctx context.Context, rq *router.Request) *api.Problem {
	var order api.RecoveryOrder
	if p := router.DecodeJSON(rq.Body(), &order); p != nil {
		return p
	}
	if p := checkOrder(order); p != nil {
		return p
	}
	return rq.Reply(h.recovery.Recover(ctx, rq.Group, order))
}

func checkOrder(order api.RecoveryOrder) *api.Problem {
	switch {
	case order.Token == "":
		return api.Invalid("/token", "give the token of the plan that GET answered with")
	case len(order.By) > api.MaxByBytes:
		return api.Invalid("/by", "it is too long")
	}
	return nil
}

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
