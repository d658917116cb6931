package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"lockstep/router/backups"
	"lockstep/router/node/certs"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/traces"
	"lockstep/router/version"
	"lockstep/txlog/cert"
)

// Validate reports the first invalid setting. Some rules apply only to a new data folder.
func Validate(cfg *Config) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	if isNew, _ := datadir.Inspect(cfg.Data, cfg.Name); isNew { // opening the folder reports its errors
		return cfg.ValidateNew()
	}
	return nil
}

// Findings is the result of CheckConfig.
type Findings struct {
	// Wrong lists errors that keep the node from starting or working as configured.
	Wrong []error
	// Notes lists findings that only the operator can judge.
	Notes []string
}

func (f *Findings) wrong(err error) {
	if err != nil {
		f.Wrong = append(f.Wrong, err)
	}
}

func (f *Findings) note(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

// CheckConfig checks the files and addresses of a configuration that passed Validate. It changes
// nothing, takes no lock and contacts no other machine, so the node may be running.
func CheckConfig(ctx context.Context, cfg *config.Config) *Findings {
	f := &Findings{}
	checkCertificates(cfg, f)
	checkFolder(cfg, f)
	for _, path := range cfg.TaskAllowList().Paths() {
		if _, err := exec.LookPath(path); err != nil {
			f.wrong(fmt.Errorf("tasks.commands: %w", err))
		}
	}
	if cfg.BackupDir != "" {
		store, err := backups.New(cfg.Backups(""))
		f.wrong(err)
		if err == nil && !store.Shared() {
			f.wrong(checkWritable("backup.dir", cfg.BackupDir))
		}
	}
	sender, err := traces.Open(ctx, traces.Config{Node: cfg.Name, Version: version.String(), Endpoint: cfg.Traces, Log: cfg.Log})
	f.wrong(err)
	if sender != nil {
		f.wrong(sender.Close(ctx))
	}
	for _, l := range []config.Listener{cfg.HTTPListener(), cfg.RaftListener()} {
		f.CheckAddress(l.Setting, l.Addr, cfg.Data)
	}
	if runtime.GOOS == "windows" {
		f.note("on Windows, addresses and the right to write to folders are only checked when the node starts")
	}
	return f
}

func checkCertificates(c *config.Config, f *Findings) {
	loaded, err := certs.Open(&c.Security, c.Name, c.Data)
	f.wrong(err)
	if err != nil || loaded.Nodes == nil {
		return
	}
	if at := loaded.Ends(); time.Until(at) < cert.Soon {
		f.note("a certificate of the node ends at %s: lockstep cert node %s makes another", at.UTC().Format(time.RFC3339), c.Name)
	}
	host, _, _ := net.SplitHostPort(c.HTTP) // Validate has checked it
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return
	}
	if err := loaded.Clients.Held().Covers(host); err != nil {
		f.note("clients that ask for %s refuse its certificate: %v", c.HTTP, err)
	}
}

// checkFolder checks that this node owns the data folder or can initialize it.
func checkFolder(c *config.Config, f *Findings) {
	isNew, err := datadir.Inspect(c.Data, c.Name)
	f.wrong(err)
	if isNew && !c.Bootstrap && len(c.Join) == 0 {
		f.wrong(c.NoClusterError())
	}
	f.wrong(checkWritable("data", c.Data))
}

// checkWritable returns an error if a folder can't be written to or created.
func checkWritable(setting, dir string) error {
	at, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", setting, err)
	}
	for {
		info, err := os.Stat(at)
		switch {
		case errors.Is(err, os.ErrNotExist) && at != filepath.Dir(at):
			at = filepath.Dir(at)
			continue
		case err != nil:
			return fmt.Errorf("%s: %w", setting, err)
		case !info.IsDir():
			return fmt.Errorf("%s: %s is no folder", setting, at)
		}
		if err := writable(at); err != nil {
			return fmt.Errorf("%s: nothing can be written to %s: %w", setting, at, err)
		}
		return nil
	}
}

// CheckAddress checks that a node with this data folder could listen at an address.
func (f *Findings) CheckAddress(setting, addr, data string) {
	err := bindable(addr)
	switch {
	case err == nil:
	case !inUse(err):
		f.wrong(fmt.Errorf("%s is %s, where this machine can't listen: %w", setting, addr, err))
	case idle(data):
		f.wrong(fmt.Errorf("%s is %s, where another program listens: choose another address, or stop that program", setting, addr))
	default:
		f.note("%s is %s, where somebody listens: this node, if it runs and had this address before", setting, addr)
	}
}
