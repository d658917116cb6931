package workload

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// secretsWait limits the wait for the nodes to name their secrets. Only a refusal waits that long.
const secretsWait = 2 * time.Second

// checkSecrets refuses a new name of a secret that no node has. It may be the secret's value, which
// readers would see and the catalog's log would keep. So neither a question nor the refusal repeats it.
func (wl *Runner) checkSecrets(ctx context.Context, cat *catalog.Catalog, put api.TaskPut) error {
	unknown := maps.Clone(put.Definition.Secrets)
	found := func(names []string) (all bool) {
		maps.DeleteFunc(unknown, func(_, name string) bool { return slices.Contains(names, name) })
		return len(unknown) == 0
	}
	if row, ok := cat.Task(put.Name); ok {
		for _, v := range row.Versions() {
			found(slices.Collect(maps.Values(v.Definition.Secrets)))
		}
	}
	if found(wl.secretNames()) {
		return nil
	}
	silent := wl.askForNames(ctx, cat, "secrets", found)
	if len(unknown) == 0 {
		return nil
	}
	detail := "no node has a secret of this name: give a name from the nodes' tasks.secrets, not a value; a node needs a restart for a new one"
	if len(silent) > 0 {
		detail += "; " + strings.Join(silent, ", ") + " did not answer"
	}
	return api.Invalid("/secrets/"+slices.Min(slices.Collect(maps.Keys(unknown))), detail)
}

// askForNames passes each other node's secrets or targets to found, until that has all that it needs. It returns
// the nodes that did not answer.
func (wl *Runner) askForNames(ctx context.Context, cat *catalog.Catalog, op string, found func(names []string) (all bool)) (silent []string) {
	ctx, cancel := context.WithTimeout(ctx, secretsWait)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, row := range cat.Nodes {
		if row.ID == wl.Self.ID {
			continue
		}
		asking.Go(func() {
			var names []string
			err := wl.Remote.AskNode(ctx, row.ID, remote.Question{Op: op}, &names)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, row.Name)
			} else if found(names) {
				cancel()
			}
		})
	}
	asking.Wait()
	slices.Sort(silent)
	return silent
}

func (wl *Runner) secretNames() []string { return slices.Collect(maps.Keys(wl.Self.Config.Secrets)) }
