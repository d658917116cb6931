package writeback

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/router/client"
)

func (r *restorer) leaveOut(format string, args ...any) {
	r.summary.LeftOut = append(r.summary.LeftOut, fmt.Sprintf(format, args...))
}

// leaveOutNames does nothing if there are no names.
func (r *restorer) leaveOutNames(what string, names []string) {
	if len(names) > 0 {
		slices.Sort(names)
		r.leaveOut("%s: %s", what, strings.Join(names, ", "))
	}
}

// nameWhatIsLeftOut lists everything in which the groups may still differ after the run, and that no report shows.
func (r *restorer) nameWhatIsLeftOut(ctx context.Context, chosen []*tableJob) {
	r.nameTables(chosen)
	if r.Where != "" {
		r.leaveOut("rows that --where doesn't select")
	}
	if !r.DeleteExtra {
		r.leaveOut("what only %s has; --delete-extra deletes it", r.Target)
	}
	if r.Calls == "" {
		info, err := r.cl.Timers(r.Source).Info(ctx)
		r.leaveOutSome("delayed calls", int64(info.Calls.Pending+info.Calls.Failed), err == nil, "--calls")
	}
	if r.Files == "" {
		count, known := r.countFiles(ctx)
		r.leaveOutSome("files", count, known, "--files")
	} else {
		r.leaveOut("files outside %s", r.prefix)
		r.nameUnlistedFiles(ctx)
	}
	if r.DeleteExtra && (r.Calls == "" || r.Files == "") {
		r.nameNewerOnes()
	}
	var declared struct{ Topics, Schedules map[string]json.RawMessage }
	_ = json.Unmarshal(r.source.side.Schema, &declared) // the same document was read before
	r.leaveOutNames("messages and consumers of the topics", slices.Collect(maps.Keys(declared.Topics)))
	r.leaveOutNames("runs of the schedules", slices.Collect(maps.Keys(declared.Schedules)))
}

// leaveOutSome names the source's calls or files, unless it is known to have none.
func (r *restorer) leaveOutSome(what string, count int64, known bool, flag string) {
	if !known {
		r.leaveOut("%s of %s, which could not be counted; %s restores them", what, r.Source, flag)
	} else if count > 0 {
		r.leaveOut("%s of %s: %d; %s restores them", what, r.Source, count, flag)
	}
}

func (r *restorer) countFiles(ctx context.Context) (count int64, known bool) {
	page, err := r.cl.Files(r.Source).Page(ctx, client.ListFilesOptions{PageSize: 1})
	if err != nil || page.Usage == nil {
		return 0, false
	}
	return page.Usage.Files, true
}

// nameUnlistedFiles names what may belong to the folder's tenant in either group, such as unfinished uploads.
func (r *restorer) nameUnlistedFiles(ctx context.Context) {
	for _, group := range []string{r.Source, r.Target} {
		texts, err := r.prefix.LeftOut(ctx, r.cl.Files(group))
		if err != nil {
			texts = []string{"any unfinished uploads, which could not be listed: " + err.Error()}
		}
		for _, text := range texts {
			r.leaveOut("in %s, %s", group, text)
		}
	}
}

// nameNewerOnes says what DeleteExtra doesn't reach.
func (r *restorer) nameNewerOnes() {
	if r.Calls == "" {
		r.leaveOut("delayed calls that only %s has; --calls selects those to delete", r.Target)
	}
	if r.Files == "" {
		r.leaveOut("files that only %s has; --files selects those to delete", r.Target)
	}
}

func (r *restorer) nameTables(chosen []*tableJob) {
	unchosen, newer := maps.Clone(r.source.Tables), maps.Clone(r.targets)
	for name := range r.source.Tables {
		if t := named(r.targets, name); t != nil {
			delete(newer, t.name)
		}
	}
	maps.DeleteFunc(unchosen, func(_ string, t *table) bool {
		return slices.ContainsFunc(chosen, func(j *tableJob) bool { return j.table == t })
	})
	var columns []string
	for _, j := range chosen {
		for column, inSource := range j.table.sourceNames {
			if _, known := j.table.Columns[inSource]; !known {
				columns = append(columns, j.target().name+"."+column)
			}
		}
	}
	r.leaveOutNames("tables that --tables doesn't name", slices.Collect(maps.Keys(unchosen)))
	r.leaveOutNames("tables that only "+r.Target+" has", slices.Collect(maps.Keys(newer)))
	r.leaveOutNames("columns that only "+r.Target+" has, which keep their values or get their defaults", columns)
}
