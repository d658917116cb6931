package transfer

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// These names have a hyphen, so that no table's file can have them.
const (
	exportedCalls     = "delayed-calls.jsonl"
	exportedFiles     = "stored-files"
	exportedFileIndex = "stored-files.jsonl"
)

// maxNameRunes keeps a name with its number and its temporary ending below the 255 bytes of file systems.
const maxNameRunes = 50

// exportedCall is a line of exportedCalls.
type exportedCall struct {
	ID        string              `json:"id"`
	Procedure string              `json:"procedure"`
	Params    json.RawMessage     `json:"params"`
	Due       time.Time           `json:"due"`
	Status    string              `json:"status"`
	Schedule  string              `json:"schedule,omitempty"`
	Error     *client.CallFailure `json:"error,omitempty"`
}

// exportedFile is a line of exportedFileIndex.
type exportedFile struct {
	client.FileInfo
	File string `json:"file"` // within the export's folder
}

// write adds the selected calls and files to a folder.
func (p *exportPart) write(ctx context.Context, folder *outfile.Folder) error {
	if p.calls != nil {
		err := writeLines(folder.Path(exportedCalls), func(lines *json.Encoder) error { return p.writeCalls(ctx, lines) })
		if err != nil {
			return err
		}
	}
	if p.prefix == "" {
		return nil
	}
	dir := folder.Path(exportedFiles)
	if err := system.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return writeLines(folder.Path(exportedFileIndex), func(lines *json.Encoder) error { return p.writeFiles(ctx, dir, lines) })
}

func writeLines(name string, write func(*json.Encoder) error) error {
	file, err := outfile.CreateNew(name, outfile.Private)
	if err != nil {
		return err
	}
	defer file.Discard()
	buffered := bufio.NewWriter(file)
	lines := json.NewEncoder(buffered)
	lines.SetEscapeHTML(false)
	if err := write(lines); err != nil {
		return err
	}
	if err := buffered.Flush(); err != nil {
		return err
	}
	return file.Commit()
}

func (p *exportPart) writeCalls(ctx context.Context, lines *json.Encoder) error {
	var tally selection.Tally
	for d, err := range p.calls.Each(ctx, p.client, p.group, &tally) {
		if errors.Is(err, selection.ErrHidden) || err == nil && selection.HasHiddenParams(d) {
			return errors.New("--calls: the params of delayed calls are hidden from this caller; use a role that may read all tables")
		}
		if err != nil {
			return err
		}
		line := exportedCall{ID: d.ID, Procedure: d.Procedure, Params: d.Params, Due: d.Due, Status: d.Status, Schedule: d.Schedule, Error: d.Error}
		if err := lines.Encode(line); err != nil {
			return err
		}
		p.callCount.Add(1)
		p.noteRevision(d.Revision)
	}
	if tally.Others > 0 {
		p.leftOut = append(p.leftOut, cli.Counted(tally.Others, "delayed call")+" for which --calls is false")
	}
	if tally.Undecided > 0 {
		p.leftOut = append(p.leftOut, tally.Warning())
	}
	return nil
}

func (p *exportPart) noteRevision(stored uint64) {
	if p.revision != 0 && stored > p.revision {
		p.newer++
	}
}

func (p *exportPart) writeFiles(ctx context.Context, dir string, index *json.Encoder) error {
	files, vanished := p.client.Files(p.group), 0
	for listed, err := range p.prefix.Files(ctx, files, client.ReadOptions{}) {
		if err != nil {
			return fmt.Errorf("listing the files below %s: %w", p.prefix, err)
		}
		name := localName(p.fileCount.Load()+1, listed.Path)
		info, err := download(ctx, files, listed, filepath.Join(dir, name))
		if client.HasCode(err, "unknown_file") {
			vanished++
			continue
		}
		if err != nil {
			return fmt.Errorf("file %s: %w", listed.Path, err)
		}
		if err := index.Encode(exportedFile{FileInfo: *info, File: exportedFiles + "/" + name}); err != nil {
			return err
		}
		p.fileCount.Add(1)
		p.noteRevision(info.Revision)
	}
	p.leftOut = append(p.leftOut, "files outside "+string(p.prefix))
	if vanished > 0 {
		p.leftOut = append(p.leftOut, "removed during the export: "+cli.Counted(vanished, "file"))
	}
	more, err := p.prefix.LeftOut(ctx, files)
	p.leftOut = append(p.leftOut, more...)
	return err
}

// download returns what it has written, which is newer than listed if the file was replaced meanwhile.
func download(ctx context.Context, files *client.Files, listed *client.FileInfo, name string) (*client.FileInfo, error) {
	content, err := files.Get(ctx, listed.Path, client.GetFileOptions{})
	if err != nil {
		return nil, err
	}
	defer content.Close()
	file, err := outfile.CreateNew(name, outfile.Private)
	if err != nil {
		return nil, err
	}
	defer file.Discard()
	if _, err := io.Copy(file, content); err != nil {
		return nil, err
	}
	if content.Info.Revision != listed.Revision {
		listed = &content.Info
	}
	return listed, file.Commit()
}

// localName returns a name that is safe and distinct on every file system. A path isn't: its names
// may be too long, reserved, equal but for their case, or both a file and a folder.
func localName(number int64, stored string) string {
	name := []rune(strings.TrimRight(path.Base(stored), "."))
	name = name[max(0, len(name)-maxNameRunes):] // the end has the extension
	for i, r := range name {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '.' && r != '-' {
			name[i] = '_'
		}
	}
	return fmt.Sprintf("%06d-%s", number, string(name))
}
