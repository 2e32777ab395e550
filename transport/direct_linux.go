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

// directSocket is a UDP socket whose system calls bypass Go's scheduler. That is safe because they
// never block. A call through the scheduler wakes the runtime's monitor thread, which then polls every
// 20 µs while the process works. For a server that mostly waits, that costs more than the datagram.
//
// One goroutine reads at a time, as quic-go does; writes may be concurrent.
type directSocket struct {
	*net.UDPConn
	raw    syscall.RawConn
	isIPv6 bool // the family of the socket, which then has IPv4 addresses as mapped ones

	headers [maxReadBatch]batchHeader
	vectors [maxReadBatch]unix.Iovec
	senders [maxReadBatch]socketAddress
}

// batchHeader is struct mmsghdr.
type batchHeader struct {
	unix.Msghdr
	size uint32
}

// socketAddress holds a struct sockaddr_in or sockaddr_in6.
type socketAddress [unix.SizeofSockaddrInet6]byte

// direct returns a socket that is cheaper to use, if there is one of its kind.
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

// ReadBatch is that of ipv4.PacketConn, for messages with one buffer each.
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
		m.N, m.NN, m.Flags = int(header.size), int(header.Controllen), int(header.Flags)
		m.Addr = s.decode(&s.senders[i])
	}
	return int(count), nil
}

// WriteMsgUDP is that of net.UDPConn.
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

// newHeader returns the header of one datagram, and fills its vector.
func newHeader(address *socketAddress, vector *unix.Iovec, data, control []byte) unix.Msghdr {
	*vector = unix.Iovec{Base: unsafe.SliceData(data), Len: uint64(len(data))}
	return unix.Msghdr{
		Name: &address[0], Namelen: uint32(len(address)), Iov: vector, Iovlen: 1,
		Control: unsafe.SliceData(control), Controllen: uint64(len(control)),
	}
}

// describe returns an error as package net does. quic-go looks into it to find out what the kernel lacks.
func (s *directSocket) describe(operation, call string, peer net.Addr, failure syscall.Errno) error {
	return &net.OpError{
		Op: operation, Net: "udp", Source: s.LocalAddr(), Addr: peer, Err: os.NewSyscallError(call, failure),
	}
}

// encode returns an address as the kernel takes it. It leaves the unusual ones to package net.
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

// decode returns the address of a sender. A zone has its number for a name.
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
