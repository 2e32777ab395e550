package cluster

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

// Auditor is the part of a Replica that audits its state.
type Auditor interface {
	// LastAudit returns the result of the last audit that has finished. It doesn't start one.
	LastAudit(ctx context.Context) (Audit, error)
}
