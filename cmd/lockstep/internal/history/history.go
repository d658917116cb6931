package history

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/catalog"
)

const (
	// requestsAtOnce is the number of groups that are asked at the same time.
	requestsAtOnce = 8
	// measuringTime limits the wait for all of them, because a backup also works without a majority.
	measuringTime = 5 * time.Second
)

const (
	backupRemedy = "For a copy without it, give --no-history to lockstep group fork or lockstep restore."
	unmeasured   = "The backup has history too, which may include deleted rows."
)

// PastText lists what a copy without history leaves out. It is empty if that is nothing.
func PastText(h *api.History) string {
	var parts []string
	if h.SinceRevision != 0 {
		since := h.SinceTime.UTC().Format(time.RFC3339)
		parts = append(parts, fmt.Sprintf("earlier revisions with their deleted rows, back to revision %d of %s", h.SinceRevision, since))
	}
	if h.IDs+h.Messages+h.DeadMessages+h.Drops+h.FailedCalls == 0 {
		return strings.Join(parts, "")
	}
	ids := cli.Counted(h.IDs, "id")
	if h.MoreIDs {
		ids = "at least " + ids
	}
	counts := []string{ids, cli.Counted(h.Messages, "message")}
	counts = appendCounted(counts, h.DeadMessages, "dead message")
	counts = appendCounted(counts, h.Drops, "kept drop")
	counts = appendCounted(counts, h.FailedCalls, "failed call")
	return strings.Join(append(parts, strings.Join(counts, ", ")), "; ")
}

// appendCounted leaves out what most groups don't have.
func appendCounted(list []string, n uint64, noun string) []string {
	if n == 0 {
		return list
	}
	return append(list, cli.Counted(n, noun))
}

// KeptText lists what a copy without history has besides its rows.
func KeptText(h *api.History) string {
	kept := []string{cli.Counted(h.Files, "file"), cli.Counted(h.DelayedCalls, "delayed call")}
	return strings.Join(appendCounted(kept, h.UnfinishedRuns, "unfinished run"), ", ")
}

// NoteRestored says what a new group has of the past. Older nodes don't measure that.
func NoteRestored(w io.Writer, r *api.Restored) {
	h := r.History
	switch {
	case h == nil:
		fmt.Fprintln(w, "It has the original's history too, such as earlier revisions with their deleted rows.")
	case !r.NoHistory:
		if past := PastText(h); past != "" {
			fmt.Fprintf(w, "It has the original's history too: %s. To leave that out, create it with --no-history.\n", past)
		}
	default:
		if h.SchemaChange {
			fmt.Fprintln(w, "A schema change was in progress, and the new group has given it up. To get it, apply that schema again.")
		}
		if h.UnfinishedRuns > 0 {
			fmt.Fprintln(w, "An unfinished run over a table keeps its params and the key at which it stands. "+
				"To leave those out too, let it finish, and fork again.")
		}
	}
}

// NoteWholeLog is for a recording that starts at the group's creation.
func NoteWholeLog(w io.Writer) {
	fmt.Fprintln(w, "The recording has the group's whole history, with all deleted rows.", backupRemedy)
}

// NoteClusterBackup is NoteBackup for all groups.
func NoteClusterBackup(ctx context.Context, w io.Writer, cl *client.Client) {
	listing, cancel := context.WithTimeout(ctx, measuringTime)
	defer cancel()
	ends, err := command.Decode[api.LogEnds](cl.LogEnds(listing))
	if err != nil {
		fmt.Fprintf(w, "%s It can't be measured: %v\n", unmeasured, err)
		return
	}
	var groups []string
	for _, g := range ends.Groups {
		groups = append(groups, g.Group)
	}
	NoteBackup(ctx, w, cl, groups...)
}

// NoteBackup says how much of the past some groups have, whose backup was just made.
func NoteBackup(ctx context.Context, w io.Writer, cl *client.Client, groups ...string) {
	ctx, cancel := context.WithTimeout(ctx, measuringTime)
	defer cancel()
	groups = slices.DeleteFunc(slices.Clone(groups), func(name string) bool { return name == catalog.SystemGroup })
	histories, errs := make([]api.History, len(groups)), make([]error, len(groups))
	var asking sync.WaitGroup
	for first := range requestsAtOnce {
		asking.Go(func() {
			for i := first; i < len(groups); i += requestsAtOnce {
				histories[i], errs[i] = command.Decode[api.History](cl.Past(ctx, groups[i]))
			}
		})
	}
	asking.Wait()

	var all api.History
	var oldest string
	var unknown []int
	for i := range groups {
		if errs[i] != nil {
			unknown = append(unknown, i)
		} else if add(&all, &histories[i]) {
			oldest = groups[i]
		}
	}
	if past := PastText(&all); past != "" {
		if len(groups) > 1 && oldest != "" {
			past += "; the oldest revision is that of " + cli.Plain(oldest)
		}
		fmt.Fprintf(w, "The backup has history too: %s. %s\n", past, backupRemedy)
	}
	if len(unknown) > 0 {
		first := unknown[0]
		fmt.Fprintf(w, "%s It can't be measured for %s, such as %s: %v\n",
			unmeasured, cli.Counted(len(unknown), "group"), cli.Plain(groups[first]), errs[first])
	}
}

// add adds a group's history to a sum, and reports whether it reaches further back.
func add(sum, h *api.History) (older bool) {
	sum.IDs += h.IDs
	sum.MoreIDs = sum.MoreIDs || h.MoreIDs
	sum.Messages += h.Messages
	sum.DeadMessages += h.DeadMessages
	sum.Drops += h.Drops
	sum.FailedCalls += h.FailedCalls
	older = h.SinceRevision != 0 && (sum.SinceRevision == 0 || h.SinceTime.Before(sum.SinceTime))
	if older {
		sum.SinceRevision, sum.SinceTime = h.SinceRevision, h.SinceTime
	}
	return older
}
