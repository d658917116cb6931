package txlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lni/dragonboat/v4/logger"
)

// libraryLog is where the library's log goes. The library takes one logger factory per process and
// panics if there is a second. So this is the only package variable with state. It is set up once
// and refers to the host that was opened last.
var libraryLog struct {
	once   sync.Once
	target atomic.Pointer[slog.Logger]
	fatal  atomic.Pointer[func(error)] // Config.OnFatal
}

func routeLibraryLog(log *slog.Logger, fatal func(error)) {
	libraryLog.target.Store(log)
	libraryLog.fatal.Store(&fatal)
	libraryLog.once.Do(func() {
		logger.SetLoggerFactory(func(pkg string) logger.ILogger { return libraryLogger{pkg: pkg} })
	})
}

// ReplaceNode is the fix for data that can't be trusted, if there are other nodes. The old folder may have what no other node has.
const ReplaceNode = "Move its data folder aside, and keep it; start the node with an empty one and --replace: it gets everything that other nodes have copies of"

// libraryLogger is the library's logger for one of its packages. It logs one level lower than the
// library asks for, because the library warns about normal events such as dropped messages and lost
// votes.
type libraryLogger struct{ pkg string }

func (libraryLogger) SetLevel(logger.LogLevel) {}

func (l libraryLogger) Debugf(format string, args ...any) { l.log(slog.LevelDebug-4, format, args) }

func (l libraryLogger) Infof(format string, args ...any) { l.log(slog.LevelDebug, format, args) }

func (l libraryLogger) Warningf(format string, args ...any) { l.log(slog.LevelDebug, format, args) }

func (l libraryLogger) Errorf(format string, args ...any) { l.log(slog.LevelInfo, format, args) }

// Panicf must panic: the library relies on it.
func (l libraryLogger) Panicf(format string, args ...any) {
	l.log(slog.LevelError, format, args)
	text := fmt.Sprintf("raft library ("+l.pkg+"): "+format, args...)
	if damage := l.damage(format, args); damage != nil {
		if fatal := libraryLog.fatal.Load(); fatal != nil && *fatal != nil {
			(*fatal)(damage)
		}
		text += ": " + damage.Error()
	}
	panic(text)
}

// damage returns ErrDamaged if that is why the library panics on a goroutine of its own. checkedStore
// has the panics of reads, whose callers may continue.
func (l libraryLogger) damage(format string, args []any) error {
	if strings.HasPrefix(format, "invalid commitTo index") {
		return fmt.Errorf("%w, or of an earlier day: it lacks entries that this node has acknowledged", ErrDamaged)
	}
	if len(args) != 1 {
		return nil
	}
	switch err, ok := args[0].(error); {
	case errors.Is(err, ErrDamaged):
		return err
	case ok && l.pkg == "logdb" && showsDamage(err):
		return fmt.Errorf("%w: a compaction can't read it: %w", ErrDamaged, err)
	}
	return nil
}

func (l libraryLogger) log(level slog.Level, format string, args []any) {
	target := libraryLog.target.Load()
	if target == nil || !target.Enabled(context.Background(), level) {
		return
	}
	target.Log(context.Background(), level, fmt.Sprintf(format, args...), "part", "raft/"+l.pkg)
}
