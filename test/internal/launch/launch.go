// Package launch starts and ends the servers of tests and measurements. On Linux none outlives the program that started
// it. Each process has one goroutine that waits for it. The package imports only the standard library.
package launch

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// StopDeadline is how long a process may take to end after a signal.
const StopDeadline = 30 * time.Second

// Process is a process that has been started.
type Process struct {
	Command *exec.Cmd
	Ended   chan struct{}
	Status  error // of Command.Wait; valid once Ended is closed
}

// Start starts a command. Unless it has attributes of its own, it is killed when this program dies.
func Start(command *exec.Cmd) (*Process, error) {
	if command.SysProcAttr == nil {
		command.SysProcAttr = EndedBy(syscall.SIGKILL)
	}

	p, started := &Process{Command: command, Ended: make(chan struct{})}, make(chan error, 1)
	go func() {
		defer close(p.Ended)
		runtime.LockOSThread() // the kernel signals the process when the thread that started it ends
		defer runtime.UnlockOSThread()

		started <- command.Start()
		p.Status = command.Wait()
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Logged is Start that appends the command's output to the file log.
func Logged(command *exec.Cmd, log string) (*Process, error) {
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	command.Stdout, command.Stderr = file, file
	return Start(command)
}

// Ready is Start that waits for the line "ready: ADDRESS". If ctx ends first, it kills the process.
func Ready(ctx context.Context, command *exec.Cmd) (p *Process, address string, err error) {
	output, err := command.StdoutPipe()
	if err == nil {
		p, err = Start(command)
	}
	if err != nil {
		return nil, "", err
	}
	defer context.AfterFunc(ctx, p.Kill)()

	for lines := bufio.NewScanner(output); lines.Scan(); {
		if address, found := strings.CutPrefix(lines.Text(), "ready: "); found {
			go io.Copy(io.Discard, output) // it ends with the process
			return p, address, nil
		}
	}
	p.Kill()
	return nil, "", fmt.Errorf("%s has not become ready: %v", command, p.Status)
}

// HasEnded reports whether the process has ended.
func (p *Process) HasEnded() bool {
	select {
	case <-p.Ended:
		return true
	default:
		return false
	}
}

// End sends a signal and waits until the process has ended. It fails if it has to kill the process after StopDeadline.
func (p *Process) End(signal syscall.Signal) error {
	_ = p.Command.Process.Signal(syscall.SIGCONT) // it may be stopped; it may have ended
	_ = p.Command.Process.Signal(signal)
	select {
	case <-p.Ended:
		return nil
	case <-time.After(StopDeadline):
		p.Kill()
		return fmt.Errorf("still running %v after %v", StopDeadline, signal)
	}
}

// Kill ends the process as a crash would, and waits for that.
func (p *Process) Kill() {
	_ = p.Command.Process.Kill() // fails if it has ended
	<-p.Ended
}

// Stop ends the process with SIGTERM, and fails unless it exits with status 0.
func (p *Process) Stop() error {
	if err := p.End(syscall.SIGTERM); err != nil {
		return err
	}
	return p.Status
}
