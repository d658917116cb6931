package system

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"
)

func TestNamesOfDevicesAndStreamsAreRefused(t *testing.T) {
	for name, good := range map[string]bool{
		`C:\out\bank.csv`: true, `C:bank.csv`: true, `..\null.csv`: true, `NUL`: true, `\\.\pipe\rows`: true,
		`out\nul`: false, `out\CON`: false, `backup-12:00.tar`: false,
	} {
		if err := CheckName(name); (err == nil) != good {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOtherUsersCannotReadPrivateFiles(t *testing.T) {
	dir, file := filepath.Join(tempDir(t), "data"), filepath.Join(tempDir(t), "key")
	if err := errors.Join(MkdirAll(dir, 0o750), WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	t.Setenv(TempVariable, tempDir(t))
	tempFolder, err := MkdirTemp("", "folder-")
	tempFile, err2 := CreateTemp("file-")
	opened, err3 := OpenOrCreate(file+"2", 0o600)
	if err := errors.Join(err, err2, err3, tempFile.Close(), opened.Close()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{dir, file, tempFolder, tempFile.Name(), opened.Name()} {
		rights, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		if err != nil {
			t.Fatal(err)
		}
		for _, others := range []string{";WD)", ";BU)", ";AU)"} { // everyone, users, authenticated users
			if strings.Contains(rights.String(), others) {
				t.Errorf("%s has the access list %s", name, rights)
			}
		}
	}
}

func TestAFullDiskIsRecognised(t *testing.T) {
	if !DiskFull(&os.PathError{Op: "write", Err: windows.ERROR_DISK_FULL}) || DiskFull(windows.ERROR_ACCESS_DENIED) {
		t.Error("the error numbers are wrong")
	}
}
