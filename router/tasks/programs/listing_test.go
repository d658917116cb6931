//go:build unix

package programs

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const script = "#!/bin/sh\necho hello\n"

// packed is a member of a test's archive.
type packed struct {
	tar.Header
	content string
}

func file(name string, mode int64, content string) packed {
	return packed{tar.Header{Name: name, Mode: mode, Size: int64(len(content)), Typeflag: tar.TypeReg}, content}
}

func other(flag byte, name, target string) packed {
	return packed{Header: tar.Header{Name: name, Linkname: target, Typeflag: flag}}
}

func symlink(name, target string) packed { return other(tar.TypeSymlink, name, target) }

var start = file("start", 0o755, script)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tarOf(t *testing.T, members ...packed) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, m := range members {
		must(t, w.WriteHeader(&m.Header))
		_, err := w.Write([]byte(m.content))
		must(t, err)
	}
	_ = w.Close() // a header may promise more than follows
	return b.Bytes()
}

func gzipOf(raw []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(raw)
	w.Close()
	return b.Bytes()
}

// zipOf packs files as Windows does: without modes.
func zipOf(t *testing.T, members ...packed) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, m := range members {
		f, err := w.CreateHeader(&zip.FileHeader{Name: m.Name})
		must(t, err)
		f.Write([]byte(m.content))
	}
	must(t, w.Close())
	return b.Bytes()
}

// unixZipOf packs a script and a link to it as Info-ZIP does.
func unixZipOf(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for name, mode := range map[string]fs.FileMode{"start": 0o755, "plain": 0o644, "run": fs.ModeSymlink | 0o777} {
		h := &zip.FileHeader{Name: name, Method: zip.Deflate}
		h.SetMode(mode)
		f, err := w.CreateHeader(h)
		must(t, err)
		f.Write([]byte(map[bool]string{true: script, false: "start"}[mode.IsRegular()]))
	}
	must(t, w.Close())
	return b.Bytes()
}

func check(content []byte, run string, checks ...string) error {
	archive, err := Detect(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return err
	}
	return Check(bytes.NewReader(content), int64(len(content)), archive, run, checks...)
}

// unpacked returns a line for each file and link that an archive leaves.
func unpacked(t *testing.T, content []byte) string {
	t.Helper()
	r, dir := bytes.NewReader(content), t.TempDir()
	archive, err := Detect(r, r.Size())
	must(t, err)
	l, err := list(r, r.Size(), archive)
	must(t, err)
	must(t, l.unpack(r, r.Size(), dir))
	var lines []string
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		must(t, err)
		info, _ := d.Info()
		if target, err := os.Readlink(filepath.Join(dir, name)); err == nil {
			lines = append(lines, name+" -> "+target)
		} else if raw, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			lines = append(lines, fmt.Sprintf("%s %v %.2s", name, info.Mode()&^0o077, raw))
		}
		return nil
	}))
	return strings.Join(lines, "; ")
}

func TestAProgramIsRefusedWithItsFix(t *testing.T) {
	with := func(members ...packed) []byte { return tarOf(t, append([]packed{start}, members...)...) }
	huge := file("huge", 0o644, "")
	huge.Size = MaxBytes
	whole := gzipOf(with())
	flipped := bytes.Replace(zipOf(t, start), []byte("hello"), []byte("hallo"), 1)
	for _, c := range []struct {
		want    string
		content []byte
	}{
		{`"../x" leads outside`, with(file("../x", 0o644, ""))},
		{`"a/../../x" leads outside`, with(file("a/../../x", 0o644, ""))},
		{`"/x" leads outside`, with(file("/x", 0o644, ""))},
		{`"../x" leads outside`, zipOf(t, start, file(`..\x`, 0, ""))},
		{`"C:/x" leads outside`, zipOf(t, start, file(`C:\x`, 0, ""))},
		{"venv --copies", with(symlink("bin/python", "/usr/bin/python3"))},
		{`"a/l" to "../.." leads outside`, with(symlink("a/l", "../.."))},
		{`"l" to "a/up/.." leads outside`, with(symlink("a/up", ".."), symlink("l", "a/up/.."))},
		{`"l" to "../x" leads outside`, with(symlink("a/l", "../x"), other(tar.TypeLink, "l", "a/l"))},
		{"can't be followed", with(symlink("a", "."), symlink("l", "A/.."))},
		{"can't be followed", with(symlink("a", "b"), symlink("b", "a"))},
		{`below the file or link "l"`, with(symlink("l", "."), file("l/x", 0o644, ""))},
		{"both as a folder", with(file("l/x", 0o644, ""), symlink("l", "."))},
		{"no earlier file", with(other(tar.TypeLink, "h", "../x"))},
		{"a device", with(other(tar.TypeChar, "null", ""))},
		{"a device", with(other(tar.TypeFifo, "pipe", ""))},
		{"too long", with(file(strings.Repeat("n", 256), 0o644, ""))},
		{"more than 16 GiB", with(huge)},
		{"damaged", whole[:len(whole)-4]},
		{"damaged", with()[:520]},
		{"checksum", flipped},
		{"code page", zipOf(t, start, file("\x81.txt", 0, ""))},
		{"no tar archive", gzipOf([]byte(script))},
		{"tar, tar.gz or zip", []byte("\xfd7zXZ\x00")},
		{`did you mean "app-1.0/start"`, tarOf(t, file("app-1.0/start", 0o755, script))},
		{"no file start", tarOf(t, symlink("start", "gone"))},
		{"is a folder", tarOf(t, file("start/x", 0o755, script))},
		{"chmod +x", tarOf(t, file("start", 0o644, script))},
		{"Windows line ends", []byte("#!/bin/sh\r\necho\r\n")},
		{"byte order mark", []byte("\xef\xbb\xbf" + script)},
		{"#!/bin/sh", []byte("echo hello\n")},
		{"#!/bin/sh", nil},
		{"no tar, tar.gz or zip archive", []byte("\x04\x22\x4d\x18 from lz4")},
		{"start is neither", tarOf(t, file("start", 0o755, "echo hello\n"))},
	} {
		if err := check(c.content, "./start"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	if err := check(with(), "start", "curl", "/usr/bin/curl", ""); err != nil {
		t.Errorf("checks that nodes may list: %v", err)
	}
	if err := check(with(), "start", "bin/verify"); err == nil {
		t.Error("a missing check is accepted")
	}
}

// Folders count even if no member names them.
func TestEntriesAreLimited(t *testing.T) {
	l := &listing{entries: map[string]entry{".": {}}, members: MaxEntries - 4}
	must(t, l.add(&member{name: "a/b/c"}, nil))
	if err := l.add(&member{name: "d/e"}, nil); err != errManyEntries {
		t.Errorf("got %v", err)
	}
}

func TestArchivesOfCommonToolsAreUnpacked(t *testing.T) {
	const attributes = "\x00\x05\x16\x07"
	commit := packed{Header: tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{"comment": "3afb2f0"}}}
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"setuid":      {tarOf(t, file("./start", 0o6777, script), other(tar.TypeDir, "./", ""), file("a/b", 0o400, "x")), "a/b -rw------- x; start -rwx------ #!"},
		"git":         {gzipOf(tarOf(t, commit, start)), "start -rwx------ #!"},
		"bsdtar":      {append(gzipOf(tarOf(t, file("._start", 0o755, attributes), start, file("._own", 0o644, "x"))), make([]byte, 999)...), "._own -rw------- x; start -rwx------ #!"},
		"few zeros":   {append(gzipOf(tarOf(t, start)), 0, 0, 0), "start -rwx------ #!"},
		"bgzip":       {append(gzipOf(tarOf(t, start)[:520]), gzipOf(tarOf(t, start)[520:])...), "start -rwx------ #!"},
		"Info-ZIP":    {unixZipOf(t), "plain -rw------- #!; run -> start; start -rwx------ #!"},
		"Finder":      {zipOf(t, start, file("__MACOSX/", 0, ""), file("__MACOSX/._start", 0, attributes)), "start -rwx------ #!"},
		"PowerShell":  {zipOf(t, file(`bin\`, 0, ""), file(`bin\start`, 0, script), file(`ü.txt`, 0, "x")), "bin/start -rwx------ #!; ü.txt -rw------- x"},
		"named twice": {tarOf(t, start, other(tar.TypeLink, "start", "start")), "start -rwx------ #!"},
		"appended":    {tarOf(t, file("a", 0o644, "1"), other(tar.TypeLink, "b", "a"), other(tar.TypeLink, "c", "a"), file("a", 0o755, "2")), "a -rwx------ 2; b -rw------- 1; c -rw------- 1"},
		"npm":         {tarOf(t, symlink("m/.bin/x", "../x/cli"), file("m/x/cli", 0o755, script), symlink("m/y", "gone")), "m/.bin/x -> ../x/cli; m/x/cli -rwx------ #!; m/y -> gone"},
	} {
		if got := unpacked(t, c.content); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestArchivesOfThisMachineAreUnpacked(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "app", "bin"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "app", "bin", "start"), []byte(script), 0o755))
	long := strings.Repeat("n", 150)
	must(t, os.WriteFile(filepath.Join(dir, "app", long), []byte("x"), 0o644))
	must(t, os.Symlink("bin/start", filepath.Join(dir, "app", "run")))
	for _, line := range []string{"tar cf ../out .", "tar czf ../out .", "tar --format=pax -czf ../out ."} {
		t.Run(line, func(t *testing.T) {
			words := strings.Fields(line)
			cmd := exec.Command(words[0], words[1:]...)
			cmd.Dir = filepath.Join(dir, "app")
			must(t, cmd.Run())
			content, err := os.ReadFile(filepath.Join(cmd.Dir, words[len(words)-2]))
			must(t, err)
			must(t, check(content, "run"))
			if got := unpacked(t, content); got != "bin/start -rwx------ #!; "+long+" -rw------- x; run -> bin/start" {
				t.Error(got)
			}
		})
	}
}
