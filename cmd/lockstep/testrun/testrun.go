package testrun

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/txlog/outfile"
)

// Flags are shared by "schema test" and "policy test".
type Flags struct {
	Form            cli.Format
	Update, Verbose bool
	pattern, junit  string
}

// Add adds the flags to a command.
func (f *Flags) Add(c *cobra.Command) {
	f.Form.AddFlag(c)
	c.Flags().StringVar(&f.pattern, "run", "", "only tests whose name matches this `REGEX`")
	c.Flags().BoolVar(&f.Update, "update", false, "replace the expectations in the files with the actual results")
	c.Flags().BoolVarP(&f.Verbose, "verbose", "v", false, "also list passing tests")
	c.Flags().StringVar(&f.junit, "junit", "", "also write the report to this `FILE` in JUnit format")
}

// Filter compiles --run. It returns nil if the flag is not set.
func (f *Flags) Filter() (*regexp.Regexp, error) {
	if f.pattern == "" {
		return nil, nil
	}
	re, err := regexp.Compile(f.pattern)
	if err != nil {
		return nil, cli.Usagef("--run: %w", err)
	}
	return re, nil
}

// Files calls runFile for the named files, and for the tests of a kind in the named folders. It
// continues after unreadable and malformed ones, so that one run reports all of them.
func Files(runFile func(path string) error, kind Kind, args []string) error {
	files, bad := kind.find(args)
	for _, path := range files {
		var malformed *testfile.BadFile
		switch err := runFile(path); {
		case errors.As(err, &malformed), errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
			bad = append(bad, err)
		case err != nil:
			return err
		}
	}
	if bad != nil {
		return cli.Exit(cli.ExitUsage, errors.Join(bad...))
	}
	return nil
}

// WriteJUnit writes the file of --junit, if there is one.
func (f *Flags) WriteJUnit(report *testfile.Report) error {
	if f.junit == "" {
		return nil
	}
	out, err := outfile.Create(f.junit, outfile.Public)
	if err != nil {
		return err
	}
	defer out.Discard()
	if err := report.JUnit(out); err != nil {
		return err
	}
	return out.Commit()
}

// Failures returns an error if a test failed.
func Failures(r *testfile.Report) error {
	switch {
	case r.Failed == 1:
		return cli.Exit(cli.ExitRefused, errors.New("a test failed"))
	case r.Failed > 0:
		return cli.Exit(cli.ExitRefused, fmt.Errorf("%d tests failed", r.Failed))
	}
	return nil
}
