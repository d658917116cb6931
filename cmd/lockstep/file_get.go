package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"lockstep/router/client"
	"lockstep/txlog/outfile"
)

func fileGet(a *app) *cobra.Command {
	return filesCommand(a, &cobra.Command{
		Use:   "get GROUP PATH [FILE|-]",
		Short: "Write a file to a local file, or to standard output",
		Long: `Write PATH to FILE, or else to standard output. If a node fails, the download continues at
another. FILE appears or changes only when the SHA-256 is verified, and only its owner can
read it. A pipe gets the data at once, so check the exit code. A terminal gets only text.`,
		Example: `  lockstep file get shop invoices/7.pdf 7.pdf
  lockstep file get shop logs/monday.tar.gz | tar xz`,
		Args: cobra.RangeArgs(2, 3),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		path, name := args[1], append(args, "-")[2]
		if info, err := os.Stat(name); name == "" || name != "-" && err == nil && info.IsDir() {
			return usagef("%q is a directory: name the file too, such as %s", name, filepath.Join(name, filepath.Base(path)))
		}
		to, err := a.outFile(name, outfile.Create)
		if err != nil {
			return usagef("can't write %s: %w", name, err)
		}
		defer to.Discard()
		ctx := cmd.Context()
		if !to.InPlace() { // the partial file must be removed; a write to a pipe can't be cancelled
			var release func()
			ctx, release = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			defer release()
		}
		switch err := downloadFile(ctx, a, files, path, to, isOutput(name) && isInteractive(a.out)); {
		case err == nil:
			return to.Commit()
		case ctx.Err() != nil:
			return exit(exitUnavailable, fmt.Errorf("interrupted: %s is unchanged", name))
		case fileProblemCode(err) == "unknown_file" && name != "-":
			if _, other := files.Stat(ctx, name); other == nil {
				return usagef("the group has no file %s, but it has %s: the order is GROUP PATH FILE", path, name)
			}
			fallthrough
		default:
			return fmt.Errorf("%s: %w", path, err)
		}
	})
}

func downloadFile(ctx context.Context, a *app, files *client.Files, path string, to io.Writer, terminal bool) error {
	r, err := files.Get(ctx, path, client.GetFileOptions{})
	if err != nil {
		return err
	}
	defer r.Close()
	if terminal {
		_, err = io.Copy(&textOnly{to: to}, r)
		return err
	}
	meter := newFileMeter(path, r.Info.Size)
	defer showFileProgress(a, meter)()
	_, err = io.Copy(io.MultiWriter(to, meter), r)
	return err
}

// textOnly refuses binary data. It writes whole characters, so that the escaper recognises them.
type textOnly struct {
	to      io.Writer
	pending []byte
}

func (w *textOnly) Write(p []byte) (int, error) {
	text := append(w.pending, p...)
	end := 0
	for utf8.FullRune(text[end:]) {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	if !utf8.Valid(text[:end]) || bytes.IndexByte(text, 0) >= 0 {
		return 0, usagef("it is binary data, which would garble the terminal: name a FILE, or use a pipe")
	}
	w.pending = text[end:]
	_, err := w.to.Write(text[:end])
	return len(p), err
}
