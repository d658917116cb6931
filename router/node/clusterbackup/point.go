package clusterbackup

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

const (
	// pointVersion changes if older programs would misread a point.
	pointVersion = 1
	// maxPointBytes is enough for over 5,000 groups, and fits into one transaction of the catalog.
	maxPointBytes = 2 << 20
	pointStamp    = "20060102T150405.000Z"
)

var errDamagedPoint = errors.New("the point is damaged: its checksum is wrong")

// Point is a moment to which the whole cluster can be restored. It has no data, and is never encrypted.
type Point struct {
	Version int       `json:"version"`
	Backup  string    `json:"backup"` // the name of its folder, with the cluster's id
	Time    time.Time `json:"time"`
	Groups  []Group   `json:"groups"` // sorted by name, with the catalog
	// Missing lists new groups whose first state was still being saved.
	Missing []string `json:"missing,omitempty"`
}

// Group is a group's share of a point.
type Group struct {
	Name       string `json:"name"`
	Shard      uint64 `json:"shard"`
	FirstShard uint64 `json:"first_shard"`
	// Index is the last entry. The group has all that was acknowledged before Time.
	Index uint64    `json:"index"`
	Time  time.Time `json:"time"`
	// Saved is how far its files reach. LeftOut counts the transactions between Index and there.
	Saved   Position `json:"saved"`
	LeftOut int      `json:"left_out,omitempty"`
	// WaitsFor names the group that lacks a part of the first one, if that is why they are left out.
	WaitsFor string `json:"waits_for,omitempty"`
}

// Position is a place in a log.
type Position struct {
	Index      uint64 `json:"index"`
	Revision   uint64 `json:"revision"`
	TimeMillis int64  `json:"time_ms"`
}

// Group finds a group by name.
func (p *Point) Group(name string) (Group, bool) {
	i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 {
		return Group{}, false
	}
	return p.Groups[i], true
}

// Encode returns the text of the point's file: a line of JSON, and a line with its checksum.
func (p *Point) Encode() []byte {
	text, _ := json.Marshal(p) // it has only numbers, strings and times of the present
	return fmt.Appendf(text, "\n%x\n", sha256.Sum256(text))
}

// DecodePoint reads the text of a point's file.
func DecodePoint(text []byte) (*Point, error) {
	line, sum, _ := bytes.Cut(text, []byte("\n"))
	p := new(Point)
	switch {
	case string(sum) != fmt.Sprintf("%x\n", sha256.Sum256(line)) || json.Unmarshal(line, p) != nil:
		return nil, errDamagedPoint
	case p.Version != pointVersion:
		return nil, fmt.Errorf("the point has version %d, and this program knows version %d: use the program that wrote it, or a later one", p.Version, pointVersion)
	}
	return p, nil
}

// pointFile is the name of a point. Its number is its time in milliseconds, so that the points of two
// writers are in order. If a clock was wrong, it is still higher than the last one.
type pointFile struct {
	number uint64
	time   time.Time
}

func (f pointFile) name() string {
	return fmt.Sprintf("point-%015d-%s.txt", f.number, f.time.UTC().Format(pointStamp))
}

var pointForm = regexp.MustCompile(`^point-(\d{15})-(.+)\.txt$`)

// pointFiles selects the names of points, oldest first.
func pointFiles(names []string) (files []pointFile) {
	for _, name := range slices.Sorted(slices.Values(names)) {
		if m := pointForm.FindStringSubmatch(name); m != nil {
			number, _ := strconv.ParseUint(m[1], 10, 64)
			if at, err := time.Parse(pointStamp, m[2]); err == nil {
				files = append(files, pointFile{number, at})
			}
		}
	}
	return files
}
