package topics

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
)

// defaultDeadPage is the number of dead messages in an answer, unless the request has a limit.
const defaultDeadPage = 100

// listDead answers with a page of a consumer's dead messages.
func (t request) listDead() *api.Problem {
	args := t.HTTP.QueryArgs()
	offset, _ := strconv.ParseUint(string(args.Peek("offset")), 10, 64) // parameters has checked both numbers
	limit, _ := strconv.Atoi(string(args.Peek("limit")))
	return t.Read(withTopics(func(v View) error {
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
		hide := !t.seesErrors(v, t.ref())
		t.AnswerAppended(func(dst []byte) []byte {
			dst = append(dst, `{"messages":[`...)
			for i, m := range found {
				if hide && m.Dead.Reason != "" {
					m.Dead.Reason = hiddenText
				}
				if i > 0 {
					dst = append(dst, ',')
				}
				dst = fmt.Appendf(api.OpenMessage(dst, &m.Message), `,"dead_revision":%d}`, m.DeadRevision)
			}
			return fmt.Appendf(dst, `],"more":%t,"total":%d,"revision":%d}`, more, status.Dead, v.Revision())
		})
		return nil
	}))
}

// discardDead deletes some of a consumer's dead messages.
func (t request) discardDead() *api.Problem {
	var doc struct {
		Offsets []uint64 `json:"offsets"`
	}
	if p := t.Decode(&doc); p != nil {
		return p
	}
	if len(doc.Offsets) == 0 || len(doc.Offsets) > topic.MaxBatch {
		return api.Invalid("/offsets", fmt.Sprintf("list the offsets of 1 to %d dead messages", topic.MaxBatch))
	}
	var done topic.Discarded
	revision, p := t.execute(func(c router.Catalog) (program.Typed, *api.Problem) {
		_, p := t.declared(c)
		if p == nil {
			if err := c.(Catalog).CheckDiscard(); err != nil {
				p = router.ProblemOf(err)
			}
		}
		return topic.Discard(t.ref(), doc.Offsets), p
	}, &done)
	if p != nil {
		return p
	}
	return t.Answer(fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count})
}
