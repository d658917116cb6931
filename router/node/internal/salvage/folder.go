package salvage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/txlog/system"
)

// Folder reads the data folder of a node that doesn't run, such as a removed one. It needs no cluster.
//
// A node that never learned of a recovery has set nothing aside. So a Folder offers all copies, and can't know how much
// of each the cluster has kept. It changes none of them.
type Folder struct {
	lock    *os.File
	dir     *datadir.Dir
	copies  []folderCopy
	scratch *scratch
}

// folderCopy is one state in a data folder.
type folderCopy struct {
	datadir.ReplicaID
	group string
	dir   string
	// quarantined means that it has diverged. The rest of its log is then the group's, and is not applied.
	quarantined bool
	// differed means that the ledger lists it because its history or data is not its group's.
	differed bool
	// reserved means that the ledger knows its group as one for the cluster's admins.
	reserved bool
	// labels is nil if the ledger lacks them.
	labels map[string]string
}

func (c folderCopy) id() string {
	return datadir.ReplicaName(c.Shard, c.Replica)
}

// OpenFolder locks a data folder, so that its node can't start until Close.
func OpenFolder(path string) (*Folder, error) {
	dir, err := datadir.PeekAny(path)
	if err != nil {
		return nil, fmt.Errorf("%s is no readable data folder: give the folder that was the node's --data (%w)", path, err)
	}
	lock, err := system.Lock(filepath.Join(path, datadir.LockFile), 0o640)
	if errors.Is(err, system.ErrLocked) {
		return nil, fmt.Errorf("%w: stop the process that uses %s, or leave out --data to ask the running nodes", datadir.ErrInUse, path)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: run the command as the folder's owner, or on a copy of the folder that you can write to", err)
	}
	f := &Folder{lock: lock, dir: dir}
	f.copies, err = findCopies(dir)
	if err == nil {
		f.scratch, err = openScratch(dir)
	}
	if err != nil {
		return nil, errors.Join(err, system.Unlock(lock))
	}
	return f, nil
}

// Close removes the temporary files, and unlocks the folder.
func (f *Folder) Close() error {
	err := f.scratch.close()
	return errors.Join(err, system.Unlock(f.lock))
}

// List describes all copies, each with the rest of its log.
func (f *Folder) List(ctx context.Context) (api.SetAsideList, error) {
	list := api.SetAsideList{Copies: []api.SetAside{}}
	for _, c := range f.copies {
		var found condition
		err := f.scratch.read(ctx, c, func(_ *partition.Partition, read condition) error {
			found = read
			return nil
		})
		if ctx.Err() != nil {
			return list, ctx.Err()
		}
		if err != nil {
			found.broken = oneLine(err)
		}
		list.Copies = append(list.Copies, f.describe(c, found))
	}
	return list, nil
}

// Salvage lists a page of a copy's transactions after spec.After. Unless out is nil, it also writes the copy there
// as a recording, which can be restored as a new group.
func (f *Folder) Salvage(ctx context.Context, spec api.SalvageSpec, out io.Writer) (api.Salvage, error) {
	page := api.Salvage{Transactions: []api.LostTransaction{}}
	c, err := f.choose(spec)
	if err != nil {
		return page, err
	}
	from := origin{group: c.group, node: f.dir.Identity.Name, taken: time.Now(), labels: c.labels}
	if out != nil {
		from.reserved = c.reserved || f.isReserved(ctx, c.group)
	}
	err = f.scratch.read(ctx, c, func(part *partition.Partition, found condition) error {
		page.From = f.describe(c, found)
		if found.incomplete != "" {
			addNote(&page, "this copy lacks the end of its log, so later transactions may be missing: %s", found.incomplete)
		}
		if c.quarantined || c.differed || found.differed {
			addNote(&page, differedNote)
		}
		if spec.After > found.last {
			addNote(&page, "this copy ends at revision %d: if it was outvoted, it has lost transactions before that, so leave out --after", found.last)
		}
		if err := listLost(part, spec.After, spec, nil, &page); err != nil {
			return err
		}
		if out == nil {
			return nil
		}
		return record(ctx, part, from, out)
	})
	return page, err
}

func (f *Folder) choose(spec api.SalvageSpec) (folderCopy, error) {
	var chosen folderCopy
	var ids []string
	for _, c := range f.copies {
		idMatches := spec.ID == "" || spec.ID == c.id()
		if c.group == spec.Group && idMatches {
			chosen = c
			ids = append(ids, c.id())
		}
	}
	list := "lockstep group salvage --data " + f.dir.Path
	switch len(ids) {
	case 0:
		return chosen, groupProblem("not_found", spec.Group,
			"the folder has no such copy of group %s: %s lists what it has", spec.Group, list)
	case 1:
		return chosen, nil
	default:
		return chosen, groupProblem("invalid", spec.Group,
			"the folder has several copies of group %s: add --id with one of %s; %s lists them",
			spec.Group, strings.Join(ids, ", "), list)
	}
}

func (f *Folder) describe(c folderCopy, found condition) api.SetAside {
	return api.SetAside{
		Group:      c.group,
		Node:       f.dir.Identity.Name,
		ID:         c.id(),
		AtLeast:    true,
		Last:       found.last,
		Error:      found.broken,
		Incomplete: found.incomplete,
	}
}

// findCopies returns the states that are in place, set aside or quarantined.
func findCopies(dir *datadir.Dir) (found []folderCopy, err error) {
	var ledger former.Ledger
	if err := dir.ReadJSON("shards.json", &ledger); err != nil {
		return nil, fmt.Errorf("%w: move that file away, and the groups are listed by their numbers", err)
	}
	names := groupNames(ledger)
	inPlace, err := dir.Replicas()
	if err != nil {
		return nil, err
	}
	aside, err := dir.AllAside()
	if err != nil {
		return nil, err
	}
	for _, r := range inPlace {
		c := folderCopy{ReplicaID: r, group: names.of(r.Shard), reserved: ledger.Reserves(r.Shard)}
		c.dir = filepath.Join(dir.Path, datadir.GroupsDir, c.id())
		if hasFiles(dir.QuarantineDir(r)) {
			c.dir = dir.QuarantineDir(r)
			c.quarantined = true
		}
		if hasFiles(c.dir) { // a witness has none
			found = append(found, c)
		}
	}
	for shard, replicas := range aside {
		for _, r := range replicas {
			c := folderCopy{ReplicaID: r, group: names.of(shard), reserved: ledger.Reserves(shard)}
			c.dir = filepath.Join(dir.Path, datadir.AsideDir, c.id())
			found = append(found, c) // if its state is empty, its log may still have everything
		}
	}
	for i, c := range found {
		found[i].differed = ledger.ListsAsDifferent(c.ReplicaID)
		found[i].labels = ledger.Labels[c.Shard]
	}
	slices.SortFunc(found, func(a, b folderCopy) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Replica, b.Replica))
	})
	return found, nil
}

// hasFiles takes a folder that can't be read for one that has data, so that the list shows its error.
func hasFiles(dir string) bool {
	files, err := os.ReadDir(dir)
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	return len(files) > 0
}

// shardNames has the names of groups, by shard.
type shardNames map[uint64]string

// of makes up a name if the folder has none, so that no data is out of reach.
func (names shardNames) of(shard uint64) string {
	if catalog.IsSystem(shard) {
		return catalog.SystemGroup
	}
	return cmp.Or(names[shard], fmt.Sprint("shard-", shard))
}

// groupNames reads the names from a node's ledger.
func groupNames(ledger former.Ledger) shardNames {
	names := shardNames{}
	for _, c := range ledger.In(former.Lost, former.Dropping, former.Spare) {
		names[c.Of.Shard] = c.Group
	}
	maps.Copy(names, ledger.Groups)
	return names
}
