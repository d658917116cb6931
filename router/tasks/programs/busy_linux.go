package programs

import (
	"errors"
	"os"
	"syscall"
)

// closeExecutable closes a new file, and waits until it can be executed. A process that the node has
// just forked shares the descriptor until its exec, and meanwhile Linux refuses to start the file
// (ETXTBSY). The lock lasts as long as any copy of the descriptor.
func closeExecutable(root *os.Root, name string, f *os.File) error {
	noLocks := flock(f, syscall.LOCK_EX)
	if err := f.Close(); err != nil || noLocks != nil { // then the task's restart gets past it
		return err
	}
	again, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(flock(again, syscall.LOCK_SH), again.Close())
}

func flock(f *os.File, how int) error {
	for {
		if err := syscall.Flock(int(f.Fd()), how); err != syscall.EINTR {
			return err
		}
	}
}
