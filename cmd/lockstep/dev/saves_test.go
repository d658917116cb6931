package dev

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestASaveInSeveralStepsCountsOnce(t *testing.T) {
	p := Project{Schema: filepath.Join(t.TempDir(), "schema.yaml")}
	writeFile(t, p.Schema, "old")
	last := p.Scan()
	steps := map[int]func(){
		5:  func() { os.Rename(p.Schema, p.Schema+"~") },
		7:  func() { writeFile(t, p.Schema, "") },
		10: func() { writeFile(t, p.Schema, "half") },
		12: func() { writeFile(t, p.Schema, "half and the rest") },
	}
	scans := 0
	got, ok := settle(last, func() (Files, bool) {
		if scans++; steps[scans] != nil {
			steps[scans]()
		}
		return p.Scan(), scans < 100
	})
	if !ok || scans != 12+quietScans || !got.Same(p.Scan()) {
		t.Errorf("a save was found: %v, after %d scans", ok, scans)
	}
}

func TestScansFindTheProjectsFiles(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"schema.yaml", "tests.yaml", "deep/a.yml", "deep/a.test.yaml"} {
		writeFile(t, at(name), "a")
	}
	folder, file := Project{Schema: dir}, Project{Schema: at("schema.yaml")}
	if got := file.Scan().Tests(); !slices.Equal(got, []string{at("tests.yaml")}) {
		t.Errorf("beside a file: %v", got)
	}
	before := folder.Scan()
	if got := before.Tests(); !slices.Equal(got, []string{at("deep/a.test.yaml"), at("tests.yaml")}) {
		t.Errorf("in a folder: %v", got)
	}
	for _, name := range []string{".#schema.yaml", "schema.yaml~", "bank.ts", ".git/a.json"} {
		writeFile(t, at(name), "b")
	}
	if !folder.Scan().Same(before) {
		t.Error("files of editors and generated code count as a save")
	}
	coarse := func(text string) Files {
		writeFile(t, at("deep/a.yml"), text)
		os.Chtimes(at("deep/a.yml"), time.Time{}, time.Unix(1e9, 0))
		return folder.Scan()
	}
	if coarse("b").SameSchema(coarse("c")) {
		t.Error("a second save within a second was missed")
	}
}
