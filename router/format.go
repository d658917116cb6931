package router

import (
	"context"
	"fmt"

	"github.com/valyala/fasthttp"
)

// Formats manages the cluster's storage format.
type Formats interface {
	Format() FormatStatus
	// SetFormat raises the format permanently, and waits a while for all groups to follow. Refusals
	// are a *Problem.
	SetFormat(ctx context.Context, version uint32) error
}

// FormatStatus describes the format of the cluster's logs and data. Versions that don't support it
// can't be part of the cluster.
type FormatStatus struct {
	Version uint32 `json:"version"`
	// Newest is the latest format that all nodes are known to support.
	Newest uint32 `json:"newest"`
	// Pending lists the groups that still write an older format.
	Pending []string `json:"pending,omitempty"`
	// Language is the language version of new groups. OldLanguages lists the groups with an earlier one.
	Language     uint32          `json:"language,omitempty"`
	OldLanguages []GroupLanguage `json:"old_languages,omitempty"`
}

// GroupLanguage is the language version of a group.
type GroupLanguage struct {
	Group    string `json:"group"`
	Language uint32 `json:"language"`
}

// languageTroubles names the groups in an old language. They work as they always did, so it is only a notice.
func languageTroubles(f *FormatStatus) []Trouble {
	const shown = 5
	if len(f.OldLanguages) == 0 {
		return nil
	}
	var names []string
	for _, g := range f.OldLanguages[:min(len(f.OldLanguages), shown)] {
		names = append(names, fmt.Sprintf("%s (%d)", g.Group, g.Language))
	}
	if more := len(f.OldLanguages) - shown; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return []Trouble{{
		Severity: Notice, What: fmt.Sprintf("new groups get language version %d, and these have an earlier one: %s", f.Language, joinNames(names, "and")),
		Affects: "their schemas and roles can't use what later versions add",
		Do:      "lockstep schema upgrade GROUP switches a group with its current schema, and --all switches all of them",
	}}
}

// format reports or raises the cluster's format.
func (s *Server) format(rq *request) *Problem {
	if methodOf(&rq.ctx.Request.Header) == put {
		var o struct {
			Version *uint32 `json:"version"`
		}
		if p := s.adminBody(rq, &o); p != nil {
			return p
		}
		if o.Version == nil {
			return invalidAt("/version", "specify the format that the cluster should write")
		}
		ctx, cancel := context.WithDeadline(s.ctx, rq.deadline)
		defer cancel()
		if err := s.cfg.Cluster.SetFormat(ctx, *o.Version); err != nil {
			return problemOf(err)
		}
	}
	return s.answerDocument(rq, fasthttp.StatusOK, s.cfg.Cluster.Format())
}
