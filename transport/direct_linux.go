//go:build amd64 || arm64

package transport

import (
	"encoding/binary"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

// maxReadBatch is how many datagrams are read with one system call. quic-go asks for no more.
const maxReadBatch = 8

// directSocket is a UDP socket that makes raw system calls, which bypass Go's scheduler. That is safe because they
// never block. An ordinary system call wakes the runtime's monitor thread (sysmon), which then polls every 20 µs for as
// long as the process is busy. On a mostly idle server, that costs more than handling the datagram.
//
// Only one goroutine may read at a time, which is how quic-go uses a socket. Writes may be concurrent.
type directSocket struct {
	*net.UDPConn
	raw    syscall.RawConn
	isIPv6 bool // the socket is AF_INET6, so it represents IPv4 addresses as IPv4-mapped ones

	headers [maxReadBatch]batchHeader
	vectors [maxReadBatch]unix.Iovec
	senders [maxReadBatch]socketAddress
}

// batchHeader is the kernel's struct mmsghdr; see recvmmsg(2).
type batchHeader struct {
	unix.Msghdr
	size uint32
}

// socketAddress holds a struct sockaddr_in or sockaddr_in6.
type socketAddress [unix.SizeofSockaddrInet6]byte

// direct wraps socket in a directSocket if it is a UDP socket, and otherwise returns it unchanged.
func direct(socket net.PacketConn) net.PacketConn {
	udp, ok := socket.(*net.UDPConn)
	if !ok {
		return socket
	}
	raw, err := udp.SyscallConn()
	if err != nil {
		return socket
	}

	family := unix.AF_UNSPEC
	err = raw.Control(func(fd uintptr) { family, _ = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DOMAIN) })
	if err != nil || family != unix.AF_INET && family != unix.AF_INET6 {
		return socket
	}
	return &directSocket{UDPConn: udp, raw: raw, isIPv6: family == unix.AF_INET6}
}

// ReadBatch is like ipv4.PacketConn.ReadBatch, but uses only the first buffer of each message.
func (s *directSocket) ReadBatch(messages []ipv4.Message, flags int) (int, error) {
	messages = messages[:min(len(messages), maxReadBatch)]
	for i := range messages {
		s.headers[i].Msghdr = newHeader(&s.senders[i], &s.vectors[i], messages[i].Buffers[0], messages[i].OOB)
	}

	var count uintptr
	var failure syscall.Errno
	err := s.raw.Read(func(fd uintptr) bool {
		count, _, failure = unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&s.headers)),
			uintptr(len(messages)), uintptr(flags|unix.MSG_DONTWAIT), 0, 0)
		return failure != unix.EAGAIN
	})
	if err != nil {
		return 0, err
	}
	if failure != 0 {
		return 0, s.describe("read", "recvmmsg", nil, failure)
	}

	for i := range count {
		m, header := &messages[i], &s.headers[i]
		m.N = int(header.size)
		m.NN = int(header.Controllen)
		m.Flags = int(header.Flags)
		m.Addr = s.decode(&s.senders[i])
	}
	return int(count), nil
}

// WriteMsgUDP is like net.UDPConn.WriteMsgUDP.
func (s *directSocket) WriteMsgUDP(data, control []byte, to *net.UDPAddr) (size, controlSize int, err error) {
	address, ok := s.encode(to)
	if !ok {
		return s.UDPConn.WriteMsgUDP(data, control, to)
	}

	var failure syscall.Errno
	err = s.raw.Write(func(fd uintptr) bool {
		var vector unix.Iovec
		header := newHeader(&address, &vector, data, control)
		_, _, failure = unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&header)), unix.MSG_DONTWAIT)
		runtime.KeepAlive(&header)
		return failure != unix.EAGAIN
	})
	if err != nil {
		return 0, 0, err
	}
	if failure != 0 {
		return 0, 0, s.describe("write", "sendmsg", to, failure)
	}
	return len(data), len(control), nil
}

// newHeader returns the message header for one datagram, and points vector at data.
func newHeader(address *socketAddress, vector *unix.Iovec, data, control []byte) unix.Msghdr {
	*vector = unix.Iovec{Base: unsafe.SliceData(data), Len: uint64(len(data))}
	return unix.Msghdr{
		Name: &address[0], Namelen: uint32(len(address)), Iov: vector, Iovlen: 1,
		Control: unsafe.SliceData(control), Controllen: uint64(len(control)),
	}
}

// describe wraps failure in the same error types as package net. quic-go inspects those errors to detect features that
// the kernel lacks.
func (s *directSocket) describe(operation, call string, peer net.Addr, failure syscall.Errno) error {
	return &net.OpError{
		Op: operation, Net: "udp", Source: s.LocalAddr(), Addr: peer, Err: os.NewSyscallError(call, failure),
	}
}

// encode converts a UDP address to the kernel's representation. It reports false for unusual addresses, such as those
// with an IPv6 zone, for which the caller falls back to package net.
func (s *directSocket) encode(from *net.UDPAddr) (address socketAddress, ok bool) {
	if from == nil || from.Zone != "" || from.IP.IsUnspecified() {
		return address, false
	}

	binary.BigEndian.PutUint16(address[2:], uint16(from.Port))
	if s.isIPv6 {
		binary.NativeEndian.PutUint16(address[:], unix.AF_INET6)
		return address, copy(address[8:], from.IP.To16()) > 0
	}
	binary.NativeEndian.PutUint16(address[:], unix.AF_INET)
	return address, copy(address[4:], from.IP.To4()) > 0
}

// decode converts a sender's address from the kernel's representation. An IPv6 zone is given as the index of the
// interface instead of its name.
func (s *directSocket) decode(address *socketAddress) *net.UDPAddr {
	sender := &net.UDPAddr{Port: int(binary.BigEndian.Uint16(address[2:]))}
	if !s.isIPv6 {
		sender.IP = slices.Clone(address[4:8])
		return sender
	}

	sender.IP = slices.Clone(address[8:24])
	if zone := binary.NativeEndian.Uint32(address[24:]); zone != 0 {
		sender.Zone = strconv.FormatUint(uint64(zone), 10)
	}
	return sender
}
