package run

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync"
	"time"

	"lockstep/cmd/lockstep/settings"
)

// recentBytes is how much log is kept in memory for bundles: an hour for a quiet node, minutes
// for one in trouble.
const recentBytes = 1 << 20

// debugServer serves the log, the log level and profiles at the --debug address.
type debugServer struct {
	level  slog.LevelVar
	recent recent
}

// recent keeps the last lines of a log.
type recent struct {
	mu    sync.Mutex
	lines []byte
}

func (r *recent) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, p...)
	if over := len(r.lines) - recentBytes; over > recentBytes/4 { // trim rarely, because it copies
		end := over + strings.IndexByte(string(r.lines[over:]), '\n') + 1
		r.lines = append(make([]byte, 0, 2*recentBytes), r.lines[end:]...)
	}
	return len(p), nil
}

func (r *recent) text() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]byte(nil), r.lines...)
}

// serve answers at an address until stop is called.
func (d *debugServer) serve(address string, log *slog.Logger) (stop func(), err error) {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen at debug address %s: %w; choose another with --debug, or stop what uses it", address, err)
	}
	srv := &http.Server{Handler: d.handler(), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		if err := srv.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			log.Warn("the debug server has stopped", "error", err)
		}
	}()
	return func() { _ = srv.Close() }, nil
}

// handler has no /debug/pprof/cmdline: flags may hold secrets.
func (d *debugServer) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/cmdline", http.NotFound)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("GET /log", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(d.recent.text()) })
	mux.HandleFunc("GET /level", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, levelName(d.level.Level())) })
	mux.HandleFunc("PUT /level", d.putLevel)
	return http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		host, _, err := net.SplitHostPort(rq.Host)
		if err != nil {
			host = rq.Host
		}
		if !settings.IsLoopback(host) { // blocks DNS rebinding
			http.Error(w, "use a loopback address", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, rq)
	})
}

func (d *debugServer) putLevel(w http.ResponseWriter, rq *http.Request) {
	text, err := io.ReadAll(io.LimitReader(rq.Body, 100))
	var level slog.Level
	if err == nil {
		err = settings.SetLevel(&level, strings.TrimSpace(string(text)))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	d.level.Set(level)
	fmt.Fprintln(w, levelName(level))
}

func levelName(l slog.Level) string { return strings.ToLower(l.String()) }
