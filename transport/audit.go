package transport

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
)

var auditRPC = unary("audit", nothingFields, auditFields,
	func(handler replica.Server, ctx context.Context, _ nothing) (replica.Audit, error) {
		return handler.LastAudit(ctx)
	})

// LastAudit returns the result of the node's last check of its own state.
func (r *Replica) LastAudit(ctx context.Context) (replica.Audit, error) {
	return auditRPC.ask(ctx, r, nothing{})
}

func auditFields(c *cluster.Codec, audit *replica.Audit) {
	age := uint64(audit.Age)
	c.Uints(&audit.Incarnation, &audit.Revision, &audit.Index, &age)
	c.Flag(&audit.HasFailed)
	if c.Reading() {
		audit.Age = time.Duration(age)
	}
}
