package transport

import (
	"context"
	"time"

	"dems/cluster"
)

var auditRPC = unary("audit", nothingFields, auditFields,
	func(handler Handler, ctx context.Context, _ nothing) (cluster.Audit, error) {
		return handler.LastAudit(ctx)
	})

// LastAudit returns the result of the node's last check of its own state.
func (r *Replica) LastAudit(ctx context.Context) (cluster.Audit, error) {
	return auditRPC.ask(ctx, r, nothing{})
}

func auditFields(c *cluster.Codec, audit *cluster.Audit) {
	age := uint64(audit.Age)
	c.Uints(&audit.Incarnation, &audit.Revision, &audit.Index, &age)
	c.Flag(&audit.HasFailed)
	if c.Reading() {
		audit.Age = time.Duration(age)
	}
}
