package gate

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/transport"
)

// Authority checks the tokens of the people who administer the cluster.
type Authority struct {
	Verifier *access.Verifier // nil if authentication is off
	Clock    *clock.Clock
	Phase    *lifecycle.Phase
	Logger   *slog.Logger
}

// authorize returns the identity of the person on whose behalf a server is calling, or an error unless that person has
// one of roles. what describes the action, for errors and the log. The call carries the person's token, so the node
// need not trust the front end.
func (a *Authority) authorize(ctx context.Context, what string, roles ...access.Role) (access.Identity, error) {
	who, err := a.check(ctx, what, roles...)
	if err == nil && a.Verifier != nil {
		a.Logger.Info("authorized a request to "+what, "by", via(ctx, who))
	}
	return who, err
}

// check is like authorize, but logs nothing.
func (a *Authority) check(ctx context.Context, what string, roles ...access.Role) (who access.Identity, err error) {
	if a.Verifier == nil {
		return access.Identity{}, nil
	}
	who, err = a.verify(access.Bearer(ctx))
	// A node that is still catching up may not know yet that the token has been revoked.
	if err == nil && !a.Phase.Ready.Load() {
		return who, cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("%s: %w", what, lifecycle.ErrCatchingUp))
	}
	if err == nil && !slices.Contains(roles, who.Role) {
		err = fmt.Errorf("%s is not allowed to do this", who.Subject())
	}
	if dems.CodeOf(err) == dems.Unauthenticated {
		return who, cluster.NewReplicaError(cluster.Unauthenticated, err)
	}
	if err != nil {
		return who, cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%s: %w", what, err))
	}
	return who, nil
}

// verify checks token against the majority's time. If the clocks disagree and too few nodes respond to tell which is
// right, a token is also accepted if it is valid by the later clock. Otherwise a node whose clock is behind would
// reject the new token of the operator who comes to repair the other nodes. A later time never makes an expired token
// valid.
func (a *Authority) verify(token string) (access.Identity, error) {
	now := a.Clock.Now()
	if doubt := a.Clock.Doubt(); doubt > 0 {
		if who, err := a.Verifier.VerifyAt(token, now.Add(doubt)); err == nil {
			return who, nil
		}
	}
	return a.Verifier.VerifyAt(token, now)
}

// via describes the caller as the person who and the server that relays the request, such as "alice via fe1".
func via(ctx context.Context, who access.Identity) string {
	_, server, _ := transport.Caller(ctx)
	if who.Name == "" {
		return server
	}
	return who.Name + " via " + server
}
