package main

import (
	"context"
	"errors"
	"io/fs"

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

// writeFolder needs a new folder, so that files of two exports never mix.
func (e *tableExport) writeFolder(ctx context.Context, source *exporter.Export) error {
	folder, err := outfile.CreateFolder(e.out)
	switch {
	case errors.Is(err, fs.ErrExist):
		return usagef("the folder %s is in use: name a new one in --out", e.out)
	case err != nil:
		return usagef("--out: %w", err)
	}
	defer folder.Discard()
	schema, err := tree.JSONToYAML(source.Schema)
	if err != nil {
		return err
	}
	if err := outfile.Write(folder.Path("schema.yaml"), schema, outfile.Private); err != nil {
		return err
	}
	for _, t := range source.Tables {
		if err := e.writeFile(ctx, source, folder.Path(t.Name+"."+e.format+e.compression), t); err != nil {
			return err
		}
	}
	return folder.Commit()
}
