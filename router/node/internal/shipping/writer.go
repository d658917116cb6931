package shipping

import (
	"context"
	"encoding/json"

	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// currentWriter returns the node whose turn it is, with its report.
func (s *Service) currentWriter() (at catalog.Node, r report, ok bool) {
	for _, row := range s.Catalog.Current().Nodes {
		heard, answers := s.Monitor.PeerReport(row.ID)
		theirs, _ := reportOf(&heard)
		if row.ID == s.Self.ID {
			theirs, answers = s.report(), true
		}
		if answers && theirs.writesBefore(r) {
			at, r, ok = row, theirs, true
		}
	}
	return at, r, ok
}

// askWriter passes a question to that node, which may be this one.
func (s *Service) askWriter(ctx context.Context, q remote.Question, into any) error {
	at, _, ok := s.currentWriter()
	if !ok {
		return errNoWriter
	}
	if at.ID != s.Self.ID {
		return s.Remote.AskNode(ctx, at.ID, q, into)
	}
	answer, err := s.questions()[q.Op](ctx, q)
	if err != nil {
		return err
	}
	doc, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(doc, into)
}
