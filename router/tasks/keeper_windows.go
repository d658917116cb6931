package tasks

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"lockstep/txlog/system"
)

// keeperAttributes keep the Ctrl-C of the node's console from a keeper.
func keeperAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// discardSignals catches Ctrl-Break and the end of the console, and does nothing with them.
func discardSignals() { signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM) }

func terminateGroup(pid int) { system.AskFamily(pid) }
func killGroup(pid int)      { system.KillFamily(pid) }

// tree is a command with its job.
type tree struct{ cmd *exec.Cmd }

func startTree(cmd *exec.Cmd) (*tree, error) { return &tree{cmd}, system.StartFamily(cmd) }

// wait returns the exit text of the first process, and kills the others.
func (t *tree) wait(func(string)) string {
	err := t.cmd.Wait()
	t.kill()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return strings.Replace(exit.ProcessState.String(), "exit status", "exit code", 1)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

func (t *tree) terminate() { terminateGroup(t.cmd.Process.Pid) }
func (t *tree) kill()      { killGroup(t.cmd.Process.Pid) }

// killMarked needs Linux's /proc.
func killMarked(string) {}
