package configuration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// Exported says what an export has done to a folder.
type Exported struct {
	Written   []string `json:"written"`
	Removed   []string `json:"removed"`
	Unchanged int      `json:"unchanged"`
	Warnings  []string `json:"warnings"`

	foreign []string // the written files that had something else than their object
}

// Export makes a folder describe the cluster. It changes no file before it has read everything.
// It calls confirm before it discards files, because they may be somebody's work or another cluster's.
func Export(ctx context.Context, cl *client.Client, dir string, confirm func(*cli.Destruction) error) (*Exported, error) {
	dir = filepath.Clean(dir)
	s := scan{root: dir}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		if err := s.walk("."); err != nil {
			return nil, err
		}
	}
	c, err := readCluster(ctx, cl)
	if err != nil {
		return nil, err
	}
	e := &Exported{Written: []string{}, Removed: []string{}, Warnings: []string{}}
	texts, err := e.compare(&s, c.objects)
	if err != nil {
		return nil, err
	}
	if lost := slices.Concat(e.Removed, e.foreign); len(lost) > 0 {
		d := &cli.Destruction{Does: "discards " + lost[0], Name: "yes", NeedsYes: true}
		if len(lost) > 1 {
			d.Does, d.Parts = d.Does+" and "+cli.Counted(len(lost)-1, "other file"), lost
		}
		if err := confirm(d); err != nil {
			return nil, err
		}
	}
	for _, file := range e.Removed { // first, because a new name may differ only in case
		if err := system.Remove(file); err != nil {
			return nil, err
		}
		removeEmpty(filepath.Dir(file), dir)
	}
	for _, file := range e.Written {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o777), outfile.Write(file, texts[file], outfile.Public)); err != nil {
			return nil, err
		}
	}
	return e, os.MkdirAll(dir, 0o777)
}

// removeEmpty removes empty folders from dir up to root. It leaves links.
func removeEmpty(dir, root string) {
	if info, err := os.Lstat(dir); dir != root && err == nil && info.IsDir() && os.Remove(dir) == nil {
		removeEmpty(filepath.Dir(dir), root)
	}
}

// compare decides about each file, and returns the texts of those to write.
func (e *Exported) compare(s *scan, cluster objects) (texts map[string][]byte, err error) {
	for _, file := range s.strays {
		e.warnf("%s: no object has this path, so lockstep apply will refuse the folder", file)
	}
	files, taken := objects{}, spellings{}
	for _, o := range s.found {
		if o.load() != nil {
			o.doc = nil
		}
		switch is := cluster[o.key()]; {
		case is != nil && is.Kind == o.Kind && files[o.Ref] != nil:
			return nil, fmt.Errorf("%s and %s both describe the %s: remove one of them", files[o.Ref].file, o.file, o)
		case is != nil && is.Kind == o.Kind:
			files[o.Ref] = o
		case o.doc == nil || isFolder(o.file): // it may be somebody else's
			e.warnf("%s: the cluster has no %s, but this is not a file of an export, so it stays", o.file, o)
		default:
			e.Removed = append(e.Removed, o.file)
			continue
		}
		name, _ := filepath.Rel(s.root, o.file) // it was joined from that root
		taken.add(filepath.ToSlash(name))
	}
	texts = map[string][]byte{}
	for _, is := range cluster.sorted() {
		was := files[is.Ref]
		if was == nil {
			was = &object{file: filepath.Join(s.root, taken.choose(is.Ref))}
		} else if was.describes(is) {
			e.Unchanged++
			continue
		} else if isFolder(was.file) {
			return nil, fmt.Errorf("%s differs from the schema of %s, and an export can't divide that among files: apply the folder first, or remove it to get one file", was.file, is.Name)
		} else if was.doc == nil {
			e.foreign = append(e.foreign, was.file)
		}
		if _, secrets := is.masked(); len(secrets) > 0 {
			e.warnf("%s: these may be credentials, and are %s: %s", was.file, hidden, strings.Join(slices.Sorted(maps.Keys(secrets)), ", "))
		}
		e.Written, texts[was.file] = append(e.Written, was.file), is.textFor(was.file)
	}
	return texts, nil
}

// textFor returns the content of an object's file. It is JSON, which is also YAML, if the file's name
// says so or if YAML would round a number of a payload.
func (o *object) textFor(file string) []byte {
	doc, _ := o.masked()
	read := object{Ref: o.Ref, source: asYAML(doc)}
	if !strings.EqualFold(filepath.Ext(file), ".json") && read.normalize() == nil && read.describes(o) {
		return read.source
	}
	text, _ := jsontext.AppendFormat(nil, doc, jsontext.WithIndent("  ")) // a parser has accepted it
	return append(text, '\n')
}

// describes reports whether a file means the same as the cluster's object.
func (o *object) describes(is *object) bool {
	if o.doc == nil {
		return false
	}
	whole, _ := o.unmask(is)
	return same(whole.doc, is.doc) && (o.nodes == nil || sameNodes(o.nodes, is.nodes))
}

func sameNodes(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func isFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func (e *Exported) warnf(format string, args ...any) {
	e.Warnings = append(e.Warnings, fmt.Sprintf(format, args...))
}

// Write describes the export for people.
func (e *Exported) Write(w io.Writer) error {
	writeEach(w, "wrote    ", e.Written)
	writeEach(w, "removed  ", e.Removed)
	writeEach(w, "warning: ", e.Warnings)
	_, err := fmt.Fprintf(w, "%d written, %d removed, %d unchanged\n", len(e.Written), len(e.Removed), e.Unchanged)
	return err
}

func writeEach(w io.Writer, prefix string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, prefix+line)
	}
}
