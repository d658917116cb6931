package schema

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/txlog/outfile"
)

func schemaFmt(a *cli.App) *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "fmt FILE...",
		Short: "Rewrite the steps of procedures as text",
		Long: `Rewrite the steps and the return of each procedure as its body, and list the files that
change. FILE may be a schema's folder. This needs no server.

Comments, existing bodies and the rest of each file stay as they are. So does a procedure
that can't be rewritten safely; a note names it. Constants and white space get one
spelling, so the next schema apply may list a procedure as changed.`,
		Example: `  lockstep schema fmt schema.yaml
  lockstep schema fmt --check schema/`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			var failed error
			changes := false
			for _, name := range args {
				changed, err := formatSchema(a, name, check)
				changes, failed = changes || changed, errors.Join(failed, err)
			}
			if failed == nil && check && changes {
				return cli.Exit(cli.ExitRefused, nil)
			}
			return failed
		}),
	}
	c.Flags().BoolVar(&check, "check", false, "write nothing, and exit with 1 if a file would change")
	return c
}

// formatSchema rewrites a file, or those of a folder. A mistake in one doesn't stop the others.
func formatSchema(a *cli.App, name string, check bool) (changed bool, failed error) {
	if name == "-" {
		return false, cli.Usagef("standard input can't be rewritten: name a file or a folder")
	}
	texts, err := schemafile.Files(name)
	if err != nil {
		return false, cli.Usagef("%w", err)
	}
	for _, file := range slices.Sorted(maps.Keys(texts)) {
		path := schemafile.Path(name, file)
		text, left, err := schemafile.Format(path, texts[file])
		for _, why := range left {
			fmt.Fprintln(a.Err, "note:", cli.Plain(why.Error()))
		}
		switch {
		case file != "" && errors.Is(err, schemafile.ErrJSON): // otherwise such a folder could never pass
			fmt.Fprintln(a.Err, "note:", cli.Plain(err.Error()))
			continue
		case err == nil && text == texts[file]:
			continue
		case err == nil && !check:
			err = replace(path, text)
		}
		if failed = errors.Join(failed, err); err == nil {
			changed = true
			fmt.Fprintln(a.Out, cli.Plain(path))
		}
	}
	return changed, failed
}

// replace refuses names like /dev/stdin, which would get the text appended.
func replace(path, text string) error {
	f, err := outfile.Create(path, outfile.Public)
	if err != nil {
		return err
	}
	defer f.Discard()
	if f.InPlace() {
		return cli.Usagef("%s can't be rewritten: name an ordinary file or a folder", path)
	}
	// Windows programs need the byte order mark that reading has removed. UTF-16 becomes UTF-8.
	if old, _ := os.ReadFile(path); bytes.HasPrefix(old, []byte("\ufeff")) || !utf8.Valid(old) {
		text = "\ufeff" + text
	}
	if _, err := f.Write([]byte(text)); err != nil {
		return err
	}
	return f.Commit()
}
