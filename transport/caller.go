package transport

import (
	"context"
	"time"

	"github.com/quic-go/quic-go"

	"dems/cluster"
)

// caller is the server that dialled a connection, as its certificate says.
type caller struct {
	role   Role
	name   string
	from   string        // its address
	issued time.Time     // the certificate
	level  cluster.Level // the highest that both ends know
	called *Endpoint     // set in the context of a call
}

// subject returns the name under which certificates are revoked.
func (c caller) subject() string { return string(c.role) + "/" + c.name }

type callerKey struct{}

// Caller returns the server that calls a cluster.Replica with ctx, as its certificate says. Calls
// inside the process have no caller.
func Caller(ctx context.Context) (role Role, name string, ok bool) {
	who, ok := ctx.Value(callerKey{}).(caller)
	return who.role, who.name, ok
}

// callerOf returns who dialled a connection. The handshake has verified the certificate. A peer
// without one must not pass for a call inside the process: it is a caller without a role.
func callerOf(connection *quic.Conn) (who caller) {
	if certificates := connection.ConnectionState().TLS.PeerCertificates; len(certificates) > 0 {
		who.role, who.name, _ = identity(certificates[0])
		who.issued = issued(certificates[0])
	}
	who.from, who.level = connection.RemoteAddr().String(), protocolOf(connection)
	return who
}
