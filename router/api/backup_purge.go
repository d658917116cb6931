package api

// BackupPurge is the result of purging a group's past from the backups.
type BackupPurge struct {
	Group string `json:"group"`
	// Exists means that the group lives, and keeps a fresh full backup.
	Exists bool `json:"exists"`
	// Places has the folders from which files were removed.
	Places []string `json:"places"`
	// Failures says where files of the group may be left, and what to do.
	Failures []string `json:"failures,omitempty"`
}
