package tasks

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"regexp"
	"strings"
	"time"
)

// Program is the code of a deployed task. Its content is a file of the task's group (ProgramPath).
type Program struct {
	SHA256 string `json:"sha256"`
	// Archive is the format of an archive. It is empty for a single executable.
	Archive string `json:"archive,omitempty"`
}

// Values of Program.Archive.
const (
	ArchiveTar     = "tar"
	ArchiveTarGzip = "tar.gz"
	ArchiveZip     = "zip"
)

// Folder begins the paths of a group's files that belong to deployed tasks. The last name of each
// such path is the SHA-256 of its content.
const Folder = "$tasks/"

// ProgramPath returns the path of a program's content.
func ProgramPath(task, sha256 string) string { return Folder + task + "/programs/" + sha256 }

// VersionPath returns the path of a version. Its content is a VersionDocument, which names
// the program.
func VersionPath(task, id string) string { return Folder + task + "/versions/" + id }

// VersionDocument returns the content of a definition's version. It has no group, so that a version
// keeps its id in a fork or a restored group.
func (d *Definition) VersionDocument() ([]byte, error) {
	portable := *d
	portable.Group = ""
	return portable.Canonical()
}

// VersionID returns the name of the version with a VersionDocument.
func VersionID(canonical []byte) string {
	sum := sha256.Sum256(canonical)
	return hex.EncodeToString(sum[:])
}

// Privileged reports whether only admins may store or replace the definition.
func (d *Definition) Privileged() bool {
	return d.Role != "" || len(d.Secrets) > 0 || d.RunsAnyCode()
}

// RunsAnyCode reports whether the definition needs the setting tasks.deployed. Variables do, because
// some of them make a program load other code.
func (d *Definition) RunsAnyCode() bool { return d.Program != nil || len(d.Env) > 0 }

// NeedsReport reports whether nodes say in advance if they can run the definition. Others keep the
// placement of earlier releases, whose nodes don't report.
func (d *Definition) NeedsReport() bool {
	return d.RunsAnyCode() || len(d.Secrets) > 0 || d.Mirror != nil
}

// The defaults of a trial are those of Nomad's min_healthy_time and healthy_deadline.
const (
	defaultHealthyFor    = 10 * time.Second
	defaultHealthyWithin = 5 * time.Minute
	// leastTrialSlack is the time that healthy_within must leave for the start and the last check.
	leastTrialSlack = time.Second
)

// TrialTimes returns healthy_for and healthy_within, or their defaults.
func (d *Definition) TrialTimes() (healthyFor, healthyWithin time.Duration) {
	return timeOf(d.HealthyFor, defaultHealthyFor), timeOf(d.HealthyWithin, defaultHealthyWithin)
}

var sha256Text = regexp.MustCompile(`^[0-9a-f]{64}$`)

func (d *Definition) validProgram() *Wrong {
	p := d.Program
	if p == nil {
		return nil
	}
	if !sha256Text.MatchString(p.SHA256) {
		return wrong("/program/sha256", "give the SHA-256 of the stored program: 64 digits 0-9 and a-f")
	}
	switch p.Archive {
	case "", ArchiveTar, ArchiveTarGzip, ArchiveZip:
	default:
		return wrong("/program/archive", "%.40q: write %s, %s or %s, or leave it out for a single executable", p.Archive, ArchiveTar, ArchiveTarGzip, ArchiveZip)
	}
	if len(d.Run) == 0 {
		return wrong("/run", "a program needs run: its name or its path in the archive, then its arguments")
	}
	switch path, inside := localPath(d.Run[0]); {
	case !inside:
		return wrong("/run/0", "%.80q: write a path inside the program's folder, such as bin/start, with '/' and without '..'", d.Run[0])
	case p.Archive == "" && strings.Contains(path, "/"):
		return wrong("/run/0", "%.80q: a single executable gets a name without '/'; for an archive, give program.archive", d.Run[0])
	}
	return nil
}

// localPath returns a command's first word without "./". It reports whether that names a file inside a
// folder on every system.
func localPath(word string) (path string, inside bool) {
	path = strings.TrimPrefix(word, "./")
	return path, fs.ValidPath(path) && path != "." && plainText(path) && !strings.ContainsAny(path, `\:`)
}

// mayContain reports whether the task's program may have the file that a command's first word names.
func (d *Definition) mayContain(word string) bool {
	path, inside := localPath(word)
	if d.Program == nil || !inside {
		return false
	}
	own, _ := localPath(d.Run[0])
	return d.Program.Archive != "" || path == own
}

// check is a command that examines the task's own. pointer is its place in the definition.
type check struct {
	pointer string
	words   []string
}

func (d *Definition) checks() (out []check) {
	if d.Health != nil && len(d.Health.Run) > 0 {
		out = append(out, check{"/health/run", d.Health.Run})
	}
	if len(d.Verify) > 0 {
		out = append(out, check{"/verify", d.Verify})
	}
	return out
}

// validChecks refuses relative paths that can't be in the program. Names and absolute paths may be in
// a node's tasks.commands.
func (d *Definition) validChecks() *Wrong {
	for _, c := range d.checks() {
		word := c.words[0]
		relative := strings.Contains(word, "/") && !strings.HasPrefix(word, "/") && !strings.Contains(word, ":")
		if d.Program != nil && relative && !d.mayContain(word) {
			return wrong(c.pointer+"/0", "%.80q is not in the program's folder: write a path inside it, or a command of tasks.commands", word)
		}
	}
	return nil
}

func (d *Definition) validTrial() *Wrong {
	if d.Program == nil {
		if d.HealthyFor != "" || d.HealthyWithin != "" || d.Verify != nil {
			return wrong("/program", "healthy_for, verify and healthy_within are about a new version of a program: deploy one (lockstep task deploy), or leave them out")
		}
		return nil
	}
	if d.Verify != nil && (len(d.Verify) == 0 || d.Verify[0] == "") {
		return wrong("/verify", "name a file of the program or a command of tasks.commands, then its arguments")
	}
	for _, w := range []*Wrong{
		validCommand("/verify", d.Verify), validTime("/healthy_for", d.HealthyFor, 0), validTime("/healthy_within", d.HealthyWithin, leastTrialSlack),
	} {
		if w != nil {
			return w
		}
	}
	if healthyFor, within := d.TrialTimes(); within < healthyFor+leastTrialSlack {
		return wrong("/healthy_within", "%v leaves no time to start the program and then stay healthy for %v: raise it, or lower healthy_for", within, healthyFor)
	}
	return nil
}
