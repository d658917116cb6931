package schemafile

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/txlog/system"
)

// maxFileBytes is well above the limit of a schema, because a test beside it may be larger.
const maxFileBytes = 64 << 20

// Error is a mistake in one file of a folder.
type Error struct {
	File   string
	Line   int // 0 if unknown
	Detail string
}

func (e *Error) Error() string { return tree.Where(e.File, e.Line) + ": " + e.Detail }

// Read returns the document in a file or a folder.
func Read(name string) ([]byte, error) {
	if !isFolder(name) {
		return readFile(name)
	}
	texts, err := Files(name)
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]any{schema.Files: texts}, json.Deterministic(true))
}

// Files returns the texts of a schema's files, by the names that Path takes.
func Files(name string) (map[string]string, error) {
	if !isFolder(name) {
		text, err := readFile(name)
		return map[string]string{"": string(text)}, err
	}
	f := folder{root: name, texts: map[string]string{}}
	if err := f.walk("", nil); err != nil {
		return nil, err
	}
	if len(f.texts) == 0 {
		return nil, fmt.Errorf("the folder %s has no schema: its files must end in .yaml, .yml or .json", name)
	}
	return f.texts, nil
}

// Name returns what a group should call a single file. It is empty for a folder, a pipe and standard input.
func Name(name string) string {
	if info, err := os.Stat(name); name == "-" || err != nil || !info.Mode().IsRegular() {
		return ""
	}
	return strings.ToValidUTF8(filepath.Base(name), "?")
}

// Path returns the path of a problem's file in the schema that was read from name.
func Path(name, file string) string {
	if file == "" {
		return name
	}
	return filepath.Join(name, file)
}

func isFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func readFile(name string) ([]byte, error) {
	text, err := system.ReadText(name, maxFileBytes)
	if wrong, ok := errors.AsType[*system.EncodingError](err); ok {
		return nil, &Error{name, wrong.Line, wrong.Detail}
	}
	return text, err
}

type folder struct {
	root  string
	texts map[string]string // by the path below root, with slashes
	bytes int
}

// walk follows links, unlike filepath.WalkDir.
func (f *folder) walk(dir string, parents []os.FileInfo) error {
	info, err := os.Stat(Path(f.root, dir))
	if err != nil {
		return err
	}
	if slices.ContainsFunc(parents, func(p os.FileInfo) bool { return os.SameFile(p, info) }) {
		return fmt.Errorf("%s leads back to a folder above it: remove the link", Path(f.root, dir))
	}
	entries, err := os.ReadDir(Path(f.root, dir))
	for i := 0; err == nil && i < len(entries); i++ {
		name := path.Join(dir, entries[i].Name())
		switch target, missing := os.Stat(Path(f.root, name)); {
		case strings.HasPrefix(entries[i].Name(), "."):
		case missing != nil:
			err = fmt.Errorf("%w; it may be a folder of the schema, so repair or remove it", missing)
		case target.IsDir():
			err = f.walk(name, append(parents, info))
		case slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(path.Ext(name))):
			err = f.add(name)
		}
	}
	return err
}

func (f *folder) add(name string) error {
	at := Path(f.root, name)
	text, err := readFile(at)
	if err != nil {
		return err
	}
	switch doc, problem := tree.DecodeYAML(text); {
	case problem != nil || doc != nil && hasSection(doc.Content[0]): // the schema's parser reports its mistakes
	case doc == nil || doc.Content[0].Tag == "!!null" || isNeighbour(doc.Content[0]):
		return nil
	default:
		return &Error{at, doc.Content[0].Line, "the file is no test, role or policy, and has none of " + strings.Join(schema.Sections(), ", ") +
			": correct it, or move it out of the schema's folder"}
	}
	if !utf8.ValidString(name) {
		return &Error{File: at, Detail: "the file's name is not UTF-8 text: rename it"}
	}
	if f.bytes += len(text); f.bytes > schema.MaxDocumentBytes {
		return fmt.Errorf("the schema in %s has more than %d bytes", f.root, schema.MaxDocumentBytes)
	}
	f.texts[name] = string(text)
	return nil
}

func hasSection(top *yaml.Node) bool {
	return slices.ContainsFunc(schema.Sections(), func(s string) bool { return field(top, s) != 0 })
}

// isNeighbour reports whether a document without a section is a test, a role, a policy or a JSON Schema for editors.
func isNeighbour(top *yaml.Node) bool {
	return field(top, "tests") != 0 || field(top, "$schema") != 0 ||
		field(top, "role") == yaml.ScalarNode || field(top, "policy") == yaml.ScalarNode
}

// field returns the kind of a field's value, or 0.
func field(top *yaml.Node, name string) yaml.Kind {
	for i := 0; top.Kind == yaml.MappingNode && i < len(top.Content); i += 2 {
		if top.Content[i].Value == name {
			return top.Content[i+1].Kind
		}
	}
	return 0
}
