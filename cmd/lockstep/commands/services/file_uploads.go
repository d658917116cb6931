package services

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func fileUploads(a *cli.App) *cobra.Command {
	var form cli.Format
	c := filesCommand(a, &cobra.Command{
		Use:   "uploads GROUP [PREFIX]",
		Short: "List unfinished uploads",
		Long: `List the unfinished uploads to the paths that begin with PREFIX and that you may write.
They count against the quotas until they finish, expire or are cancelled.`,
		Example: `  lockstep file uploads shop invoices/`,
		Args:    cobra.RangeArgs(1, 2),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		const row = "%9s  %-20s  %-12s  %-24s  %s"
		var count, bytes int64
		fits := form == cli.FormatTable && a.CutsTables()
		table := cli.NewDataTable("RECEIVED", "EXPIRES", "OWNER", "ID", "PATH").Prefer("PATH", "RECEIVED", "ID")
		o := client.ListUploadsOptions{PageSize: filePageSize}
		if len(args) == 2 {
			o.Prefix = args[1]
		}
		for u, err := range files.Uploads(cmd.Context(), o) {
			if err != nil {
				return err
			}
			if count == 0 && form == cli.FormatTable && !fits {
				fmt.Fprintf(a.Out, row+"\n", "RECEIVED", "EXPIRES", "OWNER", "ID", "PATH")
			}
			count, bytes = count+1, bytes+u.Received
			if fits {
				table.Add(fileSize(u.Received), u.Expires.Format(time.RFC3339), cmp.Or(u.Owner, "-"), u.ID, u.Path)
				continue
			}
			line := fmt.Sprintf(row, fileSize(u.Received), u.Expires.Format(time.RFC3339), cmp.Or(u.Owner, "-"), u.ID, u.Path)
			if err := showFileRecord(a, form, u, line); err != nil {
				return err
			}
		}
		if fits && count > 0 {
			if err := a.Show(form, nil, table.Write); err != nil {
				return err
			}
		}
		if form == cli.FormatTable {
			fmt.Fprintf(a.Out, "%s with %s\n", cli.Counted(count, "unfinished upload"), fileSize(bytes))
		}
		return nil
	})
	form.AddFlag(c)
	return c
}

func fileCancel(a *cli.App) *cobra.Command {
	var (
		form cli.Format
		id   string
	)
	c := filesCommand(a, &cobra.Command{
		Use:   "cancel GROUP PATH",
		Short: "Cancel the unfinished uploads to a path",
		Long: `Delete the unfinished uploads of all callers to PATH, and free their room. An upload that is
still running fails. A file at PATH stays as it is.`,
		Example: `  lockstep file cancel shop invoices/7.pdf`,
		Args:    cobra.ExactArgs(2),
	}, func(cmd *cobra.Command, files *client.Files, args []string) error {
		if cmd.Flags().Changed("id") && id == "" {
			return cli.Usagef("--id: give it a value, or leave it out")
		}
		return cancelUploads(a, cmd, form, files, args[0], args[1], id)
	})
	form.AddFlag(c)
	c.Flags().StringVar(&id, "id", "", "only cancel the upload with this `ID`")
	return c
}

// cancelUploads continues after a refusal, because an older format refuses only those of other callers.
func cancelUploads(a *cli.App, cmd *cobra.Command, form cli.Format, files *client.Files, group, path, id string) error {
	var refused error
	none := true
	for u, err := range files.Uploads(cmd.Context(), client.ListUploadsOptions{Prefix: path, PageSize: filePageSize}) {
		if err != nil {
			return err
		}
		if u.Path != path || id != "" && u.ID != id {
			continue
		}
		none = false
		found, err := files.CancelUpload(cmd.Context(), path, u.ID, client.CancelUploadOptions{Owner: &u.Owner})
		if client.HasCode(err, "invalid") {
			refused = errors.Join(refused, fmt.Errorf("the upload %s: %w", u.ID, err))
			continue
		} else if err != nil {
			return err
		}
		status, line := "cancelled", fmt.Sprintf("cancelled %s: %s of %s", u.ID, fileSize(u.Received), path)
		if !found {
			status, line = "absent", u.ID+" has ended already"
		}
		if err := showFileRecord(a, form, map[string]any{"status": status, "path": path, "id": u.ID, "owner": u.Owner}, line); err != nil {
			return err
		}
	}
	if none {
		return fmt.Errorf("there is no such upload to %s; lockstep file uploads %s lists the unfinished ones", cli.Plain(path), group)
	}
	return refused
}
