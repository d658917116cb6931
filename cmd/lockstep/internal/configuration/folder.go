package configuration

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemafile"
)

// Layout describes a folder, for help texts.
const Layout = `  groups/GROUP/group.yaml                    copies, labels and settings; count makes a series
  groups/GROUP/schema.yaml                   or a folder named schema
  groups/GROUP/consumers/TOPIC/NAME.yaml
  roles/NAME.yaml   policies/NAME.yaml   tasks/NAME.yaml   mirrors/NAME.yaml`

// places has the path of each kind without its extension. Each * is a part of the name.
var places = map[string]string{
	kindGroup: "groups/*/group", kindSchema: "groups/*/schema", kindConsumer: "groups/*/consumers/*/*",
	kindRole: "roles/*", kindPolicy: "policies/*", kindTask: "tasks/*", kindMirror: "mirrors/*",
}

// These limits end the walk of a wrong folder, or of links that form a circle.
const maxEntries, maxDepth = 200_000, 32

// Folder is a configuration whose files are each valid.
type Folder struct {
	Path    string
	objects objects
	series  []*object // the group files with a count; objects has their groups
	others  []string  // files that are no YAML, JSON or documentation
}

// Read reads a folder, and reports the mistakes of all its files.
func Read(dir string) (*Folder, error) {
	s := scan{root: dir}
	if err := s.walk("."); err != nil {
		return nil, cli.Usagef("%w", err)
	}
	f := &Folder{Path: dir, objects: objects{}, others: s.others}
	var all []error
	for _, file := range s.strays {
		all = append(all, fmt.Errorf("%s: no object has this path: move the file out of the folder, or see lockstep apply --help", file))
	}
	for _, o := range s.found {
		if first := f.objects[o.key()]; first != nil {
			all = append(all, fmt.Errorf("%s: %s describes the %s too: remove one of them", o.file, first.file, first))
		}
		f.objects[o.key()], all = o, append(all, o.load())
	}
	if len(all) == 0 {
		return nil, cli.Usagef("%s has no configuration: lockstep cluster export writes one", dir)
	}
	if err := errors.Join(all...); err != nil {
		return f, err
	}
	return f, f.expandSeries()
}

// Schemas returns the groups that have a schema in the folder, by name.
func (f *Folder) Schemas() (groups []string) {
	for _, o := range f.objects.sorted() {
		if o.Kind == kindSchema {
			groups = append(groups, o.Name)
		}
	}
	return groups
}

func (o *object) load() (err error) {
	if o.source, err = schemafile.Read(o.file); err != nil {
		return err
	}
	return o.normalize()
}

// scan sorts the files in and below a folder. It follows links.
type scan struct {
	root    string
	entries int
	found   []*object // not loaded yet
	strays  []string  // YAML and JSON in other places
	others  []string
}

var documentation = regexp.MustCompile(`(?i)\.md$|^(readme|licen[cs]e|codeowners)`)

func (s *scan) walk(dir string) error {
	entries, err := os.ReadDir(filepath.Join(s.root, dir))
	if err != nil {
		return err
	}
	if s.entries += len(entries); s.entries > maxEntries || strings.Count(dir, "/") > maxDepth {
		return fmt.Errorf("%s has too many files or levels: give the configuration a folder of its own", s.root)
	}
	for _, e := range entries {
		name, ext := path.Join(dir, e.Name()), path.Ext(e.Name())
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		file := filepath.Join(s.root, name)
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		switch isDocument := slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(ext)); {
		case info.IsDir() && refOf(name).Kind == kindSchema:
			s.found = append(s.found, &object{Ref: refOf(name), file: file})
		case info.IsDir():
			if err := s.walk(name); err != nil {
				return err
			}
		case isDocument && info.Mode().IsRegular() && refOf(strings.TrimSuffix(name, ext)) != Ref{}:
			s.found = append(s.found, &object{Ref: refOf(strings.TrimSuffix(name, ext)), file: file})
		case isDocument:
			s.strays = append(s.strays, file)
		case !documentation.MatchString(e.Name()):
			s.others = append(s.others, file)
		}
	}
	return nil
}

// refOf returns the object of a path without its extension, or the zero Ref.
func refOf(name string) Ref {
	for kind, place := range places {
		if fits, _ := path.Match(place, name); !fits {
			continue
		}
		var parts []string
		for i, part := range strings.Split(name, "/") {
			if strings.Split(place, "/")[i] != "*" {
				continue
			}
			plain, err := url.PathUnescape(part)
			if err != nil || strings.Contains(plain, "/") {
				return Ref{}
			}
			parts = append(parts, plain)
		}
		return Ref{kind, strings.Join(parts, "/")}
	}
	return Ref{}
}

// spellings has the paths in use, by their lower-case form.
type spellings map[string]string

// device matches the names that Windows reserves.
var device = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com\d|lpt\d)(\.|$)`)

// choose returns a path for a new file. A repository must work on every system, so characters are
// written as %XX where a name is reserved, or differs from another only in case.
func (taken spellings) choose(r Ref) (chosen string) {
	names, place := strings.Split(r.Name, "/"), strings.Split(places[r.Kind], "/")
	for i, part := range place {
		if part == "*" {
			part, names = names[0], names[1:]
		}
		ext := ""
		if i == len(place)-1 {
			ext = ".yaml"
		}
		for escaped := ""; ; escaped, part = fmt.Sprintf("%s%%%02X", escaped, part[0]), part[1:] {
			name := escaped + url.PathEscape(part) + ext
			if base, dot := strings.CutSuffix(name, "."); dot {
				name = base + "%2E"
			}
			next := path.Join(chosen, name)
			if other, used := taken[strings.ToLower(next)]; part == "" || !device.MatchString(name) && (!used || other == next) {
				chosen = next
				break
			}
		}
	}
	taken.add(chosen)
	return chosen
}

func (taken spellings) add(name string) {
	for ; name != "."; name = path.Dir(name) {
		taken[strings.ToLower(name)] = name
	}
}
