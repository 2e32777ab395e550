//go:build amd64 || arm64

package directtcp

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxCallBytes bounds what one system call copies, because the scheduler cannot interrupt it.
const maxCallBytes = 256 << 10

// Listener returns a listener whose TCP connections are direct: they read and write with raw system calls that bypass
// Go's scheduler. Otherwise they behave like those of package net.
func Listener(inner net.Listener) net.Listener { return listener{inner} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	tcp, isTCP := accepted.(*net.TCPConn)
	if err != nil || !isTCP {
		return accepted, err
	}

	raw, err := tcp.SyscallConn()
	if err != nil {
		return accepted, nil // fall back to the ordinary connection
	}
	return &conn{TCPConn: tcp, raw: raw}, nil
}

// conn is a direct connection. It leaves waiting for the socket, deadlines and locking to raw.
type conn struct {
	*net.TCPConn
	raw syscall.RawConn
}

func (c *conn) Read(data []byte) (int, error) {
	if len(data) == 0 {
		return c.TCPConn.Read(data)
	}

	t := &transfer{rest: data}
	err := c.raw.Read(t.read)
	switch {
	case err != nil || t.failure != 0:
		return 0, c.describe("read", err, t.failure)
	case t.done == 0:
		return 0, io.EOF
	}
	return t.done, nil
}

func (c *conn) Write(data []byte) (int, error) {
	t := &transfer{rest: data}
	err := c.raw.Write(t.write)
	if err != nil || t.failure != 0 {
		return t.done, c.describe("write", err, t.failure)
	}
	return t.done, nil
}

// describe builds the same *net.OpError that package net would return, because net/http inspects it. err is the error
// from the RawConn. If it is nil, the cause is failure, the system call's error number.
func (c *conn) describe(operation string, err error, failure syscall.Errno) error {
	if err == nil {
		err = os.NewSyscallError(operation, failure)
	} else if raw, ok := errors.AsType[*net.OpError](err); ok {
		err = raw.Err
	}
	return &net.OpError{Op: operation, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// transfer is the state of one Read or Write. Its methods read and write are callbacks for syscall.RawConn: they return
// false to be called again when the socket is ready.
type transfer struct {
	rest    []byte
	done    int
	failure syscall.Errno
}

func (t *transfer) read(socket uintptr) bool { return t.call(unix.SYS_READ, socket) }

func (t *transfer) write(socket uintptr) bool {
	for len(t.rest) > 0 && t.failure == 0 {
		if !t.call(unix.SYS_WRITE, socket) {
			return false
		}
	}
	return true
}

// call makes one system call on socket, and records the result in t. number is SYS_READ or SYS_WRITE. It retries after
// EINTR, and returns false if the socket is not ready.
func (t *transfer) call(number, socket uintptr) bool {
	for {
		count, _, failure := unix.RawSyscall(number, socket, uintptr(unsafe.Pointer(&t.rest[0])),
			uintptr(min(len(t.rest), maxCallBytes)))
		switch failure {
		case unix.EINTR:
			continue
		case unix.EAGAIN:
			return false
		case 0:
			t.rest, t.done = t.rest[count:], t.done+int(count)
		}
		t.failure = failure
		return true
	}
}
