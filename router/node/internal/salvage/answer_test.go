package salvage

import (
	"errors"
	"testing"
	"testing/synctest"

	"lockstep/router/api"
	"lockstep/router/node/nodetest"
)

// A fork counts as a recovery, so a repeated request arrives before Run has looked again.
func TestAQuestionWaitsForTheNextLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Salvager{Self: nodetest.Process(t)}
		answered := make(chan error, 1)
		go func() {
			_, err := s.answer(t.Context(), question{Breaks: 1})
			answered <- err
		}()
		synctest.Wait()
		s.mu.Lock()
		s.breaks = 1
		s.mu.Unlock()
		if err := <-answered; err != nil {
			t.Errorf("got %v, want an answer after the look", err)
		}

		_, err := s.answer(t.Context(), question{Breaks: 2})
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != "starting" {
			t.Errorf("got %v, want a refusal if no look comes", err)
		}
	})
}
