package router

import (
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine"
	"lockstep/router/api"
)

// maxCountedIDs keeps a request for a group's history below about a second.
const maxCountedIDs = 1_000_000

// HistoryView is the View of a replica.
type HistoryView interface {
	History(mostIDs uint64) (engine.History, error)
}

// getPast measures how much of the past a fork or a backup of the group would carry.
func getPast(rq *Request, _ *localGroup, v View) (*api.Problem, bool) {
	view, ok := v.(HistoryView)
	if !ok {
		return lacking(rq.route.Feature), false
	}
	h, err := view.History(maxCountedIDs)
	if err != nil {
		return ReadFailed(err), false
	}
	return rq.Answer(fasthttp.StatusOK, HistoryOf(h)), false
}

// HistoryOf returns the document of a group's history.
func HistoryOf(h engine.History) *api.History {
	doc := &api.History{
		SinceRevision: h.Since, IDs: h.IDs, MoreIDs: h.MoreIDs, Messages: h.Messages, DeadMessages: h.DeadMessages,
		Drops: h.Drops, FailedCalls: h.FailedCalls, SchemaChange: h.SchemaChange,
		Files: h.Files, DelayedCalls: h.DelayedCalls, UnfinishedRuns: h.UnfinishedRuns,
	}
	if h.Since != 0 {
		doc.SinceTime = time.UnixMilli(h.SinceMillis).UTC()
	}
	return doc
}
