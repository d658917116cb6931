package router

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

var typeEvents = []byte("text/event-stream")

// changes serves a group's change feed as Server-Sent Events, or as JSON lines if the client asks
// for them.
func changes(rq *Request) *api.Problem {
	o, p := changesOptions(rq)
	if p != nil {
		return p
	}
	return rq.ServeFeed(o)
}

// ServeFeed streams changes or a topic's messages.
func (rq *Request) ServeFeed(o api.ChangesOptions) *api.Problem {
	// Like recordings, feeds are relayed by the node and never forwarded.
	if rq.Forwarded {
		return &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	begin, cancel := rq.Context()
	defer cancel()
	feed, err := rq.srv.cfg.Cluster.Changes(begin, rq.Group, o)
	if err != nil {
		return ProblemOf(err)
	}
	h := &rq.HTTP.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")                 // a buffering proxy would delay events
	rq.HTTP.Response.ImmediateHeaderFlush = o.Follow // the first event may take long
	rq.HTTP.SetContentTypeBytes(typeLines)
	if o.Events {
		rq.HTTP.SetContentTypeBytes(typeEvents)
	}
	rq.srv.write(rq, feed, o.Follow, &pacedWriter{conn: rq.HTTP.Conn(), patience: feedPatience})
	return nil
}

// changesOptions parses the feed's options. A reconnecting client's Last-Event-ID overrides the
// URL.
func changesOptions(rq *Request) (o api.ChangesOptions, p *api.Problem) {
	args, h := rq.HTTP.QueryArgs(), &rq.HTTP.Request.Header
	o.Events = !bytes.Contains(h.Peek(fasthttp.HeaderAccept), typeLines)
	o.Where = string(args.Peek("where"))
	o.Tables, o.Topics = names(args.Peek("tables")), names(args.Peek("topics"))
	o.Who = rq.Caller.Who()
	field, from := "Last-Event-ID", string(h.Peek("Last-Event-ID"))
	if from == "" {
		field, from = "from", string(args.Peek("from"))
	}
	var err error
	if o.Now = from == "" || from == "now"; !o.Now {
		if o.From, err = strconv.ParseUint(from, 10, 63); err != nil {
			return o, &api.Problem{Code: "malformed", Detail: field + ": write a revision, a whole number, to get the changes after it; without it the feed starts now"}
		}
	}
	switch follow := string(args.Peek("follow")); follow {
	case "", "true":
		o.Follow = true
	case "false":
	default:
		return o, &api.Problem{Code: "malformed", Detail: "follow: write false to stop after the existing changes, or true to wait for new ones"}
	}
	return o, nil
}

func names(list []byte) []string {
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == ',' })
}
