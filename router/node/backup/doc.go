// Package backup makes backups of groups, and groups from backups.
package backup
