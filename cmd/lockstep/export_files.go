package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"lockstep/cmd/lockstep/exporter"
	"lockstep/engine/schema/tree"
	"lockstep/txlog/outfile"
)

func (e *tableExport) writeFile(ctx context.Context, source *exporter.Export, name string, tables ...*exporter.Table) error {
	create := outfile.Create
	if e.writesFolder() {
		create = outfile.CreateNew // the file system may ignore the case of table names
	}
	file, err := e.app.outFile(name, create)
	if err != nil {
		return usagef("--out: %w", err)
	}
	defer file.Discard()
	w, err := exporter.Compress(file, e.compression)
	if err != nil {
		return err
	}
	if err := source.Write(ctx, e.newFormat(w), tables...); err != nil {
		_ = w.Close()
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return file.Commit()
}

// writeFolder fills a temporary folder and renames it, so that files of two exports never mix.
func (e *tableExport) writeFolder(ctx context.Context, source *exporter.Export) error {
	target := filepath.Clean(e.out)
	if resolved, err := filepath.EvalSymlinks(target); err == nil {
		target = resolved
	}
	switch entries, err := os.ReadDir(target); {
	case len(entries) > 0 || target == ".":
		return usagef("the folder %s is in use: name a new one in --out", e.out)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return usagef("--out: %w", err)
	}
	partial, err := os.MkdirTemp(filepath.Dir(target), filepath.Base(target)+".partial-")
	if err != nil {
		return usagef("--out: %w", err)
	}
	defer os.RemoveAll(partial)
	schema, err := tree.JSONToYAML(source.Schema)
	if err != nil {
		return err
	}
	if err := outfile.Write(filepath.Join(partial, "schema.yaml"), schema, outfile.Private); err != nil {
		return err
	}
	for _, t := range source.Tables {
		if err := e.writeFile(ctx, source, filepath.Join(partial, filepath.Base(t.Name)+"."+e.format+e.compression), t); err != nil {
			return err
		}
	}
	if err := os.Remove(target); err != nil && !errors.Is(err, fs.ErrNotExist) { // an empty folder
		return err
	}
	return os.Rename(partial, target)
}
