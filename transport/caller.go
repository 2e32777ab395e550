package transport

import (
	"context"
	"time"

	"github.com/quic-go/quic-go"

	"dems/cluster"
)

// caller describes the server at the other end of a connection, which is usually the one that dialled it. Its role and
// name come from its certificate.
type caller struct {
	role   Role
	name   string
	from   string        // its network address
	issued time.Time     // when its certificate was issued
	level  cluster.Level // the highest feature level that both ends support
	called *Endpoint     // the local endpoint; set only in the context of a call

	procedure string // the procedure that it has called; set only in the context of a call
}

// subject returns the name under which the server's certificates can be revoked, such as node/n1.
func (c caller) subject() string { return string(c.role) + "/" + c.name }

type callerKey struct{}

// Caller returns the role and name of the server whose call is being handled with ctx, according to its certificate. ok
// is false for a call from within this process.
func Caller(ctx context.Context) (role Role, name string, ok bool) {
	who, ok := ctx.Value(callerKey{}).(caller)
	return who.role, who.name, ok
}

// CallerAddress returns the network address of the server whose call is being handled with ctx, or "" for a call from
// within this process. It tells apart two processes that have the same certificate.
func CallerAddress(ctx context.Context) string {
	who, _ := ctx.Value(callerKey{}).(caller)
	return who.from
}

// callerOf describes the server at the other end of connection, whose certificate the handshake has verified. If there
// is no certificate, the result has no role. Caller still reports ok for it, so it cannot be mistaken for a call from
// within this process.
func callerOf(connection *quic.Conn) (who caller) {
	if certificates := connection.ConnectionState().TLS.PeerCertificates; len(certificates) > 0 {
		who.role, who.name, _ = identity(certificates[0])
		who.issued = issued(certificates[0])
	}
	who.from, who.level = connection.RemoteAddr().String(), protocolOf(connection)
	return who
}
