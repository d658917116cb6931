package admin

import (
	"context"
	"encoding/json"
	"math"
	"net/url"
	"strconv"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/settings"
	"lockstep/router/windows"
)

// Groups manages the cluster's groups.
type Groups interface {
	// Status summarizes the cluster.
	Status() api.ClusterStatus
	// Groups lists all groups, sorted by name.
	Groups() []api.GroupStatus
	// CatchUp waits until this node knows every change to the catalog from before the call.
	CatchUp(ctx context.Context) error
	// CreateGroup creates a group. created is false if an identical group exists.
	CreateGroup(ctx context.Context, spec api.GroupSpec) (status api.GroupStatus, created bool, err error)
	// DeleteGroup deletes a group and wipes all its replicas. The backup may lack its last writes only with consent.
	DeleteGroup(ctx context.Context, group string, wait bool, consent api.LossConsent) (api.Removal, error)
	// HandOver makes a node's replica the primary and waits until it is. Requests wait during the
	// handover; none is refused or lost.
	HandOver(ctx context.Context, group, node string) (api.Handover, error)
	// ReleasePrimary ends the pin that a handover has set.
	ReleasePrimary(ctx context.Context, group string) (api.GroupStatus, error)
}

// Settings manages group settings.
type Settings interface {
	// GroupSettings returns all settings of a group, including defaults.
	GroupSettings(ctx context.Context, group string) (settings.Settings, error)
	// PutGroupSettings changes only the keys in a JSON object. It refuses another quota without rulesQuotas.
	PutGroupSettings(ctx context.Context, group string, change []byte, rulesQuotas bool) (settings.Settings, error)
}

type groupHandlers struct {
	groups   Groups
	settings Settings
}

func groupRoutes(groups Groups, settings Settings) []router.Route {
	h := groupHandlers{groups, settings}
	return []router.Route{
		{Name: "groups", Path: "/v1/groups", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Traits: router.Fresh, Serve: h.list},
			{Verb: router.POST, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: timed(h.create)},
		}},
		{Name: "group", Path: "/v1/groups/{group}", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Serve: h.get},
			{
				Verb: router.DELETE, Needs: router.MayAdminister, Serve: timed(h.delete),
				Params: []router.Param{router.Flag("wait"), router.Consent("drops"), router.Number("drops_up_to", 0, math.MaxUint64)},
			},
		}},
		{Name: "primary", Path: "/v1/groups/{group}/primary", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: timed(h.handOver)},
			{Verb: router.DELETE, Needs: router.MayOperate, Serve: timed(h.release)},
		}},
		{Name: "settings", Path: "/v1/groups/{group}/settings", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Serve: timed(h.getSettings)},
			{Verb: router.PUT, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: timed(h.putSettings)},
		}},
	}
}

func (h groupHandlers) list(rq *router.Request) *api.Problem {
	return rq.Answer(fasthttp.StatusOK, map[string]any{"groups": visibleGroups(rq, h.groups.Groups())})
}

func (h groupHandlers) create(ctx context.Context, rq *router.Request) *api.Problem {
	spec, p := parseGroup(rq.Body())
	if p != nil {
		return p
	}
	rq.Group, rq.About = spec.Name, spec.Name
	rq.OverrulesPolicy = spec.OverrulePolicy
	status, created, err := h.groups.CreateGroup(ctx, spec)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/groups/"+url.PathEscape(spec.Name))
	return rq.Answer(storedStatus(created), status)
}

func parseGroup(raw []byte) (api.GroupSpec, *api.Problem) {
	var spec api.GroupSpec
	if p := router.DecodeJSON(raw, &spec); p != nil {
		return spec, p
	}
	wrong := api.CheckGroupName(spec.Name)
	switch {
	case wrong != nil:
	case len(spec.Nodes) > 0 && spec.Copies > 0:
		wrong = api.Invalid("/copies", "name the nodes or say how many copies, not both")
	case spec.Copies < 0:
		wrong = api.Invalid("/copies", "a group has at least one copy")
	default:
		wrong = checkWindows(spec.Settings)
	}
	return spec, wrong
}

// checkWindows validates the update windows in a new group's settings.
func checkWindows(settings map[string]any) *api.Problem {
	setting, ok := settings["update_windows"]
	if !ok {
		return nil
	}
	raw, err := json.Marshal(setting)
	if err != nil {
		return &api.Problem{Code: "malformed", Detail: err.Error()}
	}
	_, problems := windows.Parse(raw)
	if problems == nil {
		return nil
	}
	p := api.Invalid("/settings/update_windows"+problems[0].Pointer, problems[0].Detail)
	for _, more := range problems[1:] {
		p.Errors = append(p.Errors, program.PointerDetail{Pointer: "/settings/update_windows" + more.Pointer, Detail: more.Detail})
	}
	return p
}

// get answers with one group's status.
func (h groupHandlers) get(rq *router.Request) *api.Problem {
	for _, g := range h.groups.Groups() {
		if g.Name == rq.Group {
			return rq.Answer(fasthttp.StatusOK, g)
		}
	}
	return api.UnknownGroup(rq.Group)
}

// handOver hands a group over to another primary.
func (h groupHandlers) handOver(ctx context.Context, rq *router.Request) *api.Problem {
	var wish struct {
		Node string `json:"node"`
	}
	if p := router.DecodeJSON(rq.Body(), &wish); p != nil {
		return p
	}
	if rq.About = wish.Node; wish.Node == "" {
		return api.Invalid("/node", "name the node that should become primary")
	}
	if p := rq.AwaitPrimary(); p != nil {
		return p
	}
	return rq.Reply(h.groups.HandOver(ctx, rq.Group, wish.Node))
}

func (h groupHandlers) release(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.groups.ReleasePrimary(ctx, rq.Group))
}

func (h groupHandlers) delete(ctx context.Context, rq *router.Request) *api.Problem {
	consent := api.LossConsent{Drops: api.Consent(rq.Text("drops"))}
	if revision, err := strconv.ParseUint(rq.Text("drops_up_to"), 10, 64); err == nil { // the router has refused other text
		if consent.Drops != api.ConsentAllow {
			return api.Malformed("drops_up_to", "it limits drops=allow: give that too")
		}
		consent.UpTo = &revision
	}
	return answerChange(rq, "/v1/groups/"+url.PathEscape(rq.Group), func(wait bool) (any, error) {
		removal, err := h.groups.DeleteGroup(ctx, rq.Group, wait, consent)
		if removal.Lost != "" {
			rq.About = "without its last backup"
		}
		return removal, err
	})
}

func (h groupHandlers) getSettings(ctx context.Context, rq *router.Request) *api.Problem {
	all, err := h.settings.GroupSettings(ctx, rq.Group)
	if string(rq.HTTP.UserAgent()) == unversionedCommandLine {
		all = all.WithoutMoves()
	}
	return rq.Reply(all, err)
}

// unversionedCommandLine is the User-Agent of the command lines up to format 8. Their apply would reset every
// setting that they don't know, and their export would write files that they can't read.
const unversionedCommandLine = "lockstep"

func (h groupHandlers) putSettings(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.settings.PutGroupSettings(ctx, rq.Group, rq.Body(), rq.RulesQuotas()))
}
