// Package accounts signs the visitors of a benchmark in by email. It has the mail server for that, whose goroutines end
// before Mailbox.Close returns.
package accounts

import (
	"context"
	"net"
	"net/textproto"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
)

var signInCode = regexp.MustCompile(`\b[0-9A-Z]{5}-[0-9A-Z]{5}\b`)

// Mailbox is an SMTP server on loopback that accepts everything. It shares the processors with what is measured, so it
// neither decodes nor keeps the messages.
type Mailbox struct {
	// Others counts the messages that were not awaited for a sign-in.
	Others atomic.Int64

	listener net.Listener
	hangUp   context.CancelFunc
	running  sync.WaitGroup
	awaited  sync.Map // by address, the channel for its code
}

// Listen starts a Mailbox.
func Listen(ctx context.Context) (*Mailbox, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(ctx)
	m := &Mailbox{listener: listener, hangUp: cancel}
	m.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			m.running.Go(func() { m.serve(textproto.NewConn(conn)) })
		}
	})
	return m, nil
}

// Close stops the server.
func (m *Mailbox) Close() {
	_ = m.listener.Close()
	m.hangUp()
	m.running.Wait()
}

// Flags returns the flags with which a front end sends its mail to m.
func (m *Mailbox) Flags() []string {
	return []string{"--smtp", "smtp://" + m.listener.Addr().String(), "--mail-from", "tickets@example.org", "--sign-in-budget", "1000000"}
}

func (m *Mailbox) serve(conn *textproto.Conn) {
	defer conn.Close()
	recipient := ""
	for reply := "220 localhost"; conn.PrintfLine("%s", reply) == nil; {
		line, err := conn.ReadLine()
		reply = "250 OK"
		switch {
		case err != nil:
			return
		case line == "QUIT":
			reply = "221 Bye"
		case strings.HasPrefix(line, "RCPT TO:<"):
			recipient, _, _ = strings.Cut(strings.TrimPrefix(line, "RCPT TO:<"), ">")
		case line == "DATA":
			if m.receive(conn, recipient) != nil {
				return
			}
		}
	}
}

func (m *Mailbox) receive(conn *textproto.Conn, recipient string) error {
	if err := conn.PrintfLine("354 Continue"); err != nil {
		return err
	}
	message, err := conn.ReadDotBytes()
	if err != nil {
		return err
	}

	if codes, isAwaited := m.awaited.LoadAndDelete(recipient); isAwaited {
		codes.(chan string) <- string(signInCode.Find(message))
	} else {
		m.Others.Add(1)
	}
	return nil
}
