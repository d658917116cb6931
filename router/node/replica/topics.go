package replica

import (
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/routes/topics"
)

var (
	_ topics.Catalog = (*schemaCatalog)(nil)
	_ topics.View    = (*View)(nil)
)

// CheckTopicFormat refuses topics as long as older programs may be part of the cluster.
func CheckTopicFormat(format uint32) error {
	return upgrade.Check("topics need", engine.FormatServices, format)
}

func (s *schemaCatalog) Topic(name string) (*schema.Topic, error) {
	return findTopic(s.compiled, s.replica.State.Position().Format, name)
}

func (s *schemaCatalog) CheckFilter(t *schema.Topic, source string) error {
	_, err := s.compiled.Filter(t, source)
	return err
}

func (s *schemaCatalog) FilterMistake(t *schema.Topic, source string) string {
	if f, err := s.compiled.Filter(t, source); err == nil {
		return f.Mistake()
	}
	return ""
}

func (s *schemaCatalog) CheckDiscard() error {
	return upgrade.Check("discarding dead messages needs", engine.FormatGuards, s.replica.State.Position().Format)
}

// DeclaredTopic finds a topic in the view's schema. A refusal is an *api.Problem.
func (v *View) DeclaredTopic(name string) (*schema.Topic, error) {
	return findTopic(v.Compiled(), v.Position().Format, name)
}

func findTopic(compiled *program.Compiled, format uint32, name string) (*schema.Topic, error) {
	if compiled == nil {
		return nil, api.UnknownTopic(name)
	}
	if err := CheckTopicFormat(format); err != nil {
		return nil, err
	}
	if t := compiled.Topic(name); t != nil {
		return t, nil
	}
	return nil, api.UnknownTopic(name)
}

// KnowsTopic reports whether the caller has any right to a topic.
func (v *View) KnowsTopic(name string) bool {
	return v.Rules == nil || !v.Rules.On() || v.Rules.KnowsTopic(v.Who, v.Now().UnixMilli(), name)
}

// CheckTopic returns an *api.Problem if the caller may not read or consume a topic.
func (v *View) CheckTopic(use program.Use) error {
	if err := v.CheckHolder(); err != nil || v.Rules == nil || !v.Rules.On() {
		return err
	}
	now := v.Now()
	if err := v.Directory.Knows(v.Who, now); err != nil {
		return api.Unauthenticated(err.Error())
	}
	if v.Rules.MayTopic(v.Who, now.UnixMilli(), use) {
		return nil
	}
	return &api.Problem{Code: access.Code, Detail: access.TopicRefusal(v.Who.Name, use) + v.Rules.Why(v.Who)}
}
