package services

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// filePageSize is the largest page that a node answers with.
const filePageSize = 1000

func fileCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("file", "Store and read a group's files", filePut(a), fileGet(a), fileList(a), fileRemove(a),
		fileUploads(a), fileCancel(a))
}

// filesCommand adds the connection's flags to c, and makes it run do on the files of the group in
// the first argument.
func filesCommand(a *cli.App, c *cobra.Command, do func(cmd *cobra.Command, files *client.Files, args []string) error) *cobra.Command {
	var conn cli.Connection
	conn.AddFlags(c)
	c.Flags().Lookup("timeout").Usage = "how long to wait without progress"
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		return do(cmd, cl.Files(args[0]), args)
	})
	return c
}

func fileSize(n int64) string { return humanize.IBytes(uint64(n)) }

func fileList(a *cli.App) *cobra.Command {
	var form cli.Format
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
			page, err := files.WholePage(cmd.Context(), o)
			if err != nil {
				return err
			}
			if err := showFilePage(a, form, page, o.After == ""); err != nil || page.Next == "" {
				return err
			}
			o.After = page.Next
		}
	})
	form.AddFlag(c)
	return c
}

// showFilePage prints one page at a time, because a group can have millions of files.
func showFilePage(a *cli.App, form cli.Format, page *client.FilePage, first bool) error {
	if form != cli.FormatTable {
		for _, f := range page.Files {
			if err := showFileRecord(a, form, f, ""); err != nil {
				return err
			}
		}
		return nil
	}
	const row = "%9s  %-20s  %-20s  %s\n"
	var text []byte
	fitted := cli.NewDataTable("SIZE", "MODIFIED", "EXPIRES", "PATH").Prefer("PATH")
	if first {
		text = fmt.Appendf(text, row, "SIZE", "MODIFIED", "EXPIRES", "PATH")
	}
	for _, f := range page.Files {
		expires := "-"
		if !f.Expires.IsZero() {
			expires = f.Expires.Format(time.RFC3339)
		}
		text = fmt.Appendf(text, row, fileSize(f.Size), f.Modified.Format(time.RFC3339), expires, cli.Plain(f.Path))
		fitted.Add(fileSize(f.Size), f.Modified.Format(time.RFC3339), expires, f.Path)
	}
	if a.CutsTables() { // each page has its own widths, and so its own headings
		if err := a.Show(form, nil, fitted.Write); err != nil {
			return err
		}
		text = nil
	}
	if page.Next == "" && page.Usage != nil {
		text = fmt.Appendf(text, "\n%s\n", cli.Plain(fileUsageText(page.Usage)))
	}
	_, err := a.Out.Write(text)
	return err
}

func fileUsageText(u *client.FileUsage) string {
	text := fmt.Sprintf("%s has %s with %s", cmp.Or(u.Folder, "the group"), cli.Counted(u.Files, "file"), fileSize(u.Bytes))
	if u.Uploads > 0 {
		text += fmt.Sprintf(", and %s with %s", cli.Counted(u.Uploads, "unfinished upload"), fileSize(u.UploadBytes))
	}
	if u.Quota > 0 {
		text += "; its quota is " + fileSize(u.Quota)
	}
	return text
}

// showFileRecord prints one of several results. line is its form for people.
func showFileRecord(a *cli.App, form cli.Format, record any, line string) error {
	if form == cli.FormatYAML {
		fmt.Fprintln(a.Out, "---") // each record is a document
	}
	return a.ShowValue(form, record, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, cli.Plain(line))
		return err
	})
}

func fileRemove(a *cli.App) *cobra.Command {
	var form cli.Format
	c := filesCommand(a, &cobra.Command{
		Use:   "remove GROUP (PATH... | --prefix PREFIX)",
		Short: "Remove files",
		Long: `Remove files one by one. A missing file is an error, but the others are still removed.

--prefix removes all files in a folder and below it, so clinic/1 spares clinic/10/a. The
command then shows its plan first. If it is interrupted, repeat it.`,
		Example: `  lockstep file remove shop invoices/7.pdf invoices/8.pdf
  lockstep file remove shop --prefix tenants/north/ --dry-run`,
		Args: cobra.MinimumNArgs(2),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		var missing error
		for i, path := range args[1:] {
			revision, err := files.Remove(cmd.Context(), path, client.RemoveFileOptions{})
			if err == nil {
				err = showFileRecord(a, form, map[string]any{"status": "removed", "path": path, "revision": revision}, "removed "+path)
			}
			switch left := len(args) - 2 - i; {
			case client.HasCode(err, "unknown_file"):
				fmt.Fprintf(a.Err, "lockstep: %s: %v\n", cli.Plain(path), err)
				missing = cli.Exit(cli.ExitRefused, nil)
			case err != nil && left > 0:
				return fmt.Errorf("%s: %w\nnot tried: the %s after it", path, err, cli.Counted(left, "path"))
			case err != nil:
				return fmt.Errorf("%s: %w", path, err)
			}
		}
		return missing
	})
	form.AddFlag(c)
	a.Destroys(c, cli.ConnectionOf(c), filesLost)
	addRemoval(a, c, "prefix", "remove all files in the folder `PREFIX` and below it", fileRemoval)
	return c
}

// filesLost lists the files that a removal names, without those that are known to be missing.
func filesLost(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
	var parts []string
	for _, path := range args[1:] {
		switch info, err := cl.Files(args[0]).Stat(ctx, path); {
		case err == nil:
			parts = append(parts, cli.Plain(path)+" ("+fileSize(info.Size)+")")
		case client.HasCode(err, "unknown_file"):
		case parts == nil:
			return nil // the removal reports it
		default:
			parts = append(parts, cli.Plain(path))
		}
	}
	if parts == nil {
		return nil
	}
	return &cli.Destruction{Does: "removes " + cli.Counted(len(parts), "file") + " of " + args[0], Parts: parts, Name: args[0]}
}
