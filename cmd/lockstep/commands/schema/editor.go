package schema

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/editor"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

func schemaEditor(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "editor",
		Short: "Print a JSON Schema with which editors complete and check your files",
		Long: `Print one JSON Schema for schemas, roles, policies and the tests of schemas and policies.
Editors with the YAML language server use it in files that begin with this line:

  # yaml-language-server: $schema=./lockstep.schema.json

It describes the fields of the newest language, so print it again after an upgrade.
It doesn't check names and expressions: lockstep schema check does.`,
		Example: `  lockstep schema editor > lockstep.schema.json`,
		Args:    cobra.NoArgs,
		RunE: a.Runs(func(*cobra.Command, []string) error {
			described, err := editor.JSONSchema()
			if err == nil {
				_, err = a.Out.Write(described)
			}
			return err
		}),
	}
}

const afterInit = `  lockstep schema test tests.yaml
  lockstep dev --group app --schema schema.yaml --data .lockstep

Then, in another terminal:
  lockstep tx app sign_up id=ann fee=19.99
  lockstep schedule run app monthly
  lockstep sql app "select * from invoices"
`

func initCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "init [FOLDER]",
		Short: "Write a small project to start from",
		Long: `Write schema.yaml, tests.yaml and lockstep.schema.json (see lockstep schema editor) into
a folder, by default the current one. If any of them exists, nothing is written.`,
		Example: `  lockstep init billing`,
		Args:    cobra.MaximumNArgs(1),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			folder := "."
			if len(args) > 0 {
				folder = args[0]
			}
			if folder == "" {
				return cli.Usagef("the name of the folder is empty")
			}
			written, err := writeProject(folder)
			if err != nil {
				return err
			}
			for _, name := range written {
				fmt.Fprintln(a.Out, "wrote", cli.Plain(name))
			}
			fmt.Fprintln(a.Out, "\nNext, run the tests and start a cluster:")
			if folder != "." {
				fmt.Fprintln(a.Out, " ", cli.Plain(cli.CommandLine("cd", folder)))
			}
			_, err = fmt.Fprint(a.Out, afterInit)
			return err
		}),
	}
}

// writeProject writes all files or none, and returns their names.
func writeProject(folder string) (written []string, err error) {
	files, err := editor.Project()
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		name := filepath.Join(folder, f.Name)
		if _, err := os.Lstat(name); err == nil {
			return nil, cli.Usagef("%s exists already, so nothing was written; name another folder", name)
		}
	}
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, cli.Usagef("%v; name another folder", err)
	}
	for _, f := range files {
		name := filepath.Join(folder, f.Name)
		if err := outfile.WriteNew(name, f.Content, outfile.Public); err != nil {
			for _, name := range written {
				_ = system.Remove(name) // the first error says what is wrong
			}
			return nil, err
		}
		written = append(written, name)
	}
	return written, nil
}
