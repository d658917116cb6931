package dev

import (
	"os"

	"golang.org/x/sys/windows"
)

func discardTyped(in *os.File) error { return windows.FlushConsoleInputBuffer(windows.Handle(in.Fd())) }
