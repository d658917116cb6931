// Package movetext shows the moves of copies, for the status, their list and the dry runs of policies.
package movetext

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
)

// Table writes moves that have not ended.
func Table(w io.Writer, moves []api.Move) error {
	t := cli.NewTable(w, "GROUP", "FROM", "TO", "MOVE", "REASON", "DETAIL").Prefer("GROUP", "FROM", "TO", "MOVE", "DETAIL")
	for i := range moves {
		m := &moves[i]
		t.Add(m.Group, m.From, cmp.Or(m.To, "-"), m.Status, m.Reason, detail(m))
	}
	return t.Write(w)
}

func detail(m *api.Move) string {
	switch p := m.Progress; {
	case !m.Due.IsZero():
		return fmt.Sprintf("%s; it begins at %s", m.Detail, m.Due.UTC().Format(time.RFC3339))
	case m.Detail != "" || m.Status != api.MoveRunning:
		return m.Detail
	case p == nil:
		return "the old copy leaves"
	case p.Revision == 0 && p.ReceivedBytes > 0:
		return fmt.Sprintf("received %d MiB of the group's state", p.ReceivedBytes>>20)
	default:
		return fmt.Sprintf("revision %d of %d", p.Revision, p.Of)
	}
}
