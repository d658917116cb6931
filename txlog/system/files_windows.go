package system

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// TempVariable is the environment variable that chooses the temporary folder.
const TempVariable = "TMP"

// SyncDir makes changes to a folder's entries durable, if the file system can do that. Windows
// doesn't promise it, so a refusal is no error. A failure of the disk is one.
func SyncDir(dir string) error {
	// Flushing needs a right to write. This one is the right to create subfolders.
	d, err := open(dir, windows.FILE_APPEND_DATA, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, nil)
	if err != nil {
		return err
	}
	if err = d.Sync(); is(err, windows.ERROR_INVALID_FUNCTION, windows.ERROR_NOT_SUPPORTED, windows.ERROR_INVALID_PARAMETER, windows.ERROR_ACCESS_DENIED) {
		err = nil
	}
	return errors.Join(err, d.Close())
}

// CreateNew creates a file that must not exist, and opens it for reading and writing. It is private
// if the mode gives other users no rights.
func CreateNew(name string, mode fs.FileMode) (*os.File, error) {
	return create(name, windows.CREATE_NEW, mode)
}

// OpenOrCreate opens a file for writing. If necessary, it creates the file like CreateNew.
func OpenOrCreate(name string, mode fs.FileMode) (*os.File, error) {
	return create(name, windows.OPEN_ALWAYS, mode)
}

// WriteFile is like os.WriteFile. A new file is private if the mode gives other users no rights.
func WriteFile(name string, content []byte, mode fs.FileMode) error {
	f, err := create(name, windows.CREATE_ALWAYS, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// MkdirAll is like os.MkdirAll. If the mode gives other users no rights, a new folder is private, and
// so is everything that is created in it.
func MkdirAll(dir string, mode fs.FileMode) error {
	if _, err := os.Stat(dir); err == nil {
		return os.MkdirAll(dir, mode) // fails for a file
	}
	dir = filepath.Clean(dir)
	if err := errors.Join(CheckName(dir), os.MkdirAll(filepath.Dir(dir), mode)); err != nil {
		return err
	}
	if err := mkdir(dir, mode); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func mkdir(dir string, mode fs.FileMode) error {
	rights, err := rightsOf(mode, "OICI")
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(dir)
	if err == nil {
		err = windows.CreateDirectory(name, rights)
	}
	if err != nil {
		return &fs.PathError{Op: "mkdir", Path: dir, Err: err}
	}
	return nil
}

var errReservedName = errors.New("on Windows this name means a device or a hidden stream: choose one without a colon that isn't CON, PRN, AUX, NUL, COM1 or the like")

// CheckName returns an error if Windows would take a file's name for something else. Data for
// nul.csv would vanish, and data for a:b would be hidden in the file a.
func CheckName(name string) error {
	if last := filepath.Base(name); last != ".." && !strings.EqualFold(name, os.DevNull) && !filepath.IsLocal(last) {
		return &fs.PathError{Op: "create", Path: name, Err: errReservedName}
	}
	return nil
}

// Refused reports whether an error of dialling means that nobody listens at the address.
func Refused(err error) bool {
	return is(err, windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED)
}

// DiskFull reports whether an error means that the disk or the quota is exhausted.
func DiskFull(err error) bool {
	return is(err, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED, syscall.ENOSPC)
}

// removeAll falls back to the older call for removing, because Wine 8 lacks the one of os.RemoveAll.
func removeAll(name string) error {
	err := os.RemoveAll(name)
	if !is(err, windows.ERROR_INVALID_FUNCTION) {
		return err
	}
	var found []string
	err = filepath.WalkDir(name, func(path string, _ fs.DirEntry, err error) error { // it follows no links
		found = append(found, path)
		return err
	})
	for _, path := range slices.Backward(found) {
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			err = os.Remove(path)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// busy reports whether an error may mean that the file, or a file in the folder, is open.
func busy(err error) bool {
	return is(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_ACCESS_DENIED)
}

// lock locks a byte far beyond the end, because other processes can't read locked bytes.
func lock(f *os.File) error {
	const now = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err := windows.LockFileEx(windows.Handle(f.Fd()), now, 0, 1, 0, &windows.Overlapped{OffsetHigh: math.MaxInt32})
	if is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

func unlock(f *os.File) error {
	return windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, &windows.Overlapped{OffsetHigh: math.MaxInt32})
}

func is(err error, numbers ...syscall.Errno) bool {
	var number syscall.Errno
	return errors.As(err, &number) && slices.Contains(numbers, number)
}

func create(name string, how uint32, mode fs.FileMode) (*os.File, error) {
	rights, err := rightsOf(mode, "")
	if err != nil {
		return nil, err
	}
	return open(name, windows.GENERIC_READ|windows.GENERIC_WRITE, how, windows.FILE_ATTRIBUTE_NORMAL, rights)
}

func open(name string, access, how, flags uint32, rights *windows.SecurityAttributes) (*os.File, error) {
	const shared = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	var h windows.Handle
	wide, err := windows.UTF16PtrFromString(name)
	if err == nil {
		h, err = windows.CreateFile(wide, access, shared, rights, how, flags, 0)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

// rightsOf returns an access list for this user, the system and the administrators, with the given
// flags of inheritance. It returns nil for a mode that isn't private: the folder's list applies then.
func rightsOf(mode fs.FileMode, inherit string) (*windows.SecurityAttributes, error) {
	if mode&0o007 != 0 {
		return nil, nil
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, os.NewSyscallError("GetTokenInformation", err)
	}
	list := "D:P"
	for _, who := range []string{user.User.Sid.String(), "SY", "BA"} {
		list += "(A;" + inherit + ";FA;;;" + who + ")"
	}
	rights := &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{}))}
	rights.SecurityDescriptor, err = windows.SecurityDescriptorFromString(list)
	return rights, err
}
