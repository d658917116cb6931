package router

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/backups"
)

// Backups gives access to the nodes' backups. Refusals are a *Problem.
type Backups interface {
	// Backups lists a group's backups on all nodes. An empty name selects all groups.
	Backups(ctx context.Context, group string) (BackupList, error)
	// CheckBackup reads a whole backup on a node that has it.
	CheckBackup(ctx context.Context, name string) (BackupCheck, error)
}

// BackupList lists backups and their locations.
type BackupList struct {
	// Cluster identifies this cluster in its backups.
	Cluster string         `json:"cluster"`
	Backups []BackupStatus `json:"backups"` // the newest first
	Places  []BackupPlace  `json:"places"`
	// Missing are nodes that did not answer.
	Missing []string `json:"missing,omitempty"`
}

// BackupStatus is one backup, or the log between two.
type BackupStatus struct {
	backups.Backup
	Place string `json:"place"`
	Node  string `json:"node"` // a node that has it
}

// BackupPlace is a folder or a bucket in which nodes keep backups.
type BackupPlace struct {
	Place    string   `json:"place"`
	Nodes    []string `json:"nodes"`
	Encrypts bool     `json:"encrypts"`
	Error    string   `json:"error,omitempty"` // why it can't be listed
}

// BackupCheck describes a backup whose checksums are all correct.
type BackupCheck struct {
	Name         string    `json:"name"`
	Node         string    `json:"node"` // the node that read it
	Group        string    `json:"group"`
	Log          bool      `json:"log,omitempty"`
	From         uint64    `json:"from"` // revisions
	To           uint64    `json:"to"`
	Time         time.Time `json:"time"` // of the last revision
	Transactions uint64    `json:"transactions"`
}

// backups lists backups or verifies one.
func (s *Server) backups(rq *request) *Problem {
	if s.cfg.Backups == nil {
		return &Problem{Code: "not_implemented", Detail: "this node does not serve backups"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.deadline.Add(-min(time.Until(rq.deadline)/10, answerGrace)))
	defer cancel()
	go s.cancelOnStop(ctx, cancel)
	var answer any
	var err error
	if rq.route == routeBackups {
		answer, err = s.cfg.Backups.Backups(ctx, string(rq.ctx.QueryArgs().Peek("group")))
	} else {
		answer, err = s.cfg.Backups.CheckBackup(ctx, rq.arg)
	}
	if err != nil {
		return problemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, answer)
}

func locateBackups(rest string) target {
	if rest == "" {
		return target{route: routeBackups}
	}
	if segments, n, ok := split([]byte(rest)[1:]); ok && rest[0] == '/' && n == 2 && segments[1] == "verify" {
		return target{route: routeBackupVerify, arg: segments[0]}
	}
	return target{}
}
