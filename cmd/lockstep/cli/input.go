package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/schema/tree"
	"lockstep/txlog/system"
)

// MaxDocumentBytes limits the input for one request. It is well above the server's limit, so
// users normally get the server's more specific error.
const MaxDocumentBytes = 64 << 20

// Document reads a request's document: given on the command line, or in a file,
// where "-" is standard input.
func (a *App) Document(given, file string) ([]byte, error) {
	switch {
	case given != "" && file != "":
		return nil, Usagef("give the document or --file, not both")
	case given == "" && file == "":
		return nil, Usagef("no document: give one as an argument or with --file (- is standard input)")
	case given == "-":
		file = "-"
	case given != "":
		return system.DecodeText([]byte(given))
	}
	in, err := a.OpenFile(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return system.ReadTextFrom(in, file, MaxDocumentBytes)
}

// OpenScript opens a text whose line ends may be part of its literals; "-" is standard input.
func (a *App) OpenScript(file string) (io.ReadCloser, error) {
	return a.openText(file, system.NewTextReader)
}

// OpenLines is OpenScript, but all lines end with LF.
func (a *App) OpenLines(file string) (io.ReadCloser, error) {
	return a.openText(file, system.NewLineReader)
}

func (a *App) openText(file string, decode func(io.Reader) io.Reader) (io.ReadCloser, error) {
	in, err := a.OpenFile(file)
	if err != nil {
		return nil, err
	}
	var raw io.Reader = in
	if file == "-" {
		raw = a.In
	}
	if err := checkEncoding(raw); err != nil {
		return nil, errors.Join(fmt.Errorf("reading %s: %w", file, err), in.Close())
	}
	return textFile{decode(raw), in}, nil
}

type textFile struct {
	io.Reader
	io.Closer
}

// checkEncoding reads an ordinary file ahead, so that a wrong letter doesn't leave a script half done.
func checkEncoding(in io.Reader) error {
	f, ok := in.(*os.File)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	start, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, system.NewTextReader(io.NewSectionReader(f, start, info.Size()-start)))
	return err
}

// Schema reads a schema from a file or a folder; "-" is standard input.
func (a *App) Schema(name string) ([]byte, error) {
	if name == "-" || name == "" {
		return a.Document("", name)
	}
	doc, err := schemafile.Read(name)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
		return nil, Usagef("%w", err)
	}
	return doc, err
}

// OpenFile opens a file that the user named, and that need not be text; "-" is standard input.
func (a *App) OpenFile(file string) (io.ReadCloser, error) {
	if file == "-" {
		return io.NopCloser(a.In), nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, Usagef("%w", err)
	}
	return f, nil
}

// ProblemsOf lists a file's problems and marks their positions in expressions.
func ProblemsOf(file string, problems []tree.Problem) error {
	problems = withoutFollowUps(problems, func(p tree.Problem) (string, string) { return p.Pointer, p.Snippet })
	var b strings.Builder
	fmt.Fprintf(&b, "%s has %d problems", file, len(problems))
	if len(problems) == 1 {
		b.Reset()
		fmt.Fprintf(&b, "%s has a problem", file)
	}
	for _, p := range problems {
		b.WriteString("\n  " + schemafile.Path(file, p.File))
		for _, n := range []int{p.Line, p.Column} {
			if n > 0 {
				fmt.Fprintf(&b, ":%d", n)
			}
		}
		if p.Pointer != "" {
			b.WriteString(": " + p.Pointer)
		}
		b.WriteString(": " + p.Shown("      "))
	}
	return errors.New(b.String())
}
