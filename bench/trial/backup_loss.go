package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/stats"
)

// markerEvery is the pause between two markers, and so about the precision of a loss.
const markerEvery = 20 * time.Millisecond

// loss kills all nodes at half the peak rate, and restores the backup. One client opens numbered
// accounts meanwhile. A restore has a prefix of the log, so the last of these markers dates its end.
func (b *backupRun) loss(ctx context.Context, c *cluster.Cluster) (check.Results, error) {
	var gs load.Groups
	defer gs.Close()
	if err := b.transfers(ctx, c, &gs); err != nil {
		return nil, err
	}
	group := gs.All[0].Name
	before, err := readHoldings(ctx, c, group)
	if err != nil {
		return nil, err
	}
	node, err := shipper(ctx, c)
	if err != nil {
		return nil, err
	}
	atShipper, err := c.ClientOf(node.HTTP) // the others may overstate its point
	if err != nil {
		return nil, err
	}
	defer atShipper.Close()
	wait := b.Time + time.Duration(load.Mix(load.Mix(b.Seed)+uint64(len(b.lost)))%uint64(b.Time))
	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var clients sync.WaitGroup
	began := time.Now()
	acknowledged := []time.Time{began} // by the marker's number
	var first atomic.Pointer[time.Time]
	clients.Go(func() {
		_, _, err := gs.Work(working, b.peak/2, began, began.Add(wait+cluster.Patience))
		stop(err)
	})
	clients.Go(func() {
		for await.Sleep(working, markerEvery) {
			doc := fmt.Appendf(nil, `{"procedure":"open","params":{"id":"marker-%d","owner":"bench","balance":0}}`, len(acknowledged))
			if _, err := c.Client().Transact(working, group, doc, ""); err != nil {
				stop(fmt.Errorf("writing a marker: %w", err))
				return
			}
			now := time.Now()
			acknowledged = append(acknowledged, now)
			first.CompareAndSwap(nil, &now)
		}
	})
	await.Sleep(working, wait)
	var point time.Time
	err = harness.Await(working, cluster.Patience/2, "the backup has a marker", func(ctx context.Context) error {
		s, err := atShipper.Status(ctx)
		if err != nil {
			return err
		} else if at := first.Load(); at == nil || s.Backup == nil || !s.Backup.Point.After(*at) {
			return fmt.Errorf("it is %+v", s.Backup)
		}
		point = s.Backup.Point
		return nil
	})
	early := cmp.Or(context.Cause(working), err)
	c.Kill(c.Nodes()...)
	killed, committed := time.Now(), gs.Done()
	stop(nil)
	if clients.Wait(); early != nil {
		return nil, early
	}
	b.Progress(fmt.Sprintf("restoring into new nodes after kill %d of %d", len(b.lost)+1, b.Kills))
	promised, _ := slices.BinarySearchFunc(acknowledged[1:], point, time.Time.Compare)
	var after holdings
	checks, took, err := c.Restored(ctx, cluster.DefaultNodes, func(restored *cluster.Cluster) (copies check.Results, err error) {
		if after, err = readHoldings(ctx, restored, group); err == nil {
			copies, err = restored.CheckCopies(ctx, group)
		}
		return append(copies, after.check(before, promised)), err
	})
	if err != nil {
		return nil, err
	}
	lost := killed.Sub(acknowledged[min(after.markers, len(acknowledged)-1)]).Seconds()
	b.lost, b.rates = append(b.lost, max(lost, 0)), append(b.rates, float64(committed)/killed.Sub(began).Seconds())
	b.restores = append(b.restores, took.Seconds())
	if len(b.lost) == b.Kills {
		b.sumLosses()
	}
	return harness.OfPart(strconv.Itoa(len(b.lost)), checks), nil
}

// sumLosses notes the figures of all kills.
func (b *backupRun) sumLosses() {
	b.note("rate before the kill", stats.Median(b.rates), perSecond).Runs = b.rates
	b.note("restore", stats.Median(b.restores), "s").Runs = b.restores
	b.note("commits lost, median", stats.Median(b.lost), "s").Runs = b.lost
	most, least := b.note("commits lost, most", slices.Max(b.lost), "s"), lagLeastRate*b.peak/2
	most.judge(fmt.Sprintf("at most %d at %.0f %s or more", lossGoalSeconds, least, perSecond), most.Value <= lossGoalSeconds && slices.Min(b.rates) >= least)
}

// holdings sums up a group's accounts.
type holdings struct {
	accounts, markers, lastMarker int
	money                         int64
}

func readHoldings(ctx context.Context, c *cluster.Cluster, group string) (h holdings, err error) {
	type account struct {
		ID      string
		Balance int64
	}
	err = cluster.EachRow(ctx, c, group, "accounts", func(row account) {
		h.money += row.Balance
		if text, is := strings.CutPrefix(row.ID, "marker-"); is {
			number, _ := strconv.Atoi(text) // loss has written it
			h.markers, h.lastMarker = h.markers+1, max(h.lastMarker, number)
		} else {
			h.accounts++
		}
	})
	return h, err
}

// check compares restored holdings with those before the load. promised markers were acknowledged before
// the point that the status showed.
func (h holdings) check(before holdings, promised int) check.Result {
	var f check.Finding
	if h.accounts != before.accounts || h.money != before.money {
		f.Add("%d accounts held %d before the load", before.accounts, before.money)
	}
	if h.markers != h.lastMarker {
		f.Add("the last marker is number %d, so earlier ones are missing", h.lastMarker)
	}
	if h.markers < promised {
		f.Add("markers are missing that were acknowledged before the status's point")
	}
	return f.Result("money_restored", "%d accounts hold %d, and %d markers are kept; the status promised %d", h.accounts, h.money, h.markers, promised)
}
