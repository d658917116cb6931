package run

import (
	"log/slog"
	"os"
	"strings"

	"lockstep/cmd/lockstep/settings"
	"lockstep/txlog/loglimit"
)

// reloader handles SIGHUP. It reloads the certificates and the log level, and logs changed
// settings that need a restart.
type reloader struct {
	started      settings.Config // the node runs with this
	read         func() (settings.Config, error)
	certificates func() (replaced bool, err error)
	level        *slog.LevelVar
	log          *slog.Logger
}

// until reloads at each signal until the node stops or fails.
func (r *reloader) until(stop <-chan struct{}, failed <-chan error, signals <-chan os.Signal) error {
	for {
		select {
		case <-stop:
			return nil
		case err := <-failed:
			return err
		case <-signals:
			r.reload()
		}
	}
}

func (r *reloader) reload() {
	log := loglimit.Exempt(r.log) // a signal gets no other answer
	switch replaced, err := r.certificates(); {
	case err != nil:
		log.Error("reload: the certificates can't be used, the node keeps the old ones", "error", err)
	case replaced:
		log.Info("reload: the certificates were replaced")
	case r.started.Node.Security.Cert != "":
		log.Info("reload: the certificates are the same")
	}
	cfg, err := r.read()
	if err != nil {
		log.Error("reload: the configuration can't be read, the node keeps its settings", "error", err)
		return
	}
	if before := r.level.Level(); before != cfg.LogLevel {
		log.Info("reload: the log level changes", "from", levelName(before), "to", levelName(cfg.LogLevel))
		r.level.Set(cfg.LogLevel)
	} else {
		log.Info("reload: the log level is the same", "level", levelName(before))
	}
	if changed := cfg.NeedRestart(&r.started); len(changed) > 0 {
		log.Warn("reload: settings have changed that need a restart", "settings", strings.Join(changed, ", "))
	}
}
