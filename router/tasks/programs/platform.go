package programs

import (
	"bytes"
	"cmp"
	"debug/elf"
	"debug/macho"
	"debug/pe"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// platform is a system and a processor, in Go's words.
type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

// runs reports whether a machine runs the code for a platform.
func (p platform) runs(code platform) bool {
	older := p.arch == "amd64" && code.arch == "386" && p.os != "darwin"
	emulated := p == platform{"windows", "arm64"} && (code.arch == "amd64" || code.arch == "386")
	return p.os == code.os && (p.arch == code.arch || older || emulated)
}

// inspect returns why this machine can't start a file of a folder. ownPath says that the task sets PATH.
func (p platform) inspect(folder, name string, ownPath bool) error {
	f, err := os.Open(filepath.Join(folder, filepath.FromSlash(name)))
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := readHead(f, make([]byte, headBytes))
	if err != nil {
		return err
	}
	var loader string
	switch form := formOf(head); {
	case form == formELF || form == formMachO || form == formPE:
		var targets []platform
		if targets, loader, err = targetsOf(f, form); err != nil {
			return unable("%s is damaged, or is no executable: %v", name, err)
		}
		if !slices.ContainsFunc(targets, p.runs) {
			return unable("%s is built for %v, and this node is %v: build it for this node, or use a script that chooses among several builds", name, targets[0], p)
		}
	case form != formScript && p.os != "windows":
		return unable("%s runs only on Windows, and this node is %v", name, p)
	case p.os != "windows":
		loader = interpreterOf(head, ownPath)
	}
	if p.os == "windows" && !startsOnWindows(name) {
		return unable("%s doesn't end in .exe, .bat or .cmd, which Windows needs", name)
	}
	if _, err := exec.LookPath(f.Name()); err != nil {
		return unable("%s can't be executed in the node's data folder; is that mounted with noexec? %v", name, err)
	}
	return findLoader(folder, name, loader)
}

// findLoader looks for the program that starts a file. A name without a slash is in PATH.
func findLoader(folder, name, loader string) error {
	if loader == "" {
		return nil
	}
	place := loader
	if strings.Contains(loader, "/") && !path.IsAbs(loader) {
		place = filepath.Join(folder, loader)
	}
	if _, err := exec.LookPath(place); err != nil {
		return unable("%s needs %q, which this node lacks: install it, or deploy a program that doesn't need it", name, loader)
	}
	return nil
}

// interpreterOf returns what a script's first line needs, or "" if only the start can tell.
func interpreterOf(head []byte, ownPath bool) string {
	line, _, _ := bytes.Cut(head[len("#!"):], []byte("\n"))
	words := strings.Fields(string(line))
	if len(words) == 0 {
		return "#!"
	}
	first, rest := words[0], words[1:]
	if !strings.Contains(first, "/") {
		return "./" + first // the kernel doesn't search
	}
	if len(rest) > 0 && rest[0] == "-S" {
		rest = rest[1:]
	}
	if path.Base(first) != "env" || len(rest) == 0 || ownPath || rest[0][0] == '-' || strings.ContainsAny(rest[0], `=$"'\`) {
		return first
	}
	return rest[0]
}

// targetsOf returns the platforms of an executable, and its dynamic loader.
func targetsOf(r io.ReaderAt, f form) (targets []platform, loader string, err error) {
	defer func() {
		if p := recover(); p != nil { // the parsers don't promise to survive malformed input
			err = fmt.Errorf("%v", p)
		}
	}()
	switch f {
	case formELF:
		return elfTarget(r)
	case formPE:
		x, err := pe.NewFile(r)
		if err != nil {
			return nil, "", err
		}
		known := map[uint16]string{pe.IMAGE_FILE_MACHINE_AMD64: "amd64", pe.IMAGE_FILE_MACHINE_ARM64: "arm64", pe.IMAGE_FILE_MACHINE_I386: "386"}
		return []platform{{"windows", cmp.Or(known[x.Machine], fmt.Sprintf("%#x", x.Machine))}}, "", nil
	}
	darwin := func(cpu macho.Cpu) platform {
		return platform{"darwin", strings.ToLower(strings.TrimPrefix(cpu.String(), "Cpu"))}
	}
	if fat, err := macho.NewFatFile(r); err == nil {
		for _, a := range fat.Arches {
			targets = append(targets, darwin(a.Cpu))
		}
		return targets, "", nil
	}
	x, err := macho.NewFile(r)
	if err != nil {
		return nil, "", err
	}
	return []platform{darwin(x.Cpu)}, "", nil
}

func elfTarget(r io.ReaderAt) (targets []platform, loader string, err error) {
	x, err := elf.NewFile(r)
	if err != nil {
		return nil, "", err
	}
	if x.Type != elf.ET_EXEC && x.Type != elf.ET_DYN {
		return nil, "", errors.New("it is an object file or a core dump")
	}
	systems := map[elf.OSABI]string{elf.ELFOSABI_FREEBSD: "freebsd", elf.ELFOSABI_NETBSD: "netbsd", elf.ELFOSABI_OPENBSD: "openbsd"}
	processors := map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64", elf.EM_RISCV: "riscv64", elf.EM_S390: "s390x", elf.EM_LOONGARCH: "loong64"}
	p := platform{cmp.Or(systems[x.OSABI], "linux"), cmp.Or(processors[x.Machine], strings.ToLower(strings.TrimPrefix(x.Machine.String(), "EM_")))}
	if x.Machine == elf.EM_PPC64 && x.Data == elf.ELFDATA2LSB {
		p.arch += "le"
	}
	for _, segment := range x.Progs {
		if segment.Type == elf.PT_INTERP {
			text, err := readHead(segment.Open(), make([]byte, maxPathBytes))
			loader, _, _ = strings.Cut(string(text), "\x00")
			return []platform{p}, loader, err
		}
	}
	return []platform{p}, "", nil
}
