package speed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// formerHolder goes on writing with a holder's token through the nodes that survive. A killed node takes
// its application with it, so without this nothing would ever try a late write.
type formerHolder struct {
	writer  string
	epoch   uint64
	commits int
	fenced  int // writes that were refused
	// stop waits for one more answer, and returns the error that has ended the writes early.
	stop func() error
}

// startFormerHolder returns after the first commit, which shows that the token works.
func startFormerHolder(ctx context.Context, c *cluster.Cluster, holder instance, victim *cluster.Node) (*formerHolder, error) {
	secure, _ := c.Credentials()
	others := slices.DeleteFunc(slices.Clone(c.Servers()), func(server string) bool { return server == victim.HTTP })
	sender, err := client.New(client.Config{Servers: others, TLS: secure, Token: holder.Token})
	if err != nil {
		return nil, err
	}
	f := &formerHolder{writer: fmt.Sprint("former-", holder.Epoch), epoch: holder.Epoch}
	try := func() error {
		switch err := commitWrite(ctx, sender, c.Group, f.writer, f.commits+f.fenced, f.epoch); {
		case err == nil:
			f.commits++
		case client.IsFenced(err):
			f.fenced++
		default:
			return fmt.Errorf("writing with the token of epoch %d: %w", f.epoch, err)
		}
		return nil
	}
	if err := try(); err != nil {
		sender.Close()
		return nil, err
	}
	going, end := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer sender.Close()
		var err error
		for last := false; err == nil && !last; err = try() {
			last = !await.Sleep(going, writeEvery)
		}
		ended <- err
	}()
	f.stop = sync.OnceValue(func() error { end(); return <-ended })
	return f, nil
}

// check reads the table, and checks it and the copies.
func (r *applicationRun) check(ctx context.Context) (check.Results, error) {
	r.Progress("checking the writes")
	instances, err := readInstances(r.folder) // before the table, because the application goes on
	if err != nil {
		return nil, err
	}
	var writes []write
	if err := cluster.EachRow(ctx, r.cluster, r.cluster.Group, "writes", func(w write) { writes = append(writes, w) }); err != nil {
		return nil, err
	}
	copies, err := r.cluster.CheckCopies(ctx, r.cluster.Group)
	if err != nil {
		return nil, err
	}
	acknowledged := map[string]int{}
	for _, one := range instances {
		acknowledged[one.Writer] = one.commits
	}
	var formers []*formerHolder
	for _, k := range r.kills {
		formers, acknowledged[k.former.writer] = append(formers, k.former), k.former.commits
	}
	return append(copies, checkFencing(writes, r.began, formers), checkWritesFound(writes, acknowledged)), nil
}

// checkFencing checks that no write follows the beginning of a later epoch in the log. The log's time
// has only milliseconds, so it also compares the order of the writes.
func checkFencing(writes []write, began map[uint64]time.Time, formers []*formerHolder) check.Result {
	var f check.Finding
	slices.SortFunc(writes, func(a, b write) int { return cmp.Compare(a.Revision, b.Revision) })
	var newest uint64
	for _, w := range writes {
		later := newest
		for epoch, at := range began {
			if w.Time.After(at) {
				later = max(later, epoch)
			}
		}
		if later > w.Epoch {
			f.Add("%s of epoch %d wrote at revision %d, after epoch %d had begun", w.Writer, w.Epoch, w.Revision, later)
		}
		newest = max(newest, w.Epoch)
	}
	refused := 0
	for _, former := range formers {
		if refused += former.fenced; former.commits == 0 || former.fenced == 0 {
			f.Add("the token of epoch %d made %d commits and was fenced %d times; it must do both", former.epoch, former.commits, former.fenced)
		}
	}
	return f.Result("no_write_of_a_former_holder", "%d writes; %d more of former holders were fenced", len(writes), refused)
}

// checkWritesFound checks that the table has the first writes of each writer, as many as were acknowledged.
func checkWritesFound(writes []write, acknowledged map[string]int) check.Result {
	var f check.Finding
	found, sum := map[string]int{}, 0
	for _, w := range writes {
		if w.Number < acknowledged[w.Writer] {
			found[w.Writer]++
		}
	}
	for writer, want := range acknowledged {
		if sum += want; found[writer] != want {
			f.Add("%d writes of %s were acknowledged, and the table has %d of them", want, writer, found[writer])
		}
	}
	return f.Result("acknowledged_found", "%d writes", sum)
}
