package cluster

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// ownMounts makes this thread's later mounts visible only to itself and the processes that it
// starts. They are removed when these end.
func ownMounts() error {
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	return noSmallDisk("creating a mount namespace", err)
}

// mountDisk mounts a filesystem of the given size in memory. It uses only as much memory as there
// is data.
func mountDisk(dir string, bytes uint64) error {
	return noSmallDisk("mounting a small filesystem", unix.Mount("lockstep-bench", dir, "tmpfs", 0, sized(bytes)))
}

// fillDisk fills the filesystem completely, as if another program had used the space.
func fillDisk(dir string) error {
	for {
		var s unix.Statfs_t
		if err := unix.Statfs(dir, &s); err != nil {
			return fmt.Errorf("reading the free space in %s: %w", dir, err)
		}
		err := resizeDisk(dir, max(1, s.Blocks-s.Bfree)*uint64(s.Bsize))
		if !errors.Is(err, unix.EINVAL) {
			return err
		}
		// More was written meanwhile, so repeat.
	}
}

// resizeDisk changes the size of a small filesystem. The new size must be enough for its data.
func resizeDisk(dir string, bytes uint64) error {
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT, sized(bytes)); err != nil {
		return fmt.Errorf("changing the size of the filesystem at %s: %w", dir, err)
	}
	return nil
}

func sized(bytes uint64) string { return fmt.Sprintf("size=%d,mode=0700", bytes) }

// noSmallDisk explains why a small disk isn't possible, and what to do about it.
func noSmallDisk(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		return fmt.Errorf("fault disk-full: %w: %s: %w: run bench as root, or with unshare --user --map-root-user; in a container, give it SYS_ADMIN", ErrFault, what, err)
	}
	return fmt.Errorf("fault disk-full: %w: %s: %w", ErrFault, what, err)
}
