package accidents

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/config"
	"lockstep/txlog/testkit/wait"
)

// accident happens to a cluster whose backup is good. Once it returns, each green status must be true.
type accident struct {
	name   string
	needs  trait
	happen func(*trial)
}

var accidents = [...]accident{
	{"back to a snapshot, with a shorter history", "", func(tr *trial) { tr.goBack(tr.random.IntN(2)) }},
	{"back to a snapshot, with a longer history", "", func(tr *trial) { tr.goBack(abandonedRows + tr.random.IntN(8)) }},
	{"a clone beside its original", oneNode, (*trial).runClone},
	{"a new key", "", (*trial).changeKey},
	{"a node without recipients", encrypted, (*trial).forgetRecipients},
	{"lost files", "", (*trial).loseFiles},
	{"damaged files", readsBack, (*trial).damageFiles},
	{"expired files", shortMemory, (*trial).expireFiles},
	{"a reused name", "", (*trial).reuseName},
	{"a takeover", threeNodes, (*trial).stopWriter},
	{"a bucket that fails", inBucket, (*trial).failRequests},
	{"a bucket that stalls", inBucket, (*trial).stallRequests},
}

const abandonedRows = 5

// goBack puts all volumes back to a snapshot. Some groups get new rows before the backup goes on.
func (tr *trial) goBack(newRows int) {
	c := tr.cluster
	tr.idle = true // so the lengths of the histories are known
	groups := allGroups[tr.random.IntN(len(allGroups)):]
	fill := func(rows int) {
		for _, group := range slices.Repeat(groups, rows) {
			tr.insert(c, group)
		}
	}
	c.stop()
	earlier := c.snapshot()
	c.start()
	fill(abandonedRows)
	abandoned := tr.awaitGreen(c)
	c.stop()
	c.mount(earlier)
	if newRows >= abandonedRows { // or the writer would see a shorter log first
		c.configure(func(cfg *config.Config) { cfg.BackupCluster = config.Never })
		c.start()
		fill(newRows)
		c.stop()
		c.configure(func(cfg *config.Config) { cfg.BackupCluster = config.Continuous })
		c.start()
	} else {
		c.start()
		fill(newRows)
	}
	tr.awaitGreen(c)
	tr.checkAbandoned(abandoned)
}

// runClone needs a single node, because copies of several would call the original's addresses.
func (tr *trial) runClone() {
	original, clone := tr.cluster, tr.newCluster()
	original.stop()
	clone.mount(original.snapshot())
	clone.configure(func(cfg *config.Config) { cfg.BackupRecipients = original.members[0].cfg.BackupRecipients })
	both := []*cluster{original, clone}
	for _, c := range both {
		c.start()
	}
	for _, c := range both {
		tr.write(c, 3)
	}
	wait.Until(tr.t, "the two have different folders", func() ([]status, bool) {
		a, b := original.status(), clone.status()
		return []status{a, b}, a.Folder != b.Folder && a.Folder != "" && b.Folder != ""
	})
	for _, c := range both {
		tr.awaitRepair(c)
	}
	for _, c := range both {
		tr.write(c, 3)
		tr.check(tr.awaitGreen(c))
	}
	clone.stop()
}

func (tr *trial) changeKey() {
	abandoned := tr.awaitGreen(tr.cluster)
	tr.cluster.stop()
	tr.useNewKey()
	tr.cluster.start()
	tr.awaitGreen(tr.cluster)
	tr.checkAbandoned(abandoned)
}

// forgetRecipients starts the first node without them. The operator then gives them back, or ends encryption.
func (tr *trial) forgetRecipients() {
	c, careless := tr.cluster, tr.cluster.members[0]
	endsEncryption := tr.random.IntN(2) == 0
	c.stop()
	careless.cfg.BackupRecipients = nil
	c.start()
	tr.write(c, 3)
	written := time.Now()
	tr.await(c, "the status names the node without recipients", func(s status) bool {
		tr.files()
		return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool {
			return t.Node == careless.cfg.Name && strings.Contains(fmt.Sprint(t), "recipients")
		})
	})
	if len(c.members) > 1 {
		tr.check(tr.await(c, "another node goes on", func(s status) bool { return s.Point.After(written) }))
	}
	c.stop()
	tr.files()
	careless.cfg.BackupRecipients = []string{tr.key.recipient}
	if endsEncryption {
		tr.key = key{}
		c.configure(func(cfg *config.Config) { cfg.BackupRecipients = []string{"none"} })
	}
	c.start()
}

// victims returns some files of the current folder: all, or those of one kind, or one of these.
func (tr *trial) victims() map[string][]byte {
	patterns := pick(tr.random, [][]string{{"*"}, {"point-*"}, {"quiet-*"}, {"system-*"}, {"*[0-9].lockstep"}, {"pack-*", "*-log.lockstep"}})
	onlyOne := tr.random.IntN(2) == 0
	folder := tr.awaitGreen(tr.cluster).folder()
	files := tr.files()
	tr.kept[folder] = &older{harmed: time.Now()}
	maps.DeleteFunc(files, func(name string, _ []byte) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, err := path.Match(folder+"/"+pattern, name)
			must(tr.t, err)
			return matches
		})
	})
	if onlyOne && len(files) > 0 {
		name := pick(tr.random, slices.Sorted(maps.Keys(files)))
		files = map[string][]byte{name: files[name]}
	}
	tr.t.Logf("%s it hits %s", clock(time.Now()), slices.Sorted(maps.Keys(files)))
	return files
}

func (tr *trial) loseFiles() {
	whileStopped := tr.random.IntN(4) == 0
	files := tr.victims()
	if whileStopped {
		tr.cluster.stop()
	}
	for name := range files {
		tr.place.remove(name)
	}
	if whileStopped {
		tr.cluster.start()
		return
	}
	tr.awaitRepair(tr.cluster)
}

func (tr *trial) damageFiles() {
	truncates := tr.random.IntN(3) == 0
	for name, content := range tr.victims() {
		at := tr.random.IntN(len(content))
		content[at] ^= 1
		if truncates {
			content = content[:at]
		}
		tr.place.put(name, content)
	}
	tr.awaitRepair(tr.cluster)
}

// awaitRepair covers the time in which the nodes can't know what has happened to the place. The status
// shows when they have read it back. It doesn't show a listing, so only a restore can tell that.
func (tr *trial) awaitRepair(c *cluster) {
	now := time.Now()
	if tr.traits.has(readsBack) {
		tr.await(c, "the backup is read back after "+clock(now), func(s status) bool { return s.Checked.After(now) })
		return
	}
	wait.Works(tr.t, func() error {
		_, err := tr.restore(tr.awaitGreen(c))
		return err
	})
}

// expireFiles is a rule for expiry that is long enough: it takes only files from before the oldest full
// backup that the status needs. So the quiet group must get a new one, and the nodes get no time to repair.
func (tr *trial) expireFiles() {
	old, now := tr.files(), time.Now()
	p := tr.await(tr.cluster, "all full backups are from after "+clock(now), func(s status) bool { return s.greenAfter(now) && s.Full.After(now) })
	for name := range old {
		tr.place.remove(name)
	}
	clear(tr.kept)
	tr.check(p)
}

func (tr *trial) reuseName() {
	c, group := tr.cluster, pick(tr.random, allGroups)
	p := tr.awaitGreen(c)
	share, _ := tr.check(p).Group(group)
	kept := tr.keptIn(p.folder())
	kept.lives = append(kept.lives, formerLife{share, p.Point, p.history})
	_, err := c.client().DeleteGroup(tr.t.Context(), group, true)
	must(tr.t, err)
	c.history = c.history.without(group)
	c.create(group)
	tr.insert(c, group)
	if !tr.traits.has(shortMemory) {
		return
	}
	for range shortKeep { // with the first one, they would displace the former life's
		now := time.Now()
		tr.await(c, "the new life gets another full backup", func(s status) bool { return s.Full.After(now) })
	}
}

func (tr *trial) stopWriter() {
	c := tr.cluster
	before := tr.awaitGreen(c)
	wait.Until(tr.t, "the cluster can lose a node", c.allVote)
	tr.write(c, 3)
	c.stopMember(c.member(before.Node))
	tr.write(c, 3)
	after := tr.awaitGreen(c)
	tr.check(after)
	if after.Folder != before.Folder {
		tr.t.Fatalf("the next node doesn't continue %s: %+v", before.Folder, after.status)
	}
	c.start()
}

// failRequests refuses all requests. Then it fails all in some way, or half of them, or all but those for points.
func (tr *trial) failRequests() {
	all := func(*http.Request) bool { return true }
	how := pick(tr.random, []fate{refused, overloaded, servedButFails})
	coin := rand.New(rand.NewPCG(tr.random.Uint64(), 0))
	some := pick(tr.random, []func(*http.Request) bool{
		all,
		func(*http.Request) bool { return coin.IntN(2) == 0 },
		func(r *http.Request) bool { return !strings.Contains(r.URL.String(), "point-") },
	})
	tr.disturb(refused, all)
	tr.disturb(how, some)
	tr.cutOffWriter(how)
}

// stallRequests never answers some uploads or listings.
func (tr *trial) stallRequests() {
	method := pick(tr.random, []string{http.MethodPut, http.MethodGet})
	tr.disturb(stalled, func(r *http.Request) bool { return r.Method == method })
	tr.cutOffWriter(stalled)
}

// disturb gives a fate to some requests. Meanwhile, the status must not promise too much.
func (tr *trial) disturb(how fate, hits func(*http.Request) bool) {
	c, b := tr.cluster, tr.place.(*bucket)
	tr.awaitGreen(c)
	var count atomic.Int64
	b.follow(func(_ string, r *http.Request) fate {
		if !hits(r) {
			return served
		}
		count.Add(1)
		return how
	})
	defer b.follow(nil)
	tr.write(c, 3)
	least := count.Load() + 4 // so a round has tried to store those writes
	if how == stalled {
		least = 1
	}
	p := tr.await(c, "requests have met the fault", func(status) bool { return count.Load() >= least })
	if !p.Point.IsZero() {
		tr.check(p)
	}
}

// cutOffWriter gives a fate to all requests of the node that writes, if another one can go on.
func (tr *trial) cutOffWriter(how fate) {
	c, b := tr.cluster, tr.place.(*bucket)
	if len(c.members) == 1 {
		return
	}
	writer := tr.awaitGreen(c).Node
	defer b.follow(nil)
	b.follow(func(user string, _ *http.Request) fate {
		if user == writer {
			return how
		}
		return served
	})
	tr.write(c, 3)
	now := time.Now()
	tr.check(tr.await(c, writer+" gives way", func(s status) bool { return s.Node != writer && s.Point.After(now) }))
}
