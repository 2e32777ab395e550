//go:build !linux

package main

import (
	"os/exec"
	"syscall"
)

// childAttributes puts a child in its own process group, so that Ctrl-C reaches only the parent, which then stops the
// children in order. If the parent dies, the child exits through exitWithSupervisor.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func runChild(command *exec.Cmd) error { return command.Run() }

func relaxTimers() {}
