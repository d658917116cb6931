package cli

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"lockstep/txlog/outfile"
)

// Destination receives a command's data.
type Destination interface {
	io.Writer
	// Commit puts the data in place. Discard drops uncommitted data and is safe after Commit.
	Commit() error
	Discard()
	// InPlace reports whether partial data remains after Discard.
	InPlace() bool
}

// OutFile opens standard output, or a file that only its owner can read.
func (a *App) OutFile(name string, create func(string, fs.FileMode) (*outfile.File, error)) (Destination, error) {
	if IsOutput(name) {
		return standardOutput{a.Out}, nil
	}
	f, err := create(name, outfile.Private)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// IsOutput reports whether a name means standard output. Then nothing may be printed after the
// data.
func IsOutput(name string) bool { return name == "-" || name == "/dev/stdout" }

type standardOutput struct{ io.Writer }

func (standardOutput) Commit() error { return nil }
func (standardOutput) Discard()      {}
func (standardOutput) InPlace() bool { return true }

// Secret adds --out to a command that prints a token or key, and keeps other users from reading
// the output.
func (a *App) Secret(c *cobra.Command, create func(string, fs.FileMode) (*outfile.File, error)) *cobra.Command {
	var out string
	c.Flags().StringVar(&out, "out", "", "write it to `FILE`, which only its owner can read (default: standard output)")
	do := c.RunE
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		if out == "" || IsOutput(out) {
			if !makePrivate(a.Out) && out == "" {
				return Usagef("other users may be able to read the output file: use --out FILE, or --out - if they can't")
			}
			return do(cmd, args)
		}
		to, err := a.OutFile(out, create) // fail before creating a secret that is shown only once
		if err != nil {
			return Usagef("--out: %w", err)
		}
		defer to.Discard()
		kept := &trackingWriter{Writer: to}
		a.Out = kept
		if err = do(cmd, args); kept.any { // keep the secret even after an error
			err = errors.Join(err, to.Commit())
		}
		return err
	})
	return c
}

// trackingWriter remembers whether anything was written.
type trackingWriter struct {
	io.Writer
	any bool
}

func (w *trackingWriter) Write(b []byte) (int, error) {
	w.any = true
	return w.Writer.Write(b)
}

// makePrivate takes a file that the shell has opened away from other users. It reports whether they are known
// to have no access. On Windows that is never so, because every file has the same permission bits.
func makePrivate(w io.Writer) bool {
	if f, ok := w.(*os.File); ok && exposed(f) {
		_ = f.Chmod(outfile.Private) // the second look shows a failure
	}
	return !exposed(w)
}

// exposed reports whether w is a file that other users can read.
func exposed(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o044 != 0
}
