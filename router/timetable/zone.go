package timetable

import (
	"archive/zip"
	_ "embed" // for the zones
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"time"
)

// zoneTables is Go's copy of the IANA database, which is in the public domain. time.LoadLocation
// prefers the machine's files, so two nodes could disagree about a due time. After an upgrade of Go,
// run go generate.
//
//go:generate cp $GOROOT/lib/time/zoneinfo.zip zoneinfo.zip
//go:embed zoneinfo.zip
var zoneTables string

var zoneFiles = sync.OnceValues(func() (*zip.Reader, error) {
	return zip.NewReader(strings.NewReader(zoneTables), int64(len(zoneTables)))
})

func loadZone(name string) (*time.Location, error) {
	if name == "" || name == "UTC" {
		return time.UTC, nil
	}
	files, err := zoneFiles()
	if err != nil {
		return nil, fmt.Errorf("the program's time zones are damaged: %w", err)
	}
	if data, err := fs.ReadFile(files, name); err == nil {
		return time.LoadLocationFromTZData(name, data)
	}
	for _, f := range files.File {
		city := f.Name[strings.LastIndexByte(f.Name, '/')+1:]
		if like := strings.ReplaceAll(name, " ", "_"); strings.EqualFold(like, f.Name) || strings.EqualFold(like, city) {
			return nil, fmt.Errorf("there is no time zone %+q; did you mean %s?", name, f.Name)
		}
	}
	return nil, fmt.Errorf("there is no time zone %+q; an IANA name is wanted, such as Europe/Paris or UTC", name)
}

const dayMillis = 24 * 60 * 60 * 1000

// offsetAt returns how far a zone's clocks are ahead of UTC, in milliseconds.
func offsetAt(zone *time.Location, millis int64) int64 {
	_, seconds := time.UnixMilli(millis).In(zone).Zone()
	return int64(seconds) * 1000
}

// period returns the bounds of a time in which a zone's clocks don't change. A bound is 0 if there
// is none.
func period(zone *time.Location, millis int64) (start, end int64) {
	from, to := time.UnixMilli(millis).In(zone).ZoneBounds()
	if !from.IsZero() {
		start = from.UnixMilli()
	}
	if to.IsZero() {
		return start, 0
	}
	// Go ends the last period of a leap year one day early.
	if end = to.UnixMilli(); end <= millis {
		end += dayMillis
	}
	return start, end
}
