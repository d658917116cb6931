package datadir

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"lockstep/txlog/system"
)

// SendingDir holds backups that wait for their upload to a bucket.
const SendingDir = "sending"

// ScratchPrefix begins the names of temporary folders. A start removes them all, so no operator must choose it by chance.
const ScratchPrefix = "lockstep-scratch-"

// BackupPlacesFile lists the places for backups that the node has had.
const BackupPlacesFile = "backup-places.json"

// fate says what becomes of a group's deleted data in a place.
type fate int

const (
	// noData has nothing of a group's rows, messages, calls or files.
	noData fate = iota
	// rewritten belongs to running copies. An erasure writes it anew.
	rewritten
	// kept may have what somebody still wants, so an erasure only lists it.
	kept
	// scratch serves one piece of work. The next start removes what a crash has left. Until then, an erasure lists it.
	scratch
	// staged has backups on their way. An erasure discards its group's, and lists those that come later.
	staged
)

// place is a row of the inventory.
type place struct {
	// pattern matches names in the data folder, or in one of its folders.
	pattern string
	fate    fate
	// byShard means that each name begins with that of a replica. Any other place may have the data of all groups.
	byShard bool
}

// inventory has every file and folder of a data folder. Erasures work from it, and a test finds the names that it lacks.
func inventory() []place {
	return []place{
		{pattern: RaftDir, fate: rewritten},   // also the states that arrive from other nodes
		{pattern: GroupsDir, fate: rewritten}, // also the unfinished files of a rewrite
		{pattern: AsideDir + "/*", fate: kept, byShard: true},
		{pattern: checksDir + "/*" + quarantineSuffix, fate: kept, byShard: true},
		{pattern: damagedDir + "/*", fate: kept},
		{pattern: RestoresDir + "/*", fate: kept}, // its shard is the new group's; the node removes it unless a group starts from it
		{pattern: ScratchPrefix + "*", fate: scratch},
		{pattern: SendingDir, fate: staged},
		{pattern: SendingDir + "/cluster-*", fate: scratch}, // the cluster's backup resumes no upload

		{pattern: LockFile, fate: noData},
		{pattern: identityFile, fate: noData},
		{pattern: initFile, fate: noData},
		{pattern: runsFile, fate: noData},
		{pattern: RecoveryFile, fate: noData},
		{pattern: BackupPlacesFile, fate: noData},
		{pattern: DeployedDir, fate: noData},
		{pattern: "callers.known", fate: noData},
		{pattern: "erased.json", fate: noData},
		{pattern: "failover.json", fate: noData},
		{pattern: "formers.json", fate: noData},
		{pattern: "history", fate: noData},
		{pattern: "last-term.json", fate: noData},
		{pattern: SpareFile, fate: noData},
		{pattern: SpareFile + "-inodes", fate: noData},
		{pattern: "revoked.crl", fate: noData},
		{pattern: "shards.json", fate: noData},
		{pattern: "task.key", fate: noData},
	}
}

// isInInventory reports whether a row is about a name in the data folder itself, or about what that folder has.
func isInInventory(name string) bool {
	return slices.ContainsFunc(inventory(), func(p place) bool {
		top, _, _ := strings.Cut(p.pattern, "/")
		matches, _ := path.Match(top, name) // the patterns are well formed
		return matches
	})
}

// foldersOf returns the folders that a place has now, relative to the data folder.
func (f *Dir) foldersOf(p place) (folders []string, err error) {
	parent, pattern := path.Split(p.pattern)
	paths, err := f.matching(parent, pattern)
	for _, found := range paths {
		if info, err := os.Stat(found); err == nil && info.IsDir() {
			folders = append(folders, parent+filepath.Base(found))
		}
	}
	return folders, err
}

// KeptStates returns the folders that may have earlier states of some shards, relative to the data folder.
// Those that belong to no single shard are included.
func (f *Dir) KeptStates(shards []uint64) (all []string, err error) {
	for _, p := range inventory() {
		isListedByFile := strings.HasPrefix(p.pattern, SendingDir)
		if p.fate != kept && p.fate != scratch || isListedByFile {
			continue
		}
		folders, unread := f.foldersOf(p)
		err = errors.Join(err, unread)
		for _, folder := range folders {
			r, isReplica := parseReplicaName(strings.TrimSuffix(path.Base(folder), quarantineSuffix))
			isOfOther := p.byShard && isReplica && !slices.Contains(shards, r.Shard)
			if !isOfOther {
				all = append(all, folder)
			}
		}
	}
	return all, err
}

// StagingFolders returns the paths of the folders in which backups wait for their upload. They need not exist.
func (f *Dir) StagingFolders() (paths []string) {
	for _, p := range inventory() {
		if p.fate == staged {
			paths = append(paths, filepath.Join(f.Path, p.pattern))
		}
	}
	return paths
}

// UnknownFolders returns the folders that the inventory lacks, such as an operator's copy of another one.
func (f *Dir) UnknownFolders() ([]string, error) {
	folders, err := f.foldersOf(place{pattern: "*"})
	isKnown := func(name string) bool { return isInInventory(name) || name == "lost+found" }
	return slices.DeleteFunc(folders, isKnown), err
}

// removeScratch removes what interrupted work has left. The caller has just locked the folder.
func (f *Dir) removeScratch() (err error) {
	for _, p := range inventory() {
		if p.fate != scratch {
			continue
		}
		folders, unread := f.foldersOf(p)
		err = errors.Join(err, unread)
		for _, folder := range folders {
			err = errors.Join(err, system.RemoveAll(filepath.Join(f.Path, folder)))
		}
	}
	if err != nil {
		return fmt.Errorf("remove temporary folders: %w", err)
	}
	return nil
}
