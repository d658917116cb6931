package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/schema/tree"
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
		return []byte(given), nil
	}
	in, err := a.OpenFile(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	doc, err := io.ReadAll(io.LimitReader(in, MaxDocumentBytes+1))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	if len(doc) > MaxDocumentBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes", file, MaxDocumentBytes)
	}
	return doc, nil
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

// OpenFile opens a file that the user named; "-" is standard input.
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
