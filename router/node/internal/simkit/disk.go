package simkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// mountOptions make ext4 write only what a program has synced, for as long as a test runs.
const mountOptions = "loop,commit=3600,noauto_da_alloc,noinit_itable"

// RunWithDisks is like Run, for a test that calls NewDisk. Its process has its own mounts, which end with it.
// That needs Linux and root, so the test is skipped elsewhere.
func RunWithDisks(t *testing.T, test func(t *testing.T, network *Network)) {
	t.Helper()
	if InOwnProcess(t) {
		inBubble(t, test)
		return
	}
	if output, err := exec.CommandContext(t.Context(), "unshare", "--mount", "true").CombinedOutput(); err != nil {
		t.Skipf("a power loss needs Linux, root and unshare: %v %s", err, output)
	}
	for _, need := range []string{"/dev/loop-control", "/sbin/mkfs.ext4"} {
		if _, err := os.Stat(need); err != nil {
			t.Skipf("a power loss needs loop devices and e2fsprogs: %v", err)
		}
	}
	cmd := Command(t, t.Name())
	unshared := exec.CommandContext(t.Context(), "unshare", append([]string{"--mount"}, cmd.Args...)...)
	unshared.Env = cmd.Env
	runProcess(t, unshared)
}

// Disk is a real file system that can lose its power. It lives in a file, which has only what the kernel has written out.
type Disk struct {
	Folder string

	t     *testing.T
	image string
}

// NewDisk returns an empty disk. The test must be run by RunWithDisks.
func NewDisk(t *testing.T) *Disk {
	t.Helper()
	d := &Disk{Folder: t.TempDir(), t: t, image: newImage(t)}
	d.run("/sbin/mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1", d.image, "4G")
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
		d.run("cp", "--sparse=always", d.image, path)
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

func (d *Disk) mount() { d.run("mount", "-t", "ext4", "-o", mountOptions, d.image, d.Folder) }

func (d *Disk) unmount() { d.run("umount", "--lazy", d.Folder) }

func (d *Disk) run(program string, args ...string) {
	d.t.Helper()
	if output, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
}
