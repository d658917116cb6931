package txlog

import (
	"os"
	"syscall"

	"github.com/lni/vfs"
)

// syncData syncs a file's contents and size, but not its times, which would cost another write.
func syncData(f vfs.File) error {
	file, ok := f.(*os.File)
	if !ok {
		return f.Sync()
	}
	for {
		switch err := syscall.Fdatasync(int(file.Fd())); err {
		case nil:
			return nil
		case syscall.EINTR:
		default:
			return &os.PathError{Op: "sync", Path: file.Name(), Err: err}
		}
	}
}
