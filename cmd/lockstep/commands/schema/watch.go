package schema

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/cmd/lockstep/schematest"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/cmd/lockstep/testrun"
)

// reapplyEvery is the pause between attempts to apply a schema to a cluster that is unavailable.
const reapplyEvery = 3 * time.Second

// watcher does for each save what schema apply, schema test and schema types do.
type watcher struct {
	a        *cli.App
	project  dev.Project
	cluster  *dev.Cluster
	keyboard dev.Keyboard

	doc     []byte // as it was last read
	invalid bool   // doc doesn't compile, so its tests would only repeat the mistakes
	waiting bool   // doc is to be sent again, because the cluster was unavailable
	failure error  // of the output
}

// watchStep is the result of one step. Programs get it as a line of JSON.
type watchStep struct {
	Step   string           `json:"step"` // schema, tests or types
	OK     bool             `json:"ok"`
	Status string           `json:"status"`
	Detail string           `json:"detail"` // what people see
	File   string           `json:"file,omitempty"`
	Errors []finding        `json:"errors,omitempty"`
	Plan   json.RawMessage  `json:"plan,omitempty"`
	Tests  *testfile.Report `json:"tests,omitempty"`
}

// Watch returns what lockstep dev --watch runs. It refuses paths that are surely wrong.
func Watch(a *cli.App, p dev.Project) (dev.Follower, error) {
	if info, err := os.Stat(p.Schema); err != nil {
		return nil, cli.Usagef("--schema: %w", err)
	} else if !info.IsDir() && !info.Mode().IsRegular() {
		return nil, cli.Usagef("--schema: %s can't be watched: name a file or a folder", p.Schema)
	}
	for _, path := range p.Tests {
		if _, err := os.Stat(path); err != nil {
			return nil, cli.Usagef("--tests: %w", err)
		}
	}
	for _, path := range p.Types {
		if languageOfExtension[filepath.Ext(path)] == "" {
			return nil, cli.Usagef("--types: %q doesn't show its language: end the name in .ts, .py or .go", path)
		}
	}
	if err := p.Scan().Err; err != nil {
		return nil, cli.Usagef("--watch: %w", err)
	}
	w := &watcher{a: a, project: p}
	w.keyboard.In, _ = a.In.(*os.File)
	return w, nil
}

func (w *watcher) FirstSchema() []byte {
	if doc, err := w.read(); err == nil {
		if problems, _, err := examine(doc, false); err == nil && len(problems) == 0 {
			return doc
		}
	}
	return []byte("{}")
}

// read refuses an empty file, which an editor may leave for a moment.
func (w *watcher) read() ([]byte, error) {
	doc, err := schemafile.Read(w.project.Schema)
	if err == nil && len(bytes.TrimSpace(doc)) == 0 {
		err = fmt.Errorf("%s is empty; for a schema without anything, write {}", w.project.Schema)
	}
	return doc, err
}

func (w *watcher) Follow(ctx context.Context, c *dev.Cluster) error {
	if w.cluster = c; !w.project.JSON {
		fmt.Fprintf(w.a.Out, "\nWatching %s and its tests.\n", w.project.Schema)
	}
	var last dev.Files
	for files, saved := w.project.Scan(), true; ctx.Err() == nil; files, saved = w.next(ctx, last) {
		if w.round(ctx, files, saved, !files.SameSchema(last)); w.failure != nil {
			return w.failure
		}
		last = files
	}
	return nil
}

// next waits for a save, or for the time to try the cluster again.
func (w *watcher) next(ctx context.Context, last dev.Files) (_ dev.Files, saved bool) {
	if !w.waiting {
		return w.project.Saved(ctx, last)
	}
	limited, cancel := context.WithTimeout(ctx, reapplyEvery)
	defer cancel()
	if files, saved := w.project.Saved(limited, last); saved || w.project.Scan().Same(last) {
		return files, saved
	}
	return w.project.Saved(ctx, last) // a save has begun
}

// round runs the steps that a save has made necessary.
func (w *watcher) round(ctx context.Context, files dev.Files, saved, schemaSaved bool) {
	inEffect := false
	if doc, err := w.read(); schemaSaved || w.waiting || !bytes.Equal(doc, w.doc) {
		step := w.apply(ctx, files, doc, err)
		if ctx.Err() != nil {
			return
		}
		w.doc, inEffect, w.waiting = doc, step.OK, step.Status == statusUnavailable
		if saved || !w.waiting {
			w.report(step)
		}
		if step.Status == statusWithdrawn {
			return
		}
	} else if w.invalid {
		w.report(watchStep{Step: "tests", Status: "skipped", Detail: "skipped until the schema is correct"})
	}
	if saved && !w.invalid {
		w.report(w.test(files))
	}
	for _, path := range w.project.Types {
		if inEffect { // types describe what the cluster accepts
			w.report(w.generate(path))
		}
	}
}

func (w *watcher) test(files dev.Files) watchStep {
	step := watchStep{Step: "tests", Status: "invalid"}
	paths := slices.DeleteFunc(files.Tests(), func(path string) bool { return !testrun.Schema.MayHave(path) })
	if len(paths) == 0 && files.Err == nil {
		step.OK, step.Status, step.Detail = true, "none", "none found; name a file *.test.yaml or tests.yaml, or give --tests"
		return step
	}
	var report *schematest.Report
	err := files.Err
	if err == nil {
		report, err = testSchemas(schematest.Options{}, paths)
	}
	if err != nil {
		step.Detail = err.Error()
		return step
	}
	step.Tests = &report.Report
	if report.Failed == 0 {
		step.OK, step.Status, step.Detail = true, "passed", fmt.Sprintf("%d passed", report.Passed)
		return step
	}
	var text strings.Builder
	report.Text(&text, false)
	step.Status, step.Detail = "failed", fmt.Sprintf("%d failed, %d passed\n%s", report.Failed, report.Passed, &text)
	return step
}

func (w *watcher) generate(path string) watchStep {
	o := typesOptions{file: w.project.Schema, language: languageOfExtension[filepath.Ext(path)], pkg: packageOfFile(path)}
	code, err := generateTypes(w.a, nil, nil, &o)
	if err == nil && checkTypes(&cli.App{Out: io.Discard}, path, code, "") == nil {
		return watchStep{Step: "types", OK: true, Status: "unchanged", File: path, Detail: path + " is up to date"}
	}
	if err == nil {
		err = writeTypes("--types", path, code)
	}
	if err != nil {
		return watchStep{Step: "types", Status: "failed", File: path, Detail: err.Error()}
	}
	return watchStep{Step: "types", OK: true, Status: "written", File: path, Detail: "wrote " + path}
}

func (w *watcher) report(step watchStep) {
	form, mark := cli.FormatTable, "FAIL"
	if w.project.JSON {
		form = cli.FormatJSON
	}
	if step.OK {
		mark = "ok"
	}
	step.Detail = strings.TrimSpace(step.Detail)
	w.failure = errors.Join(w.failure, w.a.ShowValue(form, step, func(out io.Writer) error {
		_, err := fmt.Fprintf(out, "%s  %-4s  %-6s  %s\n", time.Now().Format(time.TimeOnly), mark, step.Step, strings.ReplaceAll(step.Detail, "\n", "\n          "))
		return err
	}))
}
