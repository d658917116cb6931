package erasure

import (
	"path/filepath"
	"slices"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// mirrorAdvice has its order because ANALYZE leaves the old statistics as dead rows, and doesn't replace those of an empty table.
const mirrorAdvice = "PostgreSQL keeps deleted values in its statistics, files, WAL and backups: as a superuser, " +
	"delete the rows of emptied tables from pg_statistic, run ANALYZE and then VACUUM FULL, and let the rest expire"

// elsewhere lists what the catalog knows of the group's data outside of it.
func elsewhere(cat *catalog.Catalog, q question, f forks) (all []api.Remainder) {
	for _, name := range f.existing {
		all = append(all, api.Remainder{
			Kind: api.RemainsInFork, Name: name,
			Do: "delete the data there too and erase that group, or delete the group and its backups",
		})
	}
	for _, o := range q.Originals {
		if o.Exists {
			all = append(all, api.Remainder{Kind: api.RemainsInOriginal, Name: o.Name, Do: "delete the data there too, and erase that group"})
		}
	}
	for _, name := range mirrorsOf(cat, q.Group) {
		all = append(all, api.Remainder{Kind: api.RemainsInMirror, Name: name, Do: mirrorAdvice})
	}
	return append(all, listTraces(cat, q)...)
}

func mirrorsOf(cat *catalog.Catalog, group string) (names []string) {
	for _, t := range cat.Tasks {
		if t.Group == group && t.Definition != nil && t.Definition.Mirror != nil {
			names = append(names, t.Name)
		}
	}
	return names
}

// setAside lists this node's folders with earlier states of the group, or of its deleted forks, namesakes and originals.
func (s *Service) setAside(q question) (all []api.Remainder) {
	node := s.Self.Config.Name
	shards := s.cleaner.shardsWithForks(q)
	for _, o := range q.Originals {
		shards = append(shards, s.Former.ShardsSetAside(o.Name)...)
	}
	folders, err := s.Dir.KeptStates(shards)
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsSetAside, Node: node, Do: "the data folder can't be listed: " + err.Error()})
	}
	for _, folder := range folders {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: folder, Node: node,
			Do: "lockstep status says if it has anything that the group lacks, and how to discard it",
		})
	}
	if s.cleaner.hasRemovedSparedLog(q) {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: datadir.RaftDir, Node: node,
			Do: "its log was removed after this node had cleaned its files, so those may still have it: erase again",
		})
	} else if s.cleaner.hasLostNote(q) {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: datadir.RaftDir, Node: node,
			Do: "this node's " + notesFile + " was damaged, so it can't tell if those files have the log of set-aside data: erase again",
		})
	}
	return all
}

// unknownFolders lists what this node's data folder has besides its inventory and the place for backups.
func (s *Service) unknownFolders() (all []api.Remainder) {
	folders, _ := s.Dir.UnknownFolders() // setAside reports a folder that can't be listed
	place, _ := filepath.Abs(s.Self.Config.BackupDir)
	for _, folder := range folders {
		if path, _ := filepath.Abs(filepath.Join(s.Dir.Path, folder)); path != place {
			all = append(all, api.Remainder{
				Kind: api.RemainsInUnknownFolder, Name: folder, Node: s.Self.Config.Name,
				Do: "this version has not made it, so no erasure cleans it: remove it if it is a copy of the node's data",
			})
		}
	}
	return all
}

// addNew leaves out the backups that another node has listed, as in a bucket that both use.
func addNew(all, more []api.Remainder) []api.Remainder {
	for _, r := range more {
		isSame := func(other api.Remainder) bool {
			other.Node = r.Node
			return other == r
		}
		isInBucket := strings.HasPrefix(r.Name, "s3://")
		if !isInBucket || !slices.ContainsFunc(all, isSame) {
			all = append(all, r)
		}
	}
	return all
}
