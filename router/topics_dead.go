package router

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/api"
)

// defaultDeadPage is the number of dead messages in an answer, unless the request has a limit.
const defaultDeadPage = 100

// listDead answers with a page of a consumer's dead messages. It is a readFunc.
func (t topicRequest) listDead(_ *Request, _ *localGroup, v View) (*api.Problem, bool) {
	args := t.HTTP.QueryArgs()
	offset, _ := strconv.ParseUint(string(args.Peek("offset")), 10, 64) // parameters has checked both numbers
	limit, _ := strconv.Atoi(string(args.Peek("limit")))
	return inspectTopics(v, func(v TopicView) error {
		// A worker's right isn't enough, because the filter may keep it from receiving these messages.
		if err := v.CheckTopic(program.Use{Topic: t.Arg, Right: program.TopicRead}); err != nil {
			return err
		}
		found, more, err := v.Topics().DeadMessages(t.ref(), offset, cmp.Or(limit, defaultDeadPage))
		if err != nil {
			return err
		}
		status, err := v.Topics().Consumer(t.ref())
		if err != nil {
			return err
		}
		out, hide := t.srv.getBuffer(), !t.seesErrors(v, t.ref())
		out.b = append(out.b, `{"messages":[`...)
		for i, m := range found {
			if hide && m.Dead.Reason != "" {
				m.Dead.Reason = hiddenText
			}
			out.b = fmt.Appendf(openMessage(comma(out.b, i), &m.Message), `,"dead_revision":%d}`, m.DeadRevision)
		}
		out.b = fmt.Appendf(out.b, `],"more":%t,"total":%d,"revision":%d}`, more, status.Dead, v.Revision())
		t.HTTP.SetStatusCode(fasthttp.StatusOK)
		t.srv.answerJSON(t.Request, out)
		return nil
	}), false
}

// discardDead deletes some of a consumer's dead messages.
func (t topicRequest) discardDead() *api.Problem {
	var doc struct {
		Offsets []uint64 `json:"offsets"`
	}
	if p := t.Decode(&doc); p != nil {
		return p
	}
	if len(doc.Offsets) == 0 || len(doc.Offsets) > topic.MaxBatch {
		return invalidAt("/offsets", fmt.Sprintf("list the offsets of 1 to %d dead messages", topic.MaxBatch))
	}
	var done topic.Discarded
	revision, p := t.execute(func(c Catalog) (program.Typed, *api.Problem) {
		_, p := t.declared(c)
		if p == nil {
			if err := c.(TopicCatalog).CheckDiscard(); err != nil {
				p = ProblemOf(err)
			}
		}
		return topic.Discard(t.ref(), doc.Offsets), p
	}, &done)
	if p != nil {
		return p
	}
	return t.srv.answerDocument(t.Request, fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count})
}

// whyLost explains the receipts that an operation at a revision has refused. Its outcome doesn't say
// which messages are dead, so a snapshot does.
func (t topicRequest) whyLost(done topic.Settled, revision uint64) string {
	if at := slices.IndexFunc(done.Lost, func(text string) bool { return !topic.IsReceipt(text) }); at >= 0 {
		return fmt.Sprintf("%q is no receipt; use the field receipt of a received message, not its id", done.Lost[at])
	}
	if at := slices.IndexFunc(done.Lost, func(text string) bool { return !t.ref().Issued(text) }); at >= 0 {
		return fmt.Sprintf("the receipt %q belongs to another topic or consumer; send it there", done.Lost[at])
	}
	dead, causes := 0, []string{}
	p := t.inspectAfter(revision, func(v TopicView) (err error) {
		dead, err = v.Topics().CountDead(t.ref(), done.Lost)
		return err
	})
	if dead < len(done.Lost) {
		causes = append(causes, "were acknowledged, discarded, given to another worker or taken back")
	}
	if dead > 0 || p != nil {
		causes = append(causes, "are dead; redrive them, or discard them if their work is done")
	}
	return fmt.Sprintf("%d of %d receipts are no longer valid: their messages %s", len(done.Lost), len(done.Lost)+done.Count, strings.Join(causes, ", or "))
}
