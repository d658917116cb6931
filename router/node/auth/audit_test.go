package auth

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/nodetest"
	"lockstep/txlog/loglimit"
)

// Some actions wait until the node stops, more find no room, and the last comes after the stop.
func TestTheLogHasEachActionThatTheCatalogMisses(t *testing.T) {
	var out strings.Builder
	self := nodetest.Process(t, func(c *config.Config) { c.Log = slog.New(loglimit.Handler(slog.NewTextHandler(&out, nil))) })
	au := &Authority{Deps: Deps{Self: self, Catalog: fixedCatalog{current: &catalog.Catalog{}}}, recording: make(chan struct{}, 2)}
	const actions = 1000
	for i := range actions {
		if i == actions-1 {
			self.Cancel()
			self.Wait()
		}
		au.End(api.Action{Action: "put role", Request: fmt.Sprint("r", i)})
	}
	for i := range actions {
		if n := strings.Count(out.String(), fmt.Sprintf("request=r%d\n", i)); n != 1 {
			t.Fatalf("the log has action %d %d times", i, n)
		}
	}
}
