package rest

import (
	"context"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
)

// revocationBody is the body of POST /v1/revocations.
type revocationBody struct {
	Subject string `json:"subject"`
}

// revoke revokes all tokens or certificates that were issued to a subject until now. Those that are issued after the
// current millisecond are valid.
func (a *administration) revoke(ctx context.Context, x *exchange) error {
	subject, ok := access.ParseSubject(input.Trim(x.body.(*revocationBody).Subject))
	if !ok {
		return api.Malformed("The subject must be a user ID, or have a form such as operator/alice, auditor/backup, " +
			"monitor/prometheus, frontend/fe2 or node/n4. A name can have up to 64 ASCII letters (no accents), digits, dots, " +
			"hyphens, underscores and @ signs.")
	}
	x.auditFields = []any{"subject", subject}

	// A token's issue time is in whole milliseconds, so now is rounded up. Otherwise, a token that was issued earlier
	// in the same millisecond would stay valid.
	now := a.now().UTC()
	revocation := cluster.Revocation{Subject: subject, Before: now.Add(time.Millisecond - 1).Truncate(time.Millisecond)}
	if x.who.Role != access.Nobody {
		revocation.By = x.by
	}
	sequence, err := a.cluster.Revoke(ctx, revocation)
	x.describe(&frontend.Reply{Sequence: sequence})
	return x.answer(struct {
		Outcome string    `json:"outcome"`
		Subject string    `json:"subject"`
		Before  time.Time `json:"before"`
	}{"revoked", subject, revocation.Before}, err)
}
