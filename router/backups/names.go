package backups

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// suffix ends every backup's name. Backups are recordings (engine/recording).
const suffix = ".lockstep"

// logSuffix ends the names of the logs between full backups.
const logSuffix = "-log" + suffix

// stamp is a backup's time in its name, in UTC.
const stamp = "20060102T150405Z"

// Owner identifies the log that a backup came from. Clusters can share a place, and a recreated or
// rebuilt group has a new log under the same name.
type Owner struct {
	// Cluster is 16 hexadecimal digits of the cluster id. It is empty in names from older
	// versions.
	Cluster string `json:"cluster,omitempty"`
	// Shard is the log's number, which the cluster never reuses.
	Shard uint64 `json:"shard,omitempty"`
}

// FileName names a backup by group, time, task epoch, run and, if given, owner. The run is needed
// because two requested backups can share the epoch and the second.
func FileName(of Owner, group string, at time.Time, epoch, run uint64) string {
	name := group + "-" + at.UTC().Format(stamp) + "-e" + strconv.FormatUint(epoch, 10) + "-r" + strconv.FormatUint(run, 10)
	if of.Cluster != "" {
		name += "-c" + of.Cluster + "-s" + strconv.FormatUint(of.Shard, 10)
	}
	return name + suffix
}

// LogName names the log between the backup before a run and that run.
func LogName(of Owner, group string, at time.Time, epoch, run uint64) string {
	return strings.TrimSuffix(FileName(of, group, at, epoch, run), suffix) + logSuffix
}

// Backup is a full backup or the log between two.
type Backup struct {
	Name  string    `json:"name"`
	Group string    `json:"group"`
	Time  time.Time `json:"time"`
	Bytes int64     `json:"bytes"`
	Log   bool      `json:"log,omitempty"`
	Owner
	epoch uint64
	run   uint64 // orders backups within one second
}

// Numbers returns those after -e and -r in the file's name.
func (b Backup) Numbers() (e, r uint64) { return b.epoch, b.run }

var form = regexp.MustCompile(`^(.+)-(\d{8}T\d{6}Z)-e(\d+)-r(\d+)(?:-c([0-9a-f]{16})-s(\d{1,19}))?(-log)?` + regexp.QuoteMeta(suffix) + "$")

// OwnerOf returns the owner in a file's name, if any.
func OwnerOf(name string) Owner {
	b, _ := read(name)
	return b.Owner
}

// RunOf returns the run in a file's name, or 0. That is a revision of the catalog.
func RunOf(name string) uint64 {
	b, _ := read(name)
	return b.run
}

// read parses a backup's name. ok is false for other files.
func read(name string) (b Backup, ok bool) {
	m := form.FindStringSubmatch(name)
	if m == nil {
		return b, false
	}
	at, err := time.Parse(stamp, m[2])
	b = Backup{Name: name, Group: m[1], Time: at, Log: m[7] != ""}
	b.epoch, _ = strconv.ParseUint(m[3], 10, 64)
	b.run, _ = strconv.ParseUint(m[4], 10, 64)
	if m[5] != "" {
		b.Cluster = m[5]
		b.Shard, _ = strconv.ParseUint(m[6], 10, 64)
	}
	return b, err == nil
}

// named selects a group's backups, newest first. An empty group selects all.
func named(group string, files []Backup) (out []Backup) {
	for _, f := range files {
		if b, ok := read(f.Name); ok && (group == "" || group == b.Group) {
			b.Bytes = f.Bytes
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b Backup) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.run, a.run), strings.Compare(b.Name, a.Name))
	})
	return out
}
