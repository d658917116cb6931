package schema

import (
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/editor"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

const afterInit = `  lockstep schema test tests.yaml
  lockstep dev --group app --schema schema.yaml --data .lockstep

Then, in another terminal:
  lockstep tx app sign_up id=ann fee=19.99
  lockstep schedule run app monthly
  lockstep sql app "select * from invoices"
`

const afterInitWeb = `
To build and run the web server, with the folder of Lockstep's source in place of ../lockstep:
  go work init ./web ../lockstep
  lockstep schema types --file schema.yaml --lang go --out web/schema/schema.go
  go build -o bin/ ./web
  LOCKSTEP_SERVER=127.0.0.1:7400 bin/web
`

//go:embed starter
var starter embed.FS

// extras are the files that a project can do without. Their sources have other names, so that Git
// and Go don't take them for files of this repository.
var extras = []struct{ name, source string }{
	{".gitignore", "gitignore"},
	{"role.yaml", "role.yaml"},
	{"web/go.mod", "go.mod.txt"}, // a module of its own doesn't disturb one around it
	{"web/main.go", "main.go.txt"},
	{"web/routes.go", "routes.go.txt"},
}

func initCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "init [FOLDER]",
		Short: "Write a small project to start from",
		Long: `Write schema.yaml, tests.yaml and lockstep.schema.json (see lockstep schema editor) into
a folder, by default the current one. If any of them exists, nothing is written.

Also write .gitignore, a small Go web server in the folder web, and its role in role.yaml.
If one of these three exists, it is kept as it is.`,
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
			written, kept, err := writeProject(folder)
			if err != nil {
				return err
			}
			for _, name := range written {
				fmt.Fprintln(a.Out, "wrote", cli.Plain(name))
			}
			for _, name := range kept {
				fmt.Fprintf(a.Out, "kept %s, which exists already\n", cli.Plain(filepath.Join(folder, name)))
			}
			if slices.Contains(kept, ".gitignore") {
				fmt.Fprintln(a.Out, "Add .lockstep/, *.token and *.key to .gitignore, so that you commit no data or secrets.")
			}
			fmt.Fprintln(a.Out, "\nNext, run the tests and start a cluster:")
			if folder != "." {
				fmt.Fprintln(a.Out, " ", cli.Plain(cli.CommandLine("cd", folder)))
			}
			next := afterInit
			if !slices.Contains(kept, "web") {
				next += afterInitWeb
			}
			_, err = fmt.Fprint(a.Out, next)
			return err
		}),
	}
}

// writeProject writes all files or none, and returns their paths and the names of the extras that it kept.
func writeProject(folder string) (written, kept []string, err error) {
	files, err := editor.Project()
	if err != nil {
		return nil, nil, err
	}
	for _, f := range files {
		name := filepath.Join(folder, f.Name)
		if _, err := os.Lstat(name); err == nil {
			return nil, nil, cli.Usagef("%s exists already, so nothing was written; name another folder", name)
		}
	}
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, nil, cli.Usagef("%v; name another folder", err)
	}
	missing, kept, err := missingExtras(folder)
	if err != nil {
		return nil, nil, err
	}
	for _, f := range append(files, missing...) {
		name := filepath.Join(folder, f.Name)
		err := os.MkdirAll(filepath.Dir(name), 0o777)
		if err == nil {
			err = outfile.WriteNew(name, f.Content, outfile.Public)
		}
		if err != nil {
			for _, name := range written {
				_ = system.Remove(name) // the first error says what is wrong
			}
			if !slices.Contains(kept, "web") {
				_ = system.Remove(filepath.Join(folder, "web")) // or the next attempt would keep it
			}
			return nil, nil, err
		}
		written = append(written, name)
	}
	return written, kept, nil
}

// missingExtras returns the extras to write, and the names that are taken. It adds nothing to an
// existing subfolder, which may hold another program.
func missingExtras(folder string) (missing []editor.File, kept []string, err error) {
	for _, extra := range extras {
		top, _, _ := strings.Cut(extra.name, "/")
		if _, err := os.Lstat(filepath.Join(folder, top)); err == nil {
			kept = append(kept, top)
			continue
		}
		content, err := starter.ReadFile("starter/" + extra.source)
		if err != nil {
			return nil, nil, err
		}
		missing = append(missing, editor.File{Name: extra.name, Content: content})
	}
	return missing, slices.Compact(kept), nil
}
