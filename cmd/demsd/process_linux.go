package main

import (
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// childAttributes gives a child a process group of its own, so that Ctrl-C reaches only its parent,
// which ends everything in order, and has the kernel kill it when the parent dies, however it dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// runChild runs a command on a thread that lives as long as the child: the kernel sends the
// parent-death signal when the thread that started the child ends, not only when the process does.
func runChild(command *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return command.Run()
}

// timerSlack is how late the kernel may wake a sleeping thread. Go's own timers are about as coarse.
const timerSlack = time.Millisecond

// relaxTimers keeps Go's monitor thread from waking every 20 µs after each sync of the log. That thread runs before
// main, so all threads get the setting. A program that is linked with C cannot do that, and only runs slower.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
