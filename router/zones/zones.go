package zones

import (
	"archive/zip"
	_ "embed" // for the rules
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"time"
)

//go:generate go run generate.go

var (
	//go:embed current.zip
	current string
	//go:embed 2025c.zip
	early string
)

var (
	// Current has the newest rules that this program knows.
	Current = open(current)
	// Early has the rules of all programs before cluster format 7. They never change.
	Early = open(early)
)

// EarlyVersion is the release of Early.
const EarlyVersion = "2025c"

// Version returns the release of Current, such as 2026f.
func Version() string { return Current.files().Comment }

// Rules is one release of the database.
type Rules struct{ files func() *zip.Reader }

func open(archive string) *Rules {
	return &Rules{sync.OnceValue(func() *zip.Reader {
		files, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
		if err != nil {
			panic("the program's time zones are damaged: " + err.Error())
		}
		return files
	})}
}

// Load returns a zone by its IANA name, and UTC for no name. Its errors are meant for the user.
func (r *Rules) Load(name string) (*time.Location, error) {
	if name == "" || name == "UTC" {
		return time.UTC, nil
	}
	data, err := r.read(name)
	if err != nil {
		return nil, err
	}
	return time.LoadLocationFromTZData(name, data)
}

// read returns a zone in the format TZif.
func (r *Rules) read(name string) ([]byte, error) {
	if data, err := fs.ReadFile(r.files(), name); err == nil {
		return data, nil
	}
	if r != Current { // the zone may be younger than the rules
		return Current.read(name)
	}
	for _, f := range r.files().File {
		city := f.Name[strings.LastIndexByte(f.Name, '/')+1:]
		if like := strings.ReplaceAll(name, " ", "_"); strings.EqualFold(like, f.Name) || strings.EqualFold(like, city) {
			return nil, fmt.Errorf("there is no time zone %+q; did you mean %s?", name, f.Name)
		}
	}
	return nil, fmt.Errorf("there is no time zone %+q; an IANA name is wanted, such as Europe/Paris or UTC", name)
}
