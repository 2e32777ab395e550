//go:build !linux

package main

import (
	"os/exec"
	"syscall"
)

// childAttributes gives a child a process group of its own, so that Ctrl-C reaches only its parent,
// which ends everything in order. If the parent dies, exitWithSupervisor ends the child.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func runChild(command *exec.Cmd) error { return command.Run() }

func relaxTimers() {}
