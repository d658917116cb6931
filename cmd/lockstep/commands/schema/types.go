package schema

import (
	"bytes"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/cmd/lockstep/typegen"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/txlog/outfile"
)

// typesOptions are the flags of schema types.
type typesOptions struct {
	conn                     cli.Connection
	language, file, out, pkg string
	timestamps               string
	check                    bool
}

func schemaTypes(a *cli.App) *cobra.Command {
	var o typesOptions
	c := &cobra.Command{
		Use:   "types {GROUP | --file FILE} --lang ts|python|go|drizzle|drizzle-1",
		Short: "Generate typed code for a schema",
		Long: `Generate typed functions for the procedures, tables and topics of a group, for the
TypeScript, Python or Go client. Procedures that only read are sent as queries.
drizzle describes the tables and their relations for Drizzle 0.45, and drizzle-1 for version 1.
Their timestamps are Dates, or text with --timestamps string.

With --file, the schema comes from a file, and no cluster is needed. The code doesn't
contain the group's name, so it serves all groups that have the schema.

--check writes nothing. Its exit code is 1 if the file of --out is missing or outdated.`,
		Example: `  lockstep schema types bank --lang ts --out bank.ts
  lockstep schema types bank --lang drizzle --out tables.ts
  lockstep schema types bank --lang go --package bank --out bank/bank.go
  lockstep schema types --file schema.yaml --lang python --out bank.py --check`,
		Args: cobra.MaximumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if err := o.validate(cmd, args); err != nil {
				return err
			}
			if o.language == "go" && !cmd.Flags().Changed("package") {
				o.pkg = packageOfFile(o.out)
			}
			code, err := generateTypes(a, cmd, args, &o)
			switch {
			case err != nil:
				return err
			case o.check:
				return checkTypes(a, o.out, code, typesCommandLine(cmd, args))
			case o.out == "" || cli.IsOutput(o.out):
				_, err = a.Out.Write(code)
				return err
			}
			return writeTypes("--out", o.out, code)
		}),
	}
	o.conn.AddFlags(c)
	c.Flags().StringVar(&o.language, "lang", "", "the `LANGUAGE` to generate: "+languageNames)
	c.Flags().StringVarP(&o.file, "file", "f", "", "read the schema from `FILE` instead of a group (- is standard input)")
	c.Flags().StringVar(&o.out, "out", "", "write the code to `FILE` (default: standard output)")
	c.Flags().StringVar(&o.pkg, "package", "", "the `NAME` of the Go package (default: that of the file of --out, or schema)")
	c.Flags().StringVar(&o.timestamps, "timestamps", "date", "the `TYPE` of timestamps in Drizzle: date or string")
	c.Flags().BoolVar(&o.check, "check", false, "only check that the file of --out is up to date")
	return c
}

const languageNames = "ts, python, go, drizzle or drizzle-1"

// writtenIn has the language of the file for each value of --lang.
var writtenIn = map[string]string{"ts": "ts", "python": "python", "go": "go", "drizzle": "ts", "drizzle-1": "ts"}

var languageOfExtension = map[string]string{".ts": "ts", ".mts": "ts", ".cts": "ts", ".tsx": "ts", ".py": "python", ".go": "go"}

// packageOfFile returns the package of an existing Go file, so that generating it again doesn't rename it.
func packageOfFile(name string) string {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && !cli.IsOutput(name) {
		if file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly); err == nil {
			return file.Name.Name
		}
	}
	return "schema"
}

func (o *typesOptions) validate(cmd *cobra.Command, args []string) error {
	ofOut := languageOfExtension[filepath.Ext(o.out)]
	isDrizzle := o.language == "drizzle" || o.language == "drizzle-1"
	switch {
	case (len(args) == 0) == (o.file == ""):
		return cli.Usagef("give either a group, or a schema with --file")
	case len(args) == 1 && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(args[0])):
		return cli.Usagef("%s looks like a file, not a group: use --file %[1]s", args[0])
	case o.language == "":
		return cli.Usagef("--lang is missing: use %s", languageNames)
	case writtenIn[o.language] == "":
		return cli.Usagef("--lang: unknown language %q: use %s", o.language, languageNames)
	case o.language != "go" && cmd.Flags().Changed("package"):
		return cli.Usagef("--package is only for --lang go")
	case !isDrizzle && cmd.Flags().Changed("timestamps"):
		return cli.Usagef("--timestamps is only for --lang drizzle and drizzle-1")
	case o.timestamps != "date" && o.timestamps != "string":
		return cli.Usagef("--timestamps: unknown type %q: use date or string", o.timestamps)
	case ofOut != "" && ofOut != writtenIn[o.language]:
		return cli.Usagef("--out: %s is a file for --lang %s, not %s: change one of them", o.out, ofOut, o.language)
	case cmd.Flags().Changed("package") && !typegen.IsGoPackage(o.pkg):
		return cli.Usagef("--package: %q is not a name for a Go package: use one like bank", o.pkg)
	case o.check && (o.out == "" || cli.IsOutput(o.out)):
		return cli.Usagef("--check needs the file to check: add --out FILE")
	}
	return nil
}

func generateTypes(a *cli.App, cmd *cobra.Command, args []string, o *typesOptions) (code []byte, err error) {
	var doc []byte
	if o.file != "" {
		doc, err = typedSchemaOfFile(a, o.file)
	} else {
		doc, err = typedSchemaOfGroup(a, cmd, &o.conn, args[0])
	}
	if err != nil {
		return nil, err
	}
	s, err := typegen.Read(doc)
	if err != nil {
		return nil, err
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(a.Err, "lockstep: warning: %s\n", warning)
	}
	drizzle := typegen.DrizzleOptions{StringTimestamps: o.timestamps == "string"}
	switch o.language {
	case "ts":
		return s.TypeScript(), nil
	case "python":
		return s.Python(), nil
	case "drizzle":
		return s.Drizzle(typegen.Drizzle0, drizzle), nil
	case "drizzle-1":
		return s.Drizzle(typegen.Drizzle1, drizzle), nil
	}
	return s.Go(o.pkg)
}

func typedSchemaOfGroup(a *cli.App, cmd *cobra.Command, conn *cli.Connection, group string) ([]byte, error) {
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return nil, err
	}
	defer release()
	defer a.Waiting("asking for the schema")()
	s, err := cl.TypedSchema(ctx, group)
	if err != nil {
		return nil, err
	}
	return s.Document, nil
}

// typedSchemaOfFile returns the document that a new group with this schema would send.
func typedSchemaOfFile(a *cli.App, file string) ([]byte, error) {
	src, err := a.Schema(file)
	if err != nil {
		return nil, err
	}
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("making the language's environment: %w", err)
	}
	compiled, problems := schemachange.Build(env, nil, src)
	if len(problems) > 0 {
		return nil, cli.Exit(cli.ExitRefused, cli.ProblemsOf(file, problems))
	}
	doc := compiled.AppendDerived([]byte(`{"` + schema.Derived + `":`))
	rest := compiled.Doc.Canonical()[len("{"):]
	if len(rest) > len("}") {
		doc = append(doc, ',')
	}
	return append(doc, rest...), nil
}

// checkTypes ignores the line ends, because Git may change them in a checkout.
func checkTypes(a *cli.App, name string, code []byte, remedy string) error {
	present, err := os.ReadFile(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s is missing; run: %s", name, remedy)
	case err != nil:
		return cli.Usagef("--out: %w", err)
	case !bytes.Equal(bytes.ReplaceAll(present, []byte("\r\n"), []byte("\n")), code):
		return fmt.Errorf("%s is outdated; run: %s", name, remedy)
	}
	_, err = fmt.Fprintf(a.Out, "%s: up to date\n", name)
	return err
}

// writeTypes never replaces a file that a person wrote. It leaves an equal file alone, so that
// build tools see no change.
func writeTypes(flag, name string, code []byte) error {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		switch present, err := os.ReadFile(name); {
		case err != nil:
			return cli.Usagef("%s: %w", flag, err)
		case bytes.Equal(present, code):
			return nil
		case !bytes.Contains(present, []byte(typegen.Header)):
			return cli.Usagef("%s: %s was not generated by this command: choose another file, or remove it first", flag, name)
		}
	}
	err := os.MkdirAll(filepath.Dir(name), 0o777)
	if err == nil {
		err = outfile.Write(name, code, outfile.Public)
	}
	if err != nil {
		return cli.Usagef("%s: %w", flag, err)
	}
	return nil
}

// typesCommandLine returns the command that writes the file. It has no token, because CI logs it.
func typesCommandLine(cmd *cobra.Command, args []string) string {
	words := append(strings.Fields(cmd.CommandPath()), args...)
	repeated := []string{"file", "lang", "package", "timestamps", "out", "context", "server", "cacert", "cert", "key", "token-file"}
	for _, name := range repeated {
		if flag := cmd.Flag(name); flag.Changed {
			words = append(words, "--"+name, flag.Value.String())
		}
	}
	return cli.CommandLine(words...)
}
