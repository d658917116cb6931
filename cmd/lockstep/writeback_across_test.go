package main

import (
	"context"
	"fmt"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/writeback"
	"lockstep/router/client"
)

// earlierNodes don't know the parameter commit_revisions.
type earlierNodes struct{ *client.Client }

func (c earlierNodes) QueryWith(ctx context.Context, group string, doc []byte, o client.QueryOptions) (*client.Result, error) {
	if o.CommitRevisions {
		return nil, &client.Problem{Status: 400, Code: "malformed", Detail: `"commit_revisions" is not a parameter of this request`}
	}
	return c.Client.QueryWith(ctx, group, doc, o)
}

// A payment that was prepared before a mistake and committed after it is not undone with the mistake.
func TestWriteBackKeepsWhatWasCommittedLater(t *testing.T) {
	r := newWriteBackRig(t)
	const rename = `{"update": {"table": "users", "key": [%d], "set": {"name": "'%s'"}}}`
	held := fmt.Appendf(nil, `{"hold": "1m", "parts": [{"group": "live", "steps": [`+rename+`]}]}`, 1, "paid")
	if _, err := r.cl.Transact(t.Context(), "live", held, "payment"); err != nil {
		t.Fatal(err)
	}
	mistake := r.tx(fmt.Sprintf(rename, 2, "wrong"))
	if _, err := r.cl.Commit(t.Context(), "live", "payment"); err != nil {
		t.Fatal(err)
	}

	warnings := 0
	o := writeback.Options{Source: "old", Target: "live", Tables: []string{"users"}, OverwriteUntil: mistake, DryRun: true, Warn: func(string) { warnings++ }}
	if reports, err := writeback.Run(t.Context(), earlierNodes{r.cl}, o); err != nil || warnings != 1 || reports[0].Counts[writeback.Overwritten] != 2 {
		t.Errorf("with earlier nodes: got %v, %v and %d warnings", reports, err, warnings)
	}

	const args = "old --to live --tables users --overwrite-until "
	r.want(fmt.Sprint(args, mistake), cli.ExitDone, "users 298 0 1 1 0", "[1] kept")
	r.wantUser("1", `"paid"`)
	r.want(fmt.Sprint(args, r.tx(fmt.Sprintf(rename, 2, "2"))), cli.ExitDone, "users 299 0 1 0 0")
}
