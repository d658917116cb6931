package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/txlog/outfile"
)

// testFlags are shared by "schema test" and "policy test".
type testFlags struct {
	form            format
	pattern, junit  string
	update, verbose bool
}

func (f *testFlags) add(c *cobra.Command) {
	f.form.flag(c)
	c.Flags().StringVar(&f.pattern, "run", "", "only tests whose name matches this `REGEX`")
	c.Flags().BoolVar(&f.update, "update", false, "replace the expectations in the files with the actual results")
	c.Flags().BoolVarP(&f.verbose, "verbose", "v", false, "also list passing tests")
	c.Flags().StringVar(&f.junit, "junit", "", "also write the report to this `FILE` in JUnit format")
}

// filter compiles --run. It returns nil if the flag is not set.
func (f *testFlags) filter() (*regexp.Regexp, error) {
	if f.pattern == "" {
		return nil, nil
	}
	re, err := regexp.Compile(f.pattern)
	if err != nil {
		return nil, usagef("--run: %w", err)
	}
	return re, nil
}

// runTestFiles continues after unreadable and malformed files, so that one run reports all of
// them. bad has the errors from finding the files.
func runTestFiles(runFile func(path string) error, files []string, bad []error) error {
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
		return exit(exitUsage, errors.Join(bad...))
	}
	return nil
}

func writeJUnit(path string, report *testfile.Report) error {
	if path == "" {
		return nil
	}
	f, err := outfile.Create(path, outfile.Public)
	if err != nil {
		return err
	}
	defer f.Discard()
	if err := report.JUnit(f); err != nil {
		return err
	}
	return f.Commit()
}

// failures returns an error if a test failed.
func failures(r *testfile.Report) error {
	switch {
	case r.Failed == 1:
		return exit(exitRefused, errors.New("a test failed"))
	case r.Failed > 0:
		return exit(exitRefused, fmt.Errorf("%d tests failed", r.Failed))
	}
	return nil
}
