package trial

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// Four rows with secretsPerRow fill stormQuota.
const (
	stormQuota    = "4KiB"
	secretsPerRow = 40
)

const residentSchema = `
tables:
  kept: {key: [n], columns: {n: {type: int}, text: {type: string}}}
procedures:
  keep:
    params: {n: int, text: string}
    steps:
      - insert: {table: kept, row: {n: params.n, text: params.text}}
  drop:
    params: {n: int}
    body: |
      delete kept[params.n]
`

// quotaCycle is what the residents' group has acknowledged.
type quotaCycle struct {
	written   int  // rows
	reached   int  // each time, the oldest row was deleted
	isLifting bool // the next row was refused
}

// turnQuota writes rows until the quota refuses one. It then deletes the oldest, and lifts the quota until the refused one commits.
// Each turn sends the setting again, because an earlier request may arrive late.
func (t *residentTrial) turnQuota(ctx context.Context, cl *client.Client) error {
	q, limit := &t.quota, stormQuota
	if q.isLifting {
		limit = "none"
	}
	err := persist(ctx, featurePause, func() error {
		_, err := cl.PutGroupSettings(ctx, t.group, fmt.Appendf(nil, `{"quota": %q}`, limit))
		return err
	})
	if err != nil {
		return err
	}
	err = t.writeRow(ctx, cl)
	switch {
	case !client.HasCode(err, "group_full"):
		q.isLifting = false
		return err
	case q.isLifting:
		return nil // the group's log doesn't have the setting yet
	}
	oldest := q.reached
	q.reached++
	q.isLifting = true
	return t.call(ctx, cl, "drop-"+strconv.Itoa(oldest), fmt.Sprintf(`{"procedure":"drop","params":{"n":%d}}`, oldest))
}

// writeRow writes the next row. Its id is the same after a refusal.
func (t *residentTrial) writeRow(ctx context.Context, cl *client.Client) error {
	n, text := t.quota.written, strings.Repeat(t.secret, secretsPerRow)
	err := t.call(ctx, cl, "keep-"+strconv.Itoa(n), fmt.Sprintf(`{"procedure":"keep","params":{"n":%d,"text":%q}}`, n, text))
	if err == nil {
		t.quota.written++
	}
	return err
}

func (t *residentTrial) call(ctx context.Context, cl *client.Client, id, document string) error {
	return persist(ctx, featurePause, func() error {
		_, err := cl.Transact(ctx, t.group, []byte(document), id)
		return err
	})
}

func (t *residentTrial) checkRows(ctx context.Context) (check.Result, error) {
	var rows []featureRow
	for n := range t.quota.reached { // so a deleted row that is still there counts twice
		rows = append(rows, featureRow{N: n})
	}
	err := cluster.EachRow(ctx, t.cluster, t.group, "kept", func(r featureRow) { rows = append(rows, r) })
	f := eachOnce(rows, t.quota.written)
	return f.Result("quota_keeps_rows", "%d rows, and the quota was reached %d times", t.quota.written, t.quota.reached), err
}
