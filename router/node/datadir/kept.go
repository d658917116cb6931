package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// KeptStates returns the folders that may have earlier states of some shards, relative to the data folder.
// Those that belong to no single shard are included.
func (f *Dir) KeptStates(shards []uint64) (folders []string, err error) {
	for _, place := range []struct {
		sub, pattern string
		byShard      bool
	}{
		{AsideDir, "*", true},
		{checksDir, "*" + quarantineSuffix, true},
		{damagedDir, "*", false},
		{RestoresDir, "*", false},
		{".", "duplicate", false},
	} {
		paths, unread := f.matching(place.sub, place.pattern)
		err = errors.Join(err, unread)
		for _, path := range paths {
			name := filepath.Base(path)
			r, isReplica := parseReplicaName(strings.TrimSuffix(name, quarantineSuffix))
			isOfOther := place.byShard && isReplica && !slices.Contains(shards, r.Shard)
			if info, why := os.Stat(path); why == nil && info.IsDir() && !isOfOther {
				folders = append(folders, filepath.ToSlash(filepath.Join(place.sub, name)))
			}
		}
	}
	return folders, err
}
