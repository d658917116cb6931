package router

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// comparison is the answer of a watch while its queries run.
type comparison struct {
	out     *buffer
	queries int  // those that out has
	bytes   int  // of their results and problems, including the unchanged ones that out omits
	changed bool // a hash differs from the client's
}

// compare writes the answer for a view, and reports whether any hash differs from the client's.
func (w *watcher) compare(v View) (changed bool, p *api.Problem) {
	c := comparison{out: w.srv.getBuffer()}
	c.out.b = appendWatchHead(c.out.b, v.Revision())
	for _, q := range w.queries {
		result, p := w.evaluate(q, v)
		switch {
		case p != nil && endsWatch(p):
			return false, p
		case p != nil:
			c.addProblem(w.Request, q, p)
		case !c.hasRoomFor(result):
			c.addProblem(w.Request, q, liveResultTooLarge())
		default:
			c.add(q, `,"answer":`, result.document.b, result.content())
		}
		w.srv.putBuffer(result.document)
	}
	c.out.b = append(c.out.b, "]}"...)
	w.Stamp(v.Revision())
	w.srv.answerJSON(w.Request, c.out)
	return c.changed, nil
}

// evaluate runs a query as if the client had just sent it to /query or /sql.
func (w *watcher) evaluate(q liveQuery, v View) (result queryResult, p *api.Problem) {
	rq := *w.Request
	rq.Start = time.Now()
	if q.SQL != nil {
		rq.body = &buffer{q.SQL}
		request := &sqlRequest{srv: w.srv, rq: &rq, format: sqlJSON, deadline: w.Deadline, ctx: w.ctx}
		result, p, _ = request.runStatement(w.local, v)
	} else {
		rq.body = &buffer{q.Query}
		result, p, _ = w.srv.runQuery(&rq, w.local, v)
	}
	return result, p
}

// endsWatch reports whether a query's problem concerns the whole request. Any other counts as that query's result.
func endsWatch(p *api.Problem) bool {
	nodeFailed := p.Status() >= fasthttp.StatusInternalServerError
	callerUnknown := p.Status() == fasthttp.StatusUnauthorized
	return nodeFailed || callerUnknown || p.Passing()
}

func (c *comparison) hasRoomFor(r queryResult) bool {
	size := len(r.document.b)
	return size <= maxWatchResultBytes && c.bytes+size <= maxWatchAnswerBytes
}

func liveResultTooLarge() *api.Problem {
	const detail = "the result of a live query may have %d MiB, and those of one request %d MiB together: " +
		"add a limit, or select fewer columns"
	return &api.Problem{Code: "too_large", Detail: fmt.Sprintf(detail, maxWatchResultBytes>>20, maxWatchAnswerBytes>>20)}
}

func (c *comparison) addProblem(rq *Request, q liveQuery, p *api.Problem) {
	if c.bytes > maxWatchAnswerBytes { // a problem's text can be long too
		p = liveResultTooLarge()
	}
	timeless := *p
	timeless.Revision = 0
	c.add(q, `,"problem":`, rq.appendProblem(nil, p), rq.appendProblem(nil, &timeless))
}

// add appends the hash of a query's content. The document follows as a member, unless the client has that hash.
func (c *comparison) add(q liveQuery, member string, document, content []byte) {
	sum := sha256.Sum256(content)
	hash := hex.EncodeToString(sum[:16])
	out := c.out
	out.b = appendWatchHash(out.b, c.queries, hash)
	if hash != q.Hash {
		c.changed = true
		out.b = append(out.b, member...)
		out.b = append(out.b, document...)
	}
	out.b = append(out.b, '}')
	c.queries++
	c.bytes += len(document)
}

func appendWatchHead(dst []byte, revision uint64) []byte {
	return append(appendRevisionMember(dst, revision), `"results":[`...)
}

func appendWatchHash(dst []byte, i int, hash string) []byte {
	return append(append(append(comma(dst, i), `{"hash":"`...), hash...), '"')
}
