package main

import (
	"os"
	"runtime/debug"
)

// crashByAbort makes panics in any goroutine, and runtime errors, end the process with SIGABRT.
// Go would exit with 2, our code for wrong usage, and systemd would not restart the node.
func crashByAbort() { debug.SetTraceback("crash") }

// wantsCore reports whether the operator asked for core files. They are off by default, because
// they are as large as the node's memory.
func wantsCore() bool { return os.Getenv("GOTRACEBACK") == "crash" }
