package cli

import (
	"errors"
	"fmt"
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

// OutFile opens standard output, or a file that only its owner can read. It never replaces a key or a lasting token.
func (a *App) OutFile(name string, create func(string, fs.FileMode) (*outfile.File, error)) (Destination, error) {
	if old := lookAt(name); old.isIrreplaceable() {
		return nil, fmt.Errorf("%s holds %s, which can't be made again: name another file, or remove it first", name, old.kind)
	}
	return a.AnyOutFile(name, create)
}

// AnyOutFile is OutFile for a caller that has decided what may be replaced.
func (a *App) AnyOutFile(name string, create func(string, fs.FileMode) (*outfile.File, error)) (Destination, error) {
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

// Renewal reports whether a command may replace the lasting token with this id in a file.
type Renewal func(cmd *cobra.Command, args []string, id string) (bool, error)

// Token is Secret for a command that prints a token. Without --overwrite, it replaces only a short-lived token,
// or one that it renews. renews may be nil.
func (a *App) Token(c *cobra.Command, renews Renewal) *cobra.Command {
	var overwrite bool
	c.Flags().BoolVar(&overwrite, "overwrite", false, "let --out replace any file, even another caller's token")
	return a.secret(c, outfile.Create, func(cmd *cobra.Command, args []string, file string) error {
		old := lookAt(file)
		if overwrite || old.kind == holdsNothing || old.kind == holdsBriefToken {
			return nil
		}
		if old.kind == holdsToken && renews != nil {
			if ok, err := renews(cmd, args, old.id); ok || err != nil {
				return err
			}
		}
		return Usagef("--out: %s holds %s, which would be lost: name another file, or give --overwrite", file, old.kind)
	})
}

// Secret adds --out to a command that prints a token or key, and keeps other users from reading
// the output.
func (a *App) Secret(c *cobra.Command, create func(string, fs.FileMode) (*outfile.File, error)) *cobra.Command {
	return a.secret(c, create, func(*cobra.Command, []string, string) error { return nil })
}

func (a *App) secret(c *cobra.Command, create func(string, fs.FileMode) (*outfile.File, error), check func(*cobra.Command, []string, string) error) *cobra.Command {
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
		if err := check(cmd, args, out); err != nil {
			return err
		}
		to, err := a.AnyOutFile(out, create) // fail before creating a secret that is shown only once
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
