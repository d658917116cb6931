package config

import (
	"path/filepath"

	"lockstep/router/backups"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

// sendingDir holds backups that wait to arrive in a bucket.
const sendingDir = "sending"

func (c *Config) TaskAllowList() *tasks.Allow {
	return &tasks.Allow{Commands: c.Commands, Hosts: c.WebhookHosts}
}

// RaftProfile is what Profile names.
func (c *Config) RaftProfile() (txlog.Profile, error) {
	p, err := txlog.ProfileByName(c.Profile)
	if c.Overrides.ElectionTicks > 0 {
		p.ElectionTicks = c.Overrides.ElectionTicks
	}
	return p, err
}

// Backups is where a node with this id keeps backups.
func (c *Config) Backups(id string) backups.Config {
	return backups.Config{
		Place: c.BackupDir, Spool: filepath.Join(c.Data, sendingDir), Node: id, Keep: c.BackupKeep, MaxAge: c.BackupMaxAge,
		Server: c.BackupServer, Recipients: c.BackupRecipients, Identity: c.BackupIdentity,
	}
}

// TaskServer is where commands that this node runs find it, and the authority that
// they know it by.
func (c *Config) TaskServer() (server, authority string) {
	if !c.Security.Enabled() {
		return c.HTTP, ""
	}
	if c.Security.HTTPCert != "" {
		return "https://" + c.HTTP, ""
	}
	// A command has a working folder of its own.
	if authority, err := filepath.Abs(c.Security.CACert); err == nil {
		return "https://" + c.HTTP, authority
	}
	return "https://" + c.HTTP, c.Security.CACert
}
