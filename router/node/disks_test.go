package node_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/simkit"
	"lockstep/txlog/system"
)

// smallDisk is a real file system that another program fills.
type smallDisk struct {
	*simkit.Disk
	t       *testing.T
	fillers []string
}

// fill takes all space but some bytes.
func (d *smallDisk) fill(leave int64) {
	path := filepath.Join(d.Folder, fmt.Sprint("filler", len(d.fillers)))
	d.fillers = append(d.fillers, path)
	f, err := os.Create(path)
	if err != nil {
		d.t.Fatal(err)
	}
	defer f.Close()
	var size int64
	for step := int64(1 << 20); step >= 4096; step /= 16 {
		for system.Allocate(f, size, size+step) == nil {
			size += step
		}
	}
	if leave > 0 && f.Truncate(size-leave) != nil {
		d.t.Fatalf("only %d bytes were free", size)
	}
}

func (d *smallDisk) empty() {
	for _, path := range d.fillers {
		if err := os.Remove(path); err != nil {
			d.t.Fatal(err)
		}
	}
	d.fillers = nil
}

func TestSlowAFullDiskIsNoDeadEnd(t *testing.T) { simulateWithDisks(t, testAFullDisk) }

func testAFullDisk(t *testing.T) {
	disk := &smallDisk{Disk: simkit.NewDiskOfSize(t, "256M"), t: t}
	nodes := cluster(t, 3, 3, func(cfg *node.Config) {
		cfg.Overrides.SnapshotEntries = 20
		if cfg.Name == "n3" {
			cfg.Data, cfg.Overrides.Disk = filepath.Join(disk.Folder, "data"), nil
		}
	})
	n1, n3 := nodes[0], nodes[2]
	files := 0
	store := func(megabytes int) {
		content := make([]byte, 256<<10)
		for range 4 * megabytes {
			files++
			_, _ = rand.Read(content)
			n1.must("PUT", fmt.Sprint("/v1/groups/bank/files/", files), string(content))
		}
	}
	hasTrouble := func(what string) {
		t.Helper()
		n1.untilStatus(what, func(s *api.ClusterStatus) bool {
			return slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool { return strings.Contains(x.What, what) })
		})
	}
	keepsSpace := func() bool {
		info, err := os.Stat(filepath.Join(n3.cfg.Data, datadir.SpareFile))
		return err == nil && info.Size() >= 8<<20
	}
	awaits(t, "n3 keeps space aside", keepsSpace)

	t.Log("a copy that doesn't fit is refused, leaves nothing behind, and arrives once there is room")
	reached := n3.Follows("bank").Index
	n3.stop()
	store(24)
	stored := time.Now()
	awaits(t, "the leader no longer keeps its log for n3", func() bool { return time.Since(stored) > time.Minute })
	for _, m := range nodes[:2] {
		awaits(t, "the log no longer has what n3 lacks", func() bool {
			n1.must("POST", "/v1/groups/bank/transactions", `{"steps": []}`)
			first, err := m.FirstEntry("bank")
			return err == nil && first > reached+20
		})
	}
	disk.fill(60 << 20) // the reserve is 45 MiB, so the first pieces fit
	n3.start()
	hasTrouble("the disk of n3 has no room for its copy of bank")
	awaits(t, "the pieces that have arrived are gone", func() bool {
		stays := false
		_ = filepath.WalkDir(n3.cfg.Data, func(path string, _ os.DirEntry, _ error) error {
			stays = stays || strings.HasSuffix(path, ".receiving")
			return nil
		})
		return !stays && strings.Contains(simulated.log.String(), "refused a copy of a group")
	})
	disk.empty()
	n3.takeOver("bank")

	t.Log("the primary's disk fills while the group writes")
	disk.fill(0)
	hasTrouble("the copies on n3 take no more data")
	n1.until("another node leads", func(g api.GroupStatus) bool { return g.Primary != "" && g.Primary != "n3" })
	store(12) // more than the node has freed

	t.Log("the node starts again on a disk without a free byte, and gives up its copy")
	n3.stop()
	disk.fill(0)
	n3.start()
	store(1)
	n3.must("DELETE", "/v1/groups/bank/partitions/n3", "")
	awaits(t, "only the catalog is left", func() bool {
		copies, _ := os.ReadDir(filepath.Join(n3.cfg.Data, datadir.GroupsDir))
		return len(copies) == 1
	})
	disk.empty()
	awaits(t, "n3 keeps space aside again", keepsSpace)
}
