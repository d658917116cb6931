package cli

import (
	"os"

	"golang.org/x/sys/windows"
)

// PrepareConsole makes a console understand escape sequences. One that can't counts as a dumb terminal.
func PrepareConsole() {
	for _, out := range []*os.File{os.Stdout, os.Stderr} {
		var mode uint32
		console := windows.Handle(out.Fd())
		if windows.GetConsoleMode(console, &mode) == nil && windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) != nil {
			_ = os.Setenv("TERM", "dumb") // fails only for an invalid name
		}
	}
}

// inForeground reports whether the input is a console. Windows has no background jobs that share one.
func inForeground(in *os.File) bool { return IsInteractive(in) }
