package node_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/node/internal/storescan"
	"lockstep/txlog/txlogtest"
)

// These describe a data folder, with paths relative to it. A file that none of them knows fails the search,
// because it may have data in a form that the search can't see.
var (
	storeFolder = regexp.MustCompile(`^((groups|aside|restores)/\d+-\d+|checks/\d+-\d+\.data|duplicate)$`)
	textFile    = regexp.MustCompile(`^((node|backup-places|runs|erased|failover|shards|formers|last-term)\.json|callers\.known|recovery\.token|task\.key|` +
		`history/\d+\.ndjson|checks/\d+-\d+\.(begins|handed-down|unverified|equal\.json|diverged\.json))$`)
)

// filesWith returns the files in a node's data and backup folders that have a value, once they are decoded.
// The node may be running.
func (m *member) filesWith(value string) (files []string) {
	m.t.Helper()
	const tries = 5 // a temporary file has no known name, but it soon vanishes
	var err error
	for range tries {
		if files, err = m.search([]byte(value)); err == nil {
			return files
		}
		staysIdle(m.t, 50*time.Millisecond)
	}
	m.t.Fatalf("the files of %s can't be searched: %v", m.cfg.Name, err)
	return nil
}

func (m *member) search(needle []byte) ([]string, error) {
	inData, err := searchDataFolder(m.cfg.Data, needle)
	if err != nil || m.cfg.BackupDir == "" {
		return inData, err
	}
	inBackups, err := searchBackupFolder(m.cfg.BackupDir, needle)
	return append(inData, inBackups...), err
}

func searchDataFolder(folder string, needle []byte) (files []string, err error) {
	err = fs.WalkDir(os.DirFS(folder), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		path := filepath.Join(folder, name)
		var found []string
		switch {
		case name == "raft":
			found, err = txlogtest.Search(path, needle)
		case storeFolder.MatchString(name):
			found, err = storescan.Search(nil, path, needle)
		case e.IsDir(), name == "spare", name == "lock": // closing that could end the node's lock
			return nil
		case textFile.MatchString(name):
			var text []byte
			if text, err = os.ReadFile(path); bytes.Contains(text, needle) {
				found = []string{path}
			}
		default:
			err = fmt.Errorf("%s is unknown: teach this test to decode it, and erasures to clean or to list it", path)
		}
		files = append(files, found...)
		if err == nil && e.IsDir() {
			return fs.SkipDir
		}
		return err
	})
	return files, err
}

func searchBackupFolder(folder string, needle []byte) (files []string, err error) {
	err = filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		decoded, err := decodeBackup(e.Name(), raw)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if bytes.Contains(decoded, needle) {
			files = append(files, path)
		}
		return nil
	})
	return files, err
}

func decodeBackup(name string, raw []byte) ([]byte, error) {
	switch _, isSign := backups.SignOf(name); {
	case isSign, strings.HasSuffix(name, ".txt"):
		return raw, nil
	case backups.IsPack(name):
		return decodePack(raw)
	case strings.HasSuffix(name, ".lockstep"):
		return decodeRecording(bytes.NewReader(raw))
	}
	return nil, errors.New("a file of this kind is unknown, so it can't be searched")
}

func decodePack(raw []byte) (decoded []byte, err error) {
	pack, err := zip.NewReader(bytes.NewReader(raw), int64(len(raw)))
	if err != nil {
		return nil, err
	}
	for _, f := range pack.File {
		in, err := f.OpenRaw()
		if err != nil {
			return nil, err
		}
		one, err := decodeRecording(in)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		decoded = append(decoded, one...)
	}
	return decoded, nil
}

// decodeRecording returns the state and the entries. A state's stream has whole keys and values.
func decodeRecording(in io.Reader) (decoded []byte, err error) {
	r, err := recording.NewReader(in)
	if err != nil {
		return nil, err
	}
	decoded, err = io.ReadAll(r.State())
	for err == nil {
		var next recording.Record
		next, err = r.Next()
		decoded = append(decoded, next.Cmd...)
	}
	if errors.Is(err, io.EOF) {
		return decoded, nil
	}
	return nil, err
}
