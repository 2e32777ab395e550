package replica

import (
	"context"
	"time"
)

// Audit is the result of a node's check of its own state.
type Audit struct {
	Incarnation uint64
	Revision    uint64        // identifies the set of checks; 0 if the node hasn't finished an audit since it started
	Index       uint64        // of the state that was checked
	Age         time.Duration // since the audit began
	HasFailed   bool
}

// Auditor is a replica that audits its state.
type Auditor interface {
	// LastAudit returns the result of the last audit that has finished. It doesn't start one.
	LastAudit(ctx context.Context) (Audit, error)
}

func (unable) LastAudit(context.Context) (Audit, error) {
	return Audit{}, lack("does not report its audits")
}
