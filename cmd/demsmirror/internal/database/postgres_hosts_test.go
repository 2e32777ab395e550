package database

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// listen returns a loopback address whose connections are passed to serve.
func listen(t *testing.T, serve func(net.Conn)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				serve(conn)
			}()
		}
	}()
	return listener.Addr().String()
}

// serveWorking is a PostgreSQL server that returns "working" for every query.
func serveWorking(conn net.Conn) {
	server := pgproto3.NewBackend(conn, conn)
	_, err := server.ReceiveStartupMessage()
	server.Send(&pgproto3.AuthenticationOk{})

	for err == nil {
		server.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		_ = server.Flush() // Receive fails, too
		_, err = server.Receive()
		server.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 1)})
		server.Send(&pgproto3.DataRow{Values: [][]byte{[]byte(working)}})
		server.Send(&pgproto3.CommandComplete{})
	}
}

func TestLastWorkingHostComesFirst(t *testing.T) {
	var attempts atomic.Int32
	dead, alive := listen(t, func(net.Conn) { attempts.Add(1) }), listen(t, serveWorking)
	opened, err := openPostgres("postgres://dems@"+dead+","+alive+"/copy?sslmode=disable", true, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := opened.(*postgresServer)
	defer p.close()

	for range 2 {
		conn, err := p.pool.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	if got := p.askActivity(t.Context()); got != working || attempts.Load() != 1 {
		t.Errorf("got %s after %d attempts at the dead host, want %s after 1", got, attempts.Load(), working)
	}
	if !strings.HasSuffix(p.name(), alive) {
		t.Errorf("messages are about %s, want %s", p.name(), alive)
	}
}
