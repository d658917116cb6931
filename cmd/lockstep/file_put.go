package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// leastTrustedSize is the smallest size of a local file that is announced. Files under /sys claim
// the size of a page.
const leastTrustedSize = 1 << 20

func filePut(a *app) *cobra.Command {
	var (
		form format
		o    client.PutFileOptions
	)
	c := filesCommand(a, &cobra.Command{
		Use:   "put GROUP PATH FILE|-",
		Short: "Store a local file, or standard input, under a path",
		Long: `Store FILE as PATH. The file appears or changes only when all of it has arrived and its
SHA-256 is verified. If a node fails, the upload continues at another.

An interrupted upload prints its id. To continue within an hour, repeat the command with
--id and the whole content. If the content has changed meanwhile, nothing is stored.

- is standard input; write ./- for a file with that name. The end of a pipe is the end of
the content, even if the program that wrote it has failed. With --size or --sha256, such
content is not stored.`,
		Example: `  lockstep file put shop invoices/7.pdf 7.pdf --if-absent
  tar cz logs | lockstep file put shop logs/monday.tar.gz - --retain 30d`,
		Args: cobra.ExactArgs(3),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		for _, name := range []string{"if-match", "id", "type", "retain", "sha256"} {
			if f := cmd.Flags().Lookup(name); f.Changed && (f.Value.String() == "" || name == "retain" && o.Retain <= 0) {
				return usagef("--%s: give it a value, or leave it out", name)
			}
		}
		if o.Size < 0 {
			return usagef("--size: give the number of bytes, or leave it out")
		}
		path, name := args[1], args[2]
		in, size, err := openUpload(a, path, name)
		if err != nil {
			return err
		}
		if name != "-" {
			defer in.(io.Closer).Close()
		}
		switch {
		case o.Size > 0:
			size = o.Size
		case cmd.Flags().Changed("size"): // the client takes 0 for an unknown size
			if err := checkEmpty(in); err != nil {
				return err
			}
			in = strings.NewReader("")
		case size >= leastTrustedSize:
			o.Size = size
		}
		o.Type = cmp.Or(o.Type, mime.TypeByExtension(filepath.Ext(path)), mime.TypeByExtension(filepath.Ext(name)))
		ctx, release := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
		defer release()
		meter := newFileMeter(path, size)
		o.Progress = meter.set
		stop := showFileProgress(a, meter)
		info, err := files.Put(ctx, path, in, o)
		if stop(); err != nil {
			return uploadFailure(err, o.Key != "", cmd.Flags().Changed("size") || o.SHA256 != "", ctx.Err() != nil)
		}
		return a.showValue(form, info, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "stored %s: %s, %s, SHA-256 %s\n", plain(path), fileSize(info.Size), info.Type, info.SHA256)
			return err
		})
	})
	form.flag(c)
	f := c.Flags()
	f.StringVar(&o.Type, "type", "", "the media `TYPE` (default: guessed from the names)")
	f.DurationVar(&o.Retain, "retain", 0, "remove the file after this time, such as 30d (default: the folder's setting)")
	f.StringVar(&o.IfMatch, "if-match", "", "only replace a file with this `SHA256`")
	f.Int64Var(&o.Size, "size", 0, "only store content of this many `BYTES`")
	f.StringVar(&o.SHA256, "sha256", "", "only store content with this `SHA256`")
	f.BoolVar(&o.IfAbsent, "if-absent", false, "only create a file")
	f.StringVar(&o.Key, "id", "", "continue the upload with this `ID`, or begin it")
	c.MarkFlagsMutuallyExclusive("if-match", "if-absent")
	return c
}

// openUpload opens the content for a path. Its size is 0 if it is unknown.
func openUpload(a *app, path, name string) (in io.Reader, size int64, err error) {
	const order = "the order is GROUP PATH FILE"
	switch {
	case path == "-":
		return nil, 0, usagef("- is standard input, not a path: %s", order)
	case strings.HasSuffix(path, "/"):
		return nil, 0, usagef("PATH needs the file's name too, such as %s%s", path, filepath.Base(name))
	case name == "-" && isInteractive(a.in) && isLocalFile("-"):
		return nil, 0, usagef("- is standard input: write ./- for the file with that name")
	case name == "-":
		return a.in, 0, nil
	}
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist) && isLocalFile(path):
		return nil, 0, usagef("there is no local file %s, but there is %s: %s", name, path, order)
	case errors.Is(err, fs.ErrNotExist):
		return nil, 0, usagef("there is no local file %s", name)
	case err != nil:
		return nil, 0, usagef("%w", err)
	case info.IsDir():
		return nil, 0, usagef("%s is a directory: put its files one by one, or pipe an archive from tar", name)
	case info.Mode().IsRegular():
		size = info.Size()
	}
	in, err = a.openFile(name)
	return in, size, err
}

func checkEmpty(content io.Reader) error {
	switch _, err := io.CopyN(io.Discard, content, 1); err {
	case io.EOF:
		return nil
	case nil:
		return errors.New("--size is 0, but the content is not empty; nothing was stored")
	default:
		return fmt.Errorf("reading the content: %w", err)
	}
}

func isLocalFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// uploadFailure adds to an error what the user can do next. given means that they gave a size or a hash.
func uploadFailure(err error, continued, given, interrupted bool) error {
	var (
		p           *client.Problem
		u           *client.Unavailable
		id, outcome string
	)
	if errors.As(err, &p) {
		id, outcome = p.ID, p.Outcome
	} else if errors.As(err, &u) {
		id, outcome = u.ID, u.Outcome
	}
	if interrupted && u != nil {
		err = exit(exitUnavailable, errors.New("interrupted"))
	}
	switch code := fileProblemCode(err); {
	case outcome == client.Unknown:
		return fmt.Errorf("%w\nthe file may have been stored; to finish or find out, repeat the command within an hour with --id %s", err, id)
	case exitCode(err) == exitUnavailable:
		return fmt.Errorf("%w\nthe file is unchanged; to continue, repeat the command within an hour with --id %s", err, id)
	case code == "checksum_mismatch" && given, code == "upload_conflict" && given:
		return fmt.Errorf("%w\nnothing was stored; the source may have ended early", err)
	case continued && (code == "checksum_mismatch" || code == "upload_conflict" || code == "idempotency_key_reused"):
		return fmt.Errorf("%w\nthe path or the content differs from that of the earlier run, and nothing was stored: repeat the command without --id", err)
	}
	return err
}
