package config

import (
	"path/filepath"

	"lockstep/router/backups"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

// sendingDir holds backups that wait for their upload to a bucket.
const sendingDir = "sending"

// TaskAllowList returns the commands and hosts that tasks may use.
func (c *Config) TaskAllowList() *tasks.Allow {
	return &tasks.Allow{Commands: c.Commands, Hosts: c.WebhookHosts, Proxy: c.WebhookProxy, Deployed: c.Deployed}
}

// RaftProfile returns the log's timeouts for Profile.
func (c *Config) RaftProfile() (txlog.Profile, error) {
	p, err := txlog.ProfileByName(c.Profile)
	if c.Overrides.ElectionTicks > 0 {
		p.ElectionTicks = c.Overrides.ElectionTicks
	}
	return p, err
}

// Backups returns the backup settings of the node with this id.
func (c *Config) Backups(id string) backups.Config {
	return backups.Config{
		Place: c.BackupDir, Spool: filepath.Join(c.Data, sendingDir), Node: id, Keep: c.BackupKeep, MaxAge: c.BackupMaxAge,
		Server: c.BackupServer, Recipients: c.BackupRecipients, Identity: c.BackupIdentity,
	}
}

// TaskServer returns the address and the CA file with which a task's command reaches this node.
func (c *Config) TaskServer() (server, authority string) {
	if !c.Security.Enabled() {
		return c.HTTP, ""
	}
	if c.Security.HTTPCert != "" {
		return "https://" + c.HTTP, ""
	}
	// A command runs in another working directory.
	if authority, err := filepath.Abs(c.Security.CACert); err == nil {
		return "https://" + c.HTTP, authority
	}
	return "https://" + c.HTTP, c.Security.CACert
}
