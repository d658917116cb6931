//go:build unix

package programs

import (
	"bytes"
	"debug/elf"
	"debug/macho"
	"debug/pe"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func encoded(parts ...any) string {
	var b bytes.Buffer
	for _, p := range parts {
		binary.Write(&b, binary.LittleEndian, p)
	}
	return b.String()
}

func elfOf(machine elf.Machine, loader string) string {
	h := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1, Phoff: 64, Phentsize: 56}
	copy(h.Ident[:], "\x7fELF\x02\x01\x01")
	if loader != "" {
		h.Phnum = 1
	}
	return encoded(h, elf.Prog64{Type: uint32(elf.PT_INTERP), Off: 120, Filesz: uint64(len(loader) + 1)}) + loader + "\x00"
}

func TestANodeSaysWhyItCannotStartAFile(t *testing.T) {
	linux, mac, windows := platform{"linux", "amd64"}, platform{"darwin", "arm64"}, platform{"windows", "amd64"}
	forMac := encoded(macho.FileHeader{Magic: macho.Magic64, Cpu: macho.CpuArm64, Type: macho.TypeExec}, uint32(0))
	forWindows := "MZ" + encoded([58]byte{}, uint32(64), []byte("PE\x00\x00"), pe.FileHeader{Machine: pe.IMAGE_FILE_MACHINE_AMD64}, [32]byte{})
	for _, c := range []struct {
		on                  platform
		name, content, want string
	}{
		{linux, "x", elfOf(elf.EM_X86_64, ""), ""},
		{linux, "x", elfOf(elf.EM_X86_64, "/bin/sh"), ""},
		{linux, "x", elfOf(elf.EM_AARCH64, ""), "x is built for linux/arm64, and this node is linux/amd64"},
		{linux, "x", elfOf(elf.EM_X86_64, "/lib/ld-none.so.1"), `needs "/lib/ld-none.so.1"`},
		{linux, "x", elfOf(elf.EM_X86_64, "")[:30], "damaged"},
		{linux, "x", forMac, "built for darwin/arm64"},
		{mac, "x", forMac, ""},
		{mac, "x", elfOf(elf.EM_AARCH64, ""), "built for linux/arm64"},
		{linux, "x.exe", forWindows, "built for windows/amd64"},
		{windows, "x.exe", forWindows, ""},
		{windows, "x", forWindows, "doesn't end in .exe"},
		{windows, "x", script, "doesn't end in .exe"},
		{linux, "x.bat", "echo\r\n", "only on Windows"},
		{linux, "x", "#! /bin/sh -e\n", ""},
		{linux, "x", "#!/usr/bin/env sh\n", ""},
		{linux, "x", "#!/usr/bin/env -S A=1 sh\n", ""},
		{linux, "x", "#!/usr/bin/env -S python9 -u\n", `needs "python9"`},
		{linux, "x", "#!/home/ann/venv/bin/python\n", `needs "/home/ann/venv/bin/python"`},
		{linux, "x", "#!sh\n", `needs "./sh"`},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, c.name), []byte(c.content), 0o700))
		err := c.on.inspect(dir, c.name, false)
		if (err == nil) != (c.want == "") || err != nil && (!isUnable(err) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%.30q on %v: got %v, want %q", c.content, c.on, err, c.want)
		}
	}
	if got := interpreterOf([]byte("#!/usr/bin/env python9\n"), true); got != "/usr/bin/env" {
		t.Errorf("a task with its own PATH needs %s in the node's", got)
	}
}

func TestThisMachineRunsItsOwnExecutable(t *testing.T) {
	self, err := os.Executable()
	must(t, err)
	must(t, installed{filepath.Dir(self), []string{filepath.Base(self)}}.inspect(false))
}
