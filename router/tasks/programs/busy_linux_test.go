package programs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The child stands for one that was forked while the file was open, and is slow to exec.
func TestANewExecutableIsNotBusy(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()
	f, err := root.OpenFile("start", os.O_WRONLY|os.O_CREATE, executableMode)
	must(t, err)
	f.WriteString(script)
	child := exec.Command("sleep", "0.2")
	child.ExtraFiles = []*os.File{f}
	must(t, child.Start())
	defer child.Wait()
	must(t, closeExecutable(root, "start", f))
	must(t, exec.Command(filepath.Join(dir, "start")).Run())
}
