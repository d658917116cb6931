package topics

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
)

// settlement is the body of ack, retry and extend.
type settlement struct {
	Receipts []string `json:"receipts"`
	After    string   `json:"after"`
	Reason   string   `json:"reason"`
	Count    *bool    `json:"count"`
	Lease    string   `json:"lease"`
}

// settleFunc returns the operation that a settlement asks for.
type settleFunc func(settlement, topic.Ref) (program.Typed, *api.Problem)

// settling returns a method by which a worker reports on received messages.
func settling(operation settleFunc) router.Method {
	return router.Method{Verb: router.POST, Needs: router.AnyCaller, Body: router.MaxDocumentBytes, Traits: router.Keyed, Serve: func(rq *router.Request) *api.Problem {
		return request{Request: rq, anyTime: true}.settle(operation)
	}}
}

func (t request) settle(operation settleFunc) *api.Problem {
	var doc settlement
	if p := t.Decode(&doc); p != nil {
		return p
	}
	if doc.Receipts == nil || len(doc.Receipts) > topic.MaxBatch {
		return badReceipts("/receipts")
	}
	typed, p := operation(doc, t.ref())
	if p != nil {
		return p
	}
	var done topic.Settled
	revision, p := t.execute(t.ifDeclared(typed), &done)
	if p != nil {
		return p
	}
	if len(done.Lost) > 0 {
		return &api.Problem{Code: topic.CodeLeaseLost, Revision: revision, Receipts: done.Lost, Partial: done.Count > 0, Detail: t.whyLost(done, revision)}
	}
	return t.Answer(fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count})
}

func badReceipts(pointer string) *api.Problem {
	return api.Invalid(pointer, fmt.Sprintf("list the receipts of up to %d received messages", topic.MaxBatch))
}

// checkFields refuses the fields that belong to another action.
func (s settlement) checkFields(action string) *api.Problem {
	for _, field := range [...]struct {
		pointer, action string
		given           bool
	}{
		{"/after", "retry", s.After != ""}, {"/reason", "retry", s.Reason != ""}, {"/lease", "extend", s.Lease != ""}, {"/count", "retry", s.Count != nil},
	} {
		if field.given && field.action != action {
			return api.Invalid(field.pointer, "only "+field.action+" takes it")
		}
	}
	return nil
}

func (s settlement) ack(ref topic.Ref) (program.Typed, *api.Problem) {
	return topic.Ack(ref, s.Receipts), s.checkFields("ack")
}

func (s settlement) extend(ref topic.Ref) (program.Typed, *api.Problem) {
	lease, p := parseMillis("/lease", s.Lease, 1, topic.MaxLeaseMillis)
	return topic.Extend(ref, s.Receipts, lease), cmp.Or(s.checkFields("extend"), p)
}

func (s settlement) retry(ref topic.Ref) (program.Typed, *api.Problem) {
	after, p := parseMillis("/after", s.After, 0, topic.MaxDelayMillis)
	if s.Count == nil || *s.Count {
		return topic.Retry(ref, s.Receipts, after, s.Reason), cmp.Or(s.checkFields("retry"), p)
	}
	if s.Reason != "" {
		p = api.Invalid("/reason", "only a retry that counts keeps a reason; leave out reason or count")
	}
	return topic.Release(ref, s.Receipts, after), cmp.Or(s.checkFields("retry"), p)
}

// whyLost explains the receipts that an operation at a revision has refused. Its outcome doesn't say
// which messages are dead, so a snapshot does.
func (t request) whyLost(done topic.Settled, revision uint64) string {
	if at := slices.IndexFunc(done.Lost, func(text string) bool { return !topic.IsReceipt(text) }); at >= 0 {
		return fmt.Sprintf("%q is no receipt; use the field receipt of a received message, not its id", done.Lost[at])
	}
	if at := slices.IndexFunc(done.Lost, func(text string) bool { return !t.ref().Issued(text) }); at >= 0 {
		return fmt.Sprintf("the receipt %q belongs to another topic or consumer; send it there", done.Lost[at])
	}
	dead, causes := 0, []string{}
	p := t.InspectAfter(revision, withTopics(func(v View) (err error) {
		dead, err = v.Topics().CountDead(t.ref(), done.Lost)
		return err
	}))
	if dead < len(done.Lost) {
		causes = append(causes, "were acknowledged, discarded, given to another worker or taken back")
	}
	if dead > 0 || p != nil {
		causes = append(causes, "are dead; redrive them, or discard them if their work is done")
	}
	return fmt.Sprintf("%d of %d receipts are no longer valid: their messages %s", len(done.Lost), len(done.Lost)+done.Count, strings.Join(causes, ", or "))
}
