package run

import (
	"log"
	"log/slog"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/settings"
)

func TestLinesOfLibrariesAreFormattedAndLimited(t *testing.T) {
	var out strings.Builder
	newLog(&out, settings.Config{LogFormat: "json", LogLevel: slog.LevelWarn}, &debugServer{})
	for range 100 {
		log.Print("background error")
	}
	if n := strings.Count(out.String(), `"msg":"background error"`); n != 3 {
		t.Errorf("%d lines, want 3: %s", n, &out)
	}
}
