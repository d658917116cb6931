package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// filePageSize is the largest page that a node answers with.
const filePageSize = 1000

func fileCommand(a *app) *cobra.Command {
	return a.parentCommand("file", "Store and read a group's files", filePut(a), fileGet(a), fileList(a), fileRemove(a),
		fileUploads(a), fileCancel(a))
}

// filesCommand adds the connection's flags to c, and makes it run do on the files of the group in
// the first argument.
func filesCommand(a *app, c *cobra.Command, do func(cmd *cobra.Command, files *client.Files, args []string) error) *cobra.Command {
	return filesCommandOn(a, new(connection), c, do)
}

func filesCommandOn(a *app, conn *connection, c *cobra.Command, do func(cmd *cobra.Command, files *client.Files, args []string) error) *cobra.Command {
	conn.flags(c)
	c.Flags().Lookup("timeout").Usage = "how long to wait without progress"
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		cl, err := conn.client()
		if err != nil {
			return err
		}
		defer cl.Close()
		return do(cmd, cl.Files(args[0]), args)
	})
	return c
}

func fileSize(n int64) string { return humanize.IBytes(uint64(n)) }

// fileProblemCode returns the code of a problem, or "" for another error.
func fileProblemCode(err error) string {
	var p *client.Problem
	if errors.As(err, &p) {
		return p.Code
	}
	return ""
}

func fileList(a *app) *cobra.Command {
	var form format
	c := filesCommand(a, &cobra.Command{
		Use:   "list GROUP [PREFIX]",
		Short: "List files, and the space that they use",
		Long: `List all files whose paths begin with PREFIX. The last line has the usage of the prefix's
folder, or else of the group. With -o json each file is one line, and there is no usage.`,
		Example: `  lockstep file list shop
  lockstep file list shop invoices/ -o json`,
		Args: cobra.RangeArgs(1, 2),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		o := client.ListFilesOptions{PageSize: filePageSize}
		if len(args) == 2 {
			o.Prefix = args[1]
		}
		for {
			page, err := files.Page(cmd.Context(), o)
			if err != nil {
				return err
			}
			if err := showFilePage(a, form, page, o.After == ""); err != nil || page.Next == "" {
				return err
			}
			o.After = page.Next
		}
	})
	form.flag(c)
	return c
}

// showFilePage prints one page at a time, because a group can have millions of files.
func showFilePage(a *app, form format, page *client.FilePage, first bool) error {
	if form != formatTable {
		for _, f := range page.Files {
			if err := showFileRecord(a, form, f, ""); err != nil {
				return err
			}
		}
		return nil
	}
	const row = "%9s  %-20s  %-20s  %s\n"
	var text []byte
	if first {
		text = fmt.Appendf(text, row, "SIZE", "MODIFIED", "EXPIRES", "PATH")
	}
	for _, f := range page.Files {
		expires := "-"
		if !f.Expires.IsZero() {
			expires = f.Expires.Format(time.RFC3339)
		}
		text = fmt.Appendf(text, row, fileSize(f.Size), f.Modified.Format(time.RFC3339), expires, plain(f.Path))
	}
	if page.Next == "" && page.Usage != nil {
		text = fmt.Appendf(text, "\n%s\n", plain(fileUsageText(page.Usage)))
	}
	_, err := a.out.Write(text)
	return err
}

func fileUsageText(u *client.FileUsage) string {
	text := fmt.Sprintf("%s has %s with %s", cmp.Or(u.Folder, "the group"), counted(uint64(u.Files), "file"), fileSize(u.Bytes))
	if u.Uploads > 0 {
		text += fmt.Sprintf(", and %s with %s", counted(uint64(u.Uploads), "unfinished upload"), fileSize(u.UploadBytes))
	}
	if u.Quota > 0 {
		text += "; its quota is " + fileSize(u.Quota)
	}
	return text
}

// showFileRecord prints one of several results. line is its form for people.
func showFileRecord(a *app, form format, record any, line string) error {
	if form == formatYAML {
		fmt.Fprintln(a.out, "---") // each record is a document
	}
	return a.showValue(form, record, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, plain(line))
		return err
	})
}

func fileRemove(a *app) *cobra.Command {
	var form format
	var conn connection
	c := filesCommandOn(a, &conn, &cobra.Command{
		Use:     "remove GROUP PATH...",
		Short:   "Remove files",
		Long:    `Remove files one by one. A missing file is an error, but the others are still removed.`,
		Example: `  lockstep file remove shop invoices/7.pdf invoices/8.pdf`,
		Args:    cobra.MinimumNArgs(2),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		var missing error
		for i, path := range args[1:] {
			revision, err := files.Remove(cmd.Context(), path, client.RemoveFileOptions{})
			if err == nil {
				err = showFileRecord(a, form, map[string]any{"status": "removed", "path": path, "revision": revision}, "removed "+path)
			}
			switch left := len(args) - 2 - i; {
			case fileProblemCode(err) == "unknown_file":
				fmt.Fprintf(a.err, "lockstep: %s: %v\n", plain(path), err)
				missing = exit(exitRefused, nil)
			case err != nil && left > 0:
				return fmt.Errorf("%s: %w\nnot tried: the %s after it", path, err, counted(uint64(left), "path"))
			case err != nil:
				return fmt.Errorf("%s: %w", path, err)
			}
		}
		return missing
	})
	form.flag(c)
	a.destroys(c, &conn, filesLost)
	return c
}

// filesLost lists the files that a removal names, without those that are known to be missing.
func filesLost(ctx context.Context, cl *client.Client, args []string) *destruction {
	var parts []string
	for _, path := range args[1:] {
		switch info, err := cl.Files(args[0]).Stat(ctx, path); {
		case err == nil:
			parts = append(parts, plain(path)+" ("+fileSize(info.Size)+")")
		case fileProblemCode(err) == "unknown_file":
		case parts == nil:
			return nil // the removal reports it
		default:
			parts = append(parts, plain(path))
		}
	}
	if parts == nil {
		return nil
	}
	return &destruction{does: "removes " + counted(uint64(len(parts)), "file") + " of " + args[0], parts: parts, name: args[0]}
}
