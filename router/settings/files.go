package settings

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/router/units"
)

// The settings of files, which older nodes don't know.
const (
	KeyFileQuota   = "file_quota"
	KeyFileFolders = "file_folders"
)

// The limits of a file's retention.
const (
	MinFileRetention = time.Second
	MaxFileRetention = 100 * 365 * 24 * time.Hour
)

// Files has the limits of a group's files.
type Files struct {
	Quota   int64
	Folders map[string]Folder // by the first segment of a path
}

// Folder has the settings of the files in one folder. Zero values mean no limit.
type Folder struct {
	Quota  int64
	Retain time.Duration
}

// MarshalJSON returns the form that readFolders reads.
func (f Folder) MarshalJSON() ([]byte, error) {
	out := map[string]string{}
	if f.Quota > 0 {
		out["quota"] = size(f.Quota)
	}
	if f.Retain > 0 {
		out["retain"] = Span(f.Retain)
	}
	return json.Marshal(out)
}

// size formats bytes in the largest unit that divides them.
func size(n int64) string {
	unit := ""
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n%1024 != 0 {
			break
		}
		n, unit = n/1024, larger
	}
	return strconv.FormatInt(n, 10) + unit
}

// readQuota reads a number of bytes, or a text with a unit.
func readQuota(raw json.RawMessage, into *int64) (err error) {
	text := string(raw)
	_ = json.Unmarshal(raw, &text) // a number stays as it is
	if *into, err = units.Bytes(text); err == nil && *into == 0 {
		err = errors.New("a quota is at least 1 byte; null removes it")
	}
	return err
}

// FileRetention parses how long files are kept.
func FileRetention(text string) (time.Duration, error) {
	d, err := units.Duration(text)
	if err == nil && (d < MinFileRetention || d > MaxFileRetention) {
		err = errors.New("write a duration from 1s to 100 years, such as 30d")
	}
	return d, err
}

func readFolders(raw json.RawMessage, s *Settings) error {
	var given map[string]struct {
		Quota  *json.RawMessage `json:"quota"`
		Retain string           `json:"retain"`
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	if d.DisallowUnknownFields(); d.Decode(&given) != nil {
		return errors.New(`write folders with a quota, a retention or both, such as {"logs": {"quota": "10GiB", "retain": "30d"}}`)
	}
	s.Files.Folders = map[string]Folder{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if name == "" || strings.Contains(name, "/") {
			return fmt.Errorf("%q is no folder: write the first name of a path, without a slash", name)
		}
		var f Folder
		var quota, retain error
		if raw := given[name].Quota; raw != nil {
			quota = readQuota(*raw, &f.Quota)
		}
		if text := given[name].Retain; text != "" {
			f.Retain, retain = FileRetention(text)
		}
		if err := errors.Join(quota, retain); err != nil {
			return fmt.Errorf("folder %q: %w", name, err)
		}
		s.Files.Folders[name] = f
	}
	return nil
}
