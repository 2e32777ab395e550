package main

import (
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// childAttributes puts a child in its own process group, so that Ctrl-C reaches only the parent, which then stops the
// children in order. It also asks the kernel to kill the child if the parent dies for any reason.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// runChild runs command, and keeps the calling thread alive until the child exits. The kernel sends the parent-death
// signal as soon as the thread that started the child exits, even if the rest of the parent is still running.
func runChild(command *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return command.Run()
}

// timerSlack is how late the kernel may wake a sleeping thread. Go's own timers are about as coarse.
const timerSlack = time.Millisecond

// relaxTimers sets the timer slack of all threads. Without it, the Go runtime's monitor thread (sysmon) wakes up every
// 20 µs for a while after each fsync of the Raft log. That thread is started before main, so setting the slack for the
// current thread would not reach it. In a binary that uses cgo, AllThreadsSyscall fails, which only costs some speed.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
