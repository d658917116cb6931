package topics

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// topicStatus describes a topic.
type topicStatus struct {
	Name        string           `json:"name"`
	Messages    uint64           `json:"messages"`
	Bytes       int64            `json:"bytes"`
	MaxSize     int64            `json:"max_size"`
	FirstOffset uint64           `json:"first_offset"`
	NextOffset  uint64           `json:"next_offset"`
	Oldest      string           `json:"oldest,omitempty"`
	Consumers   []consumerStatus `json:"consumers"`
}

// consumerStatus describes a consumer.
type consumerStatus struct {
	Name         string      `json:"name"`
	Topic        string      `json:"topic"`
	Mode         string      `json:"mode"`
	Lease        string      `json:"lease"`
	Attempts     int         `json:"attempts,omitempty"`
	DeadLetters  string      `json:"dead_letters,omitempty"`
	Filter       string      `json:"filter,omitempty"`
	Push         *topic.Push `json:"push,omitempty"`
	Began        string      `json:"began,omitempty"` // not from, which clients would send back
	Moved        string      `json:"moved,omitempty"`
	Paused       bool        `json:"paused"`
	Waiting      uint64      `json:"waiting"`
	Leased       uint64      `json:"leased"`
	Acknowledged uint64      `json:"acknowledged"`
	Redelivered  uint64      `json:"redelivered"`
	Dead         uint64      `json:"dead"`
	Oldest       string      `json:"oldest,omitempty"`
	LastError    string      `json:"last_error,omitempty"`
	Broken       string      `json:"broken,omitempty"`
	Warnings     []string    `json:"warnings,omitempty"` // only for a put
}

// describing returns a GET that answers with a description.
func describing(describe func(request, View) (any, error)) router.Method {
	return router.Method{Verb: router.GET, Needs: router.AnyCaller, Body: router.MaxDocumentBytes, Serve: atReplica(func(t request) *api.Problem {
		return t.Read(func(v router.View) *api.Problem {
			doc, err := describe(t, v.(View))
			if err != nil {
				return router.ReadFailed(api.TopicError(err))
			}
			return t.Answer(fasthttp.StatusOK, doc)
		})
	})}
}

func (t request) describeTopics(v View) (any, error) {
	all, err := v.Topics().List()
	shown := []topicStatus{}
	for i := range all {
		if t.sees(v, all[i].Name) {
			shown = append(shown, t.topicStatus(v, &all[i]))
		}
	}
	return map[string]any{"topics": shown}, err
}

func (t request) describeConsumers(v View) (any, error) {
	if !t.sees(v, t.Arg) {
		return nil, t.hidden()
	}
	s, err := v.Topics().Topic(t.Arg)
	return map[string]any{"consumers": t.topicStatus(v, &s).Consumers}, err
}

func (t request) describeConsumer(v View) (any, error) {
	if !t.sees(v, t.Arg) {
		return nil, t.hidden()
	}
	c, err := v.Topics().Consumer(t.ref())
	return t.consumerStatus(v, &c), err
}

// sees reports whether the caller may see the status of a topic.
func (t request) sees(v View, name string) bool {
	return v.KnowsTopic(name) || t.checkOperator() == nil || t.Caller.May(callers.ReadConfig, t.Group)
}

func (t request) hidden() *api.Problem {
	return &api.Problem{Code: "forbidden", Detail: fmt.Sprintf("%s may not see the topic %q: it needs a role that may read it, append to it or consume it", t.Caller.Name, t.Arg)}
}

func (t request) topicStatus(v View, s *topic.Status) topicStatus {
	out := topicStatus{
		Name: s.Name, Messages: s.Messages, Bytes: s.Bytes, MaxSize: s.MaxSize, FirstOffset: s.FirstOffset, NextOffset: s.NextOffset,
		Oldest: api.OptionalTime(s.OldestMillis), Consumers: make([]consumerStatus, len(s.Consumers)),
	}
	for i := range s.Consumers {
		out.Consumers[i] = t.consumerStatus(v, &s.Consumers[i])
	}
	return out
}

// hiddenText replaces what the caller may not see.
const hiddenText = "(hidden)"

func (t request) consumerStatus(v View, c *topic.ConsumerStatus) consumerStatus {
	out := consumerStatus{
		Name: c.Name, Topic: c.Topic, Mode: c.Mode, Lease: api.FormatMillis(c.LeaseMillis), Attempts: c.Attempts, DeadLetters: c.DeadLetters,
		Filter: c.Filter, Push: c.Push, Paused: c.Paused, Waiting: c.Waiting, Leased: c.Leased, Acknowledged: c.Acknowledged,
		Redelivered: c.Redelivered, Dead: c.Dead, Oldest: api.OptionalTime(c.OldestMillis), LastError: c.LastError, Began: began(c.Origin),
	}
	out.Broken = c.Broken
	if c.Sought != c.Origin {
		out.Moved = cmp.Or(began(c.Sought), "start")
	}
	if c.LastError != "" && !t.seesErrors(v, topic.Ref{Topic: c.Topic, Consumer: c.Name}) && (t.checkOperator() != nil || mayQuote(c)) {
		out.LastError = hiddenText
	}
	if c.Push != nil && t.checkOperator() != nil { // a header or URL may hold a credential
		out.Push = &topic.Push{URL: t.hidePath(c.Push.URL), Secret: c.Push.Secret, Headers: map[string]string{}}
		for name, value := range c.Push.Headers {
			out.Push.Headers[name] = t.hide(value, api.HeaderLooksSecret(value))
		}
	}
	return out
}

// seesErrors reports whether the caller may see why a consumer's deliveries failed. An error may
// quote a message.
func (t request) seesErrors(v View, ref topic.Ref) bool {
	return v.CheckTopic(consuming(ref.Topic, ref.Consumer)) == nil ||
		t.checkOperator() == nil && v.CheckTopic(program.Use{Topic: ref.Topic, Right: program.TopicRead}) == nil
}

// mayQuote reports whether a consumer's last error may have a worker's words. What a node says about
// a webhook begins with its host, and quotes nothing.
func mayQuote(c *topic.ConsumerStatus) bool {
	if c.Push != nil {
		if u, err := url.Parse(c.Push.URL); err == nil && strings.HasPrefix(c.LastError, u.Host+" ") {
			return false
		}
	}
	return c.LastError != c.Broken
}

// hidePath keeps only the scheme and host of a webhook's URL.
func (t request) hidePath(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return hiddenText
	}
	return u.Scheme + "://" + u.Host + "/" + t.hide(address, api.LooksSecret("url", address))
}

// hide replaces a value that may be a credential.
func (t request) hide(value string, secret bool) string {
	if t.Caller.May(callers.ReadConfig, t.Group) && !secret {
		return api.Fingerprint(value)
	}
	return hiddenText
}

// began describes a consumer's position. It is empty for the default, which is the start.
func began(from topic.From) string {
	switch {
	case from.End:
		return "end"
	case from.Revision != 0:
		return strconv.FormatUint(from.Revision, 10)
	}
	return ""
}
