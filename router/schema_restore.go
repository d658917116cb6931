package router

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/router/api"
)

// keptDrop is an element of derived.dropped.
type keptDrop struct {
	Name            string    `json:"name"`
	Revision        uint64    `json:"revision"`
	Time            time.Time `json:"time"`
	KeptUntil       time.Time `json:"kept_until"`
	BecomesOptional bool      `json:"becomes_optional,omitempty"`
}

// withDrops adds what can be restored to the derived fields of a schema.
func withDrops(derived []byte, v View) ([]byte, error) {
	drops, err := v.Drops()
	if err != nil || len(drops) == 0 {
		return derived, err
	}
	list, now := make([]keptDrop, len(drops)), time.Now().UTC()
	for i, d := range drops {
		until := time.UnixMilli(d.EndMillis).UTC().Truncate(time.Second)
		if d.EndMillis == 0 { // the day doesn't pass while the group is idle, except for one second
			until = now.Add(time.Duration(d.LeftMillis)*time.Millisecond - time.Second).Truncate(time.Minute)
		}
		list[i] = keptDrop{d.Name, d.Revision, time.UnixMilli(d.TimeMillis).UTC(), until, d.Relaxed}
	}
	dropped, err := json.Marshal(list)
	return fmt.Appendf(derived[:len(derived)-1], `,"dropped":%s}`, dropped), err
}

func (s *Server) restoreDrop(rq *Request) *api.Problem { return s.changeDrop(rq, false) }
func (s *Server) purgeDrop(rq *Request) *api.Problem   { return s.changeDrop(rq, true) }

// changeDrop restores or purges the drop that a request names.
func (s *Server) changeDrop(rq *Request, purge bool) *api.Problem {
	args := rq.HTTP.QueryArgs()
	r := entry.Restore{Name: string(args.Peek("name")), As: string(args.Peek("as")), Purge: purge}
	r.Revision, _ = strconv.ParseUint(string(args.Peek("revision")), 10, 64) // parameters has checked it
	switch {
	case len(rq.body.b) > 0:
		return &api.Problem{Code: "malformed", Detail: "this request has no body; name the drop with the parameters name and revision"}
	case r.Name == "" || len(r.Name) > 2*schema.MaxNameBytes+1:
		return &api.Problem{Code: "malformed", Detail: "name: give a dropped TABLE or TABLE.COLUMN"}
	case args.Has("as") && (r.As == "" || len(r.As) > schema.MaxNameBytes):
		return &api.Problem{Code: "malformed", Detail: fmt.Sprintf("as: a name has 1 to %d bytes", schema.MaxNameBytes)}
	}
	return s.changeSchema(rq, api.SchemaPut{Restore: r})
}
