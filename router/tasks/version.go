package tasks

import (
	"crypto/sha256"
	"encoding/hex"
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

// VersionPath returns the path of a version. Its content is the canonical definition, which names
// the program.
func VersionPath(task, id string) string { return Folder + task + "/versions/" + id }

// VersionID returns the name of the version with a canonical definition.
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
