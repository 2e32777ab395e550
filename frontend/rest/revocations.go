package rest

import (
	"context"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/input"
)

// revocationBody is the body of POST /v1/revocations.
type revocationBody struct {
	Subject string `json:"subject"`
}

// revocations serves the revocations.
func (h *Handler) revocations(ctx context.Context, x *exchange) error {
	revocations, err := h.cluster.Revocations(ctx)
	return x.answer(map[string][]cluster.Revocation{"revocations": revocations}, err)
}

// revoke declares void everything that was issued to a subject before now. Tokens that the cluster's
// key signs afterwards are valid, even within the same millisecond.
func (h *Handler) revoke(ctx context.Context, x *exchange) error {
	subject, ok := access.ParseSubject(input.Trim(x.body.(*revocationBody).Subject))
	if !ok {
		return malformed("The subject is a user ID, or as operator/alice, auditor/backup, frontend/fe2, node/n4. " +
			"A name has up to 64 ASCII letters (no accents), digits, dots, hyphens, underscores and @.")
	}
	now := h.config.Now().UTC()
	revocation := cluster.Revocation{Subject: subject, Before: now.Add(time.Millisecond - 1).Truncate(time.Millisecond)}
	if x.who.Role != access.Nobody {
		revocation.By = x.by
	}
	sequence, err := h.cluster.Revoke(ctx, revocation)
	x.describe(&frontend.Reply{Sequence: sequence})
	return x.answer(struct {
		Outcome string    `json:"outcome"`
		Subject string    `json:"subject"`
		Before  time.Time `json:"before"`
	}{"revoked", subject, revocation.Before}, err)
}
