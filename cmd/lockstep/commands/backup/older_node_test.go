package backup

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

func TestAnOlderNodeRepeatsNoNumbersUnasked(t *testing.T) {
	const older, mixed = `{"version": 9, "newest": 9}`, `{"version": 9, "newest": 9, "of_node": 10}`
	for _, c := range []struct{ format, args, want string }{
		{older, "bank@7", "refused"},
		{older, "bank@7 --keep-sequences", "sent "},
		{older, "bank", "sent "},
		{mixed, "bank@7", "sent "},
		{mixed, "bank@7 --keep-sequences", "sent true"},
	} {
		sent := make(chan string, 1)
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				sent <- "sent " + r.URL.Query().Get("keep_sequences")
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, c.format)
		}))
		defer node.Close()
		cmd := GroupFork(&cli.App{Out: io.Discard, Err: io.Discard})
		cmd.SilenceUsage, cmd.SilenceErrors = true, true
		cmd.SetArgs(append(strings.Fields(c.args), "then", "--with-history", "--server", node.URL))
		err := cmd.ExecuteContext(t.Context())
		got := fmt.Sprint(err)
		if len(sent) > 0 {
			got = <-sent
		} else if strings.Contains(got, "--keep-sequences") {
			got = "refused"
		}
		if got != c.want {
			t.Errorf("%s at %s: %s, want %s", c.args, c.format, got, c.want)
		}
	}
}
