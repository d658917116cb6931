package simkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// mountOptions keep ext4 from writing what no program has synced. The kernel still does after about 30 seconds.
// One sync also stores the changes of all folders, so a Disk rarely shows that the sync of a folder is missing.
const mountOptions = "loop,commit=3600,noauto_da_alloc,noinit_itable"

// RunWithDisks is like Run, for a test that calls NewDisk. Its process has its own mounts, which end with it.
// That needs Linux and root, so the test is skipped elsewhere.
func RunWithDisks(t *testing.T, test func(t *testing.T, network *Network)) {
	t.Helper()
	if InOwnProcess(t) {
		inBubble(t, test)
		return
	}
	image := newImage(t)
	for _, probe := range [][]string{formatCommand(image, "4G"), mountCommand(image, t.TempDir())} {
		if output, err := withOwnMounts(t, probe).CombinedOutput(); err != nil {
			t.Skipf("a power loss needs Linux, root, loop devices and e2fsprogs: %v %s", err, output)
		}
	}
	plain := Command(t, t.Name())
	cmd := withOwnMounts(t, plain.Args)
	cmd.Env = plain.Env
	runProcess(t, cmd)
}

func withOwnMounts(t *testing.T, command []string) *exec.Cmd {
	return exec.CommandContext(t.Context(), "unshare", append([]string{"-m"}, command...)...)
}

func formatCommand(image, size string) []string {
	return []string{"/sbin/mkfs.ext4", "-q", "-m0", "-b4096", "-E", "lazy_itable_init=1,lazy_journal_init=1", image, size}
}

func mountCommand(image, folder string) []string {
	return []string{"mount", "-t", "ext4", "-o", mountOptions, image, folder}
}

// Disk is a real file system that can lose its power. It lives in a file, which has only what the kernel has written out.
type Disk struct {
	Folder string

	t     *testing.T
	image string
}

// NewDisk returns an empty disk. The test must be run by RunWithDisks.
func NewDisk(t *testing.T) *Disk { return NewDiskOfSize(t, "4G") }

// NewDiskOfSize is NewDisk with a size such as 64M.
func NewDiskOfSize(t *testing.T, size string) *Disk {
	t.Helper()
	d := &Disk{Folder: t.TempDir(), t: t, image: newImage(t)}
	d.run(formatCommand(d.image, size)...)
	d.mount()
	t.Cleanup(d.unmount)
	return d
}

// LosePower takes from all disks what they haven't written at this moment. stop must end the programs that use them.
// Whatever those write until then is lost too.
func LosePower(disks []*Disk, stop func()) {
	synctest.Wait()
	var written []string
	for _, d := range disks {
		written = append(written, d.copyImage())
	}
	stop()
	for i, d := range disks {
		d.unmount()
		if err := os.Remove(d.image); err != nil {
			d.t.Fatal(err)
		}
		d.image = written[i]
		d.mount()
	}
}

// copyImage begins again if the kernel writes meanwhile, because no real disk would have had that mix.
func (d *Disk) copyImage() (path string) {
	path = newImage(d.t)
	for {
		before := d.lastWrite()
		d.run("cp", d.image, path) // GNU's keeps the holes
		if d.lastWrite().Equal(before) {
			return path
		}
	}
}

func (d *Disk) lastWrite() time.Time {
	info, err := os.Stat(d.image)
	if err != nil {
		d.t.Fatal(err)
	}
	return info.ModTime()
}

func newImage(t *testing.T) string { return filepath.Join(t.TempDir(), "disk") }

func (d *Disk) mount() { d.run(mountCommand(d.image, d.Folder)...) }

func (d *Disk) unmount() { d.run("umount", "-l", d.Folder) }

func (d *Disk) run(command ...string) {
	d.t.Helper()
	if output, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		d.t.Fatalf("%q: %v\n%s", command, err, output)
	}
}
