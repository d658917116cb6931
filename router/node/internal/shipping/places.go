package shipping

import (
	"context"
	"path"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
)

const (
	// A node looks for the writer's witness when that changes, and again after witnessEvery, because a share may
	// have been unmounted. While it is missing, the node looks every witnessRetry. All are in ticks.
	witnessEvery = 300
	witnessRetry = 20
	// witnessPatience allows for a file that the writer has just replaced.
	witnessPatience = 2
	// witnessWait allows for a slow listing.
	witnessWait = 2 * time.Minute
)

// watchPlace checks that this node would continue the same backup as the writer. Settings can't tell, because
// one path may lead to different disks, and different paths to one share.
func (s *Service) watchPlace() {
	var last string
	var next time.Time
	misses := 0
	for ; s.Self.Ctx.Err() == nil; process.Sleep(s.Self.Ctx, s.ticks(1)) {
		at, r, ok := s.currentWriter()
		row, _ := s.Catalog.Current().Node(s.Self.ID)
		if ok && at.ID == s.Self.ID || s.Catalog.Current().Passive(row) { // a standby site may have its own place
			s.apart.Store(false)
			last = ""
			continue
		}
		if r.Witness == "" || r.Witness == last && time.Now().Before(next) {
			continue
		}
		if r.Witness != last {
			last, misses = r.Witness, 0
		}
		pause := witnessRetry
		switch found, err := s.sees(r.Witness); {
		case err != nil: // that proves nothing
		case found:
			misses, pause = 0, witnessEvery
			s.apart.Store(false)
		case misses == 0:
			misses, pause = 1, witnessPatience
		default:
			s.apart.Store(true)
		}
		next = time.Now().Add(s.ticks(time.Duration(pause)))
	}
}

// sees lists the folder, because a share may remember for a while that a name was missing.
func (s *Service) sees(witness string) (bool, error) {
	ctx, cancel := context.WithTimeout(s.Self.Ctx, witnessWait)
	defer cancel()
	names, err := s.place.Within(path.Dir(witness)).Names(ctx, path.Base(witness))
	return slices.Contains(names, path.Base(witness)), err
}

// placeTroubles names the nodes that don't see the writer's backup. Only operators see the places.
func placeTroubles(c subject.Cluster) (all []api.Trouble) {
	writing, writer, ok := writerReport(c)
	for i := range c.Reports {
		node := c.Reports[i].Name
		r, _ := reportOf(&c.Reports[i])
		if ok && r.Apart != "" && node != writer && sameSite(c, node, writer) {
			all = append(all, api.Trouble{
				Severity: api.Warning, Node: node,
				What:    node + " has another place for the backup than " + writer,
				Affects: "if it takes over, the backup goes on where nobody expects it, and the usual place gets old",
				Do:      "give all nodes a backup.dir that leads to one bucket or shared folder, and check their mounts",
				Output:  writer + " writes to " + writing.Folder + ", and " + node + " doesn't find that backup in its " + r.Apart,
			})
		}
	}
	return all
}
