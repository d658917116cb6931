package router

import (
	"context"
	"net/url"
	"strconv"

	"github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/valyala/fasthttp"

	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/api"
)

// maxGroupName limits group names, which appear in paths and metrics.
const maxGroupName = 63

// groups lists the groups or creates one.
func (s *Server) groups(rq *Request) *api.Problem {
	if methodOf(&rq.HTTP.Request.Header) == GET {
		list := s.visibleGroups(rq, s.cfg.Cluster.Groups())
		if list == nil {
			list = []api.GroupStatus{}
		}
		return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"groups": list})
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	spec, p := parseGroup(rq.body.b)
	if p != nil {
		return p
	}
	rq.Group, rq.About = spec.Name, spec.Name
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	status, created, err := s.cfg.Cluster.CreateGroup(ctx, spec)
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/groups/"+url.PathEscape(spec.Name))
	if created {
		return s.answerDocument(rq, fasthttp.StatusCreated, status)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, status)
}

func parseGroup(raw []byte) (api.GroupSpec, *api.Problem) {
	var spec api.GroupSpec
	if p := DecodeJSON(raw, &spec); p != nil {
		return spec, p
	}
	var wrong *api.Problem
	switch {
	case !validGroupName(spec.Name):
		wrong = invalidGroupName()
	case len(spec.Nodes) > 0 && spec.Copies > 0:
		wrong = invalidAt("/copies", "name the nodes or say how many copies, not both")
	case spec.Copies < 0:
		wrong = invalidAt("/copies", "a group has at least one copy")
	default:
		wrong = checkWindows(spec.Settings)
	}
	return spec, wrong
}

func validGroupName(name string) bool {
	if name == "" || len(name) > maxGroupName || name[0] < 'a' || name[0] > 'z' {
		return false
	}
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

func invalidGroupName() *api.Problem {
	return invalidAt("/name", "a group's name begins with a letter and has at most "+strconv.Itoa(maxGroupName)+" lower-case letters, digits, '-' and '_'")
}

func pointerDetail(pointer, detail string) []program.PointerDetail {
	return []program.PointerDetail{{Pointer: pointer, Detail: detail}}
}

func invalidAt(pointer, detail string) *api.Problem {
	return &api.Problem{Code: "invalid", Detail: pointer + ": " + detail, Errors: pointerDetail(pointer, detail)}
}

// group answers with one group's status.
func (s *Server) group(rq *Request) *api.Problem {
	for _, g := range s.cfg.Cluster.Groups() {
		if g.Name == rq.Group {
			return s.answerDocument(rq, fasthttp.StatusOK, g)
		}
	}
	return unknownGroup(rq.Group)
}

func unknownGroup(name string) *api.Problem {
	return &api.Problem{Code: "unknown_group", Detail: "there is no group " + strconv.Quote(name), Group: name}
}

// verify compares a group's replicas.
func (s *Server) verify(rq *Request) *api.Problem {
	if p := s.awaitPrimary(rq); p != nil {
		return p
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	report, err := s.cfg.Cluster.Verify(ctx, rq.Group)
	if err != nil {
		return ProblemOf(err)
	}
	s.stamp(rq, report.Revision)
	return s.answerDocument(rq, fasthttp.StatusOK, report)
}

// trust lets an operator choose the correct replica if no majority agrees.
func (s *Server) trust(rq *Request) *api.Problem {
	var choice struct {
		Node string `json:"node"`
	}
	if p := DecodeJSON(rq.body.b, &choice); p != nil {
		return p
	}
	if choice.Node == "" {
		return invalidAt("/node", "name the node whose copy is right")
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	status, err := s.cfg.Cluster.Trust(ctx, rq.Group, choice.Node)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, status)
}

// skip skips the transaction that a group's replicas are stuck at.
func (s *Server) skip(rq *Request) *api.Problem {
	var order struct {
		Revision uint64 `json:"revision"`
		Reason   string `json:"reason"`
	}
	if p := DecodeJSON(rq.body.b, &order); p != nil {
		return p
	}
	switch {
	case order.Revision == 0:
		return invalidAt("/revision", "specify the transaction's revision, as shown in the group's status")
	case order.Reason == "" || len(order.Reason) > entry.MaxReasonBytes:
		return invalidAt("/reason", "give a reason of "+strconv.Itoa(entry.MaxReasonBytes)+" bytes at most: it is kept with the transaction's outcome")
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	status, err := s.cfg.Cluster.Skip(ctx, rq.Group, order.Revision, order.Reason)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, status)
}

// documentOptions are those of encoding/json, but an empty list or map is never null. Clients
// iterate over them, and the API describes none as nullable.
var documentOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.FormatNilSliceAsNull(false), json.FormatNilMapAsNull(false))

// answerDocument responds with JSON. It is not meant for the hot path.
func (s *Server) answerDocument(rq *Request, status int, doc any) *api.Problem {
	body, err := json.Marshal(doc, documentOptions)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetStatusCode(status)
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(append(body, '\n'))
	return nil
}
