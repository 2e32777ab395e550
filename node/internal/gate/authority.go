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
	Verifier *access.Verifier // nil: nobody is checked
	Clock    *clock.Clock
	Phase    *lifecycle.Phase
	Logger   *slog.Logger
}

// authorize returns the identity of the person for whom a server calls, or an error if the person's
// role may not do this. The call carries the person's token, so the node need not believe the front
// end.
func (a *Authority) authorize(ctx context.Context, what string, roles ...access.Role) (who access.Identity, err error) {
	if a.Verifier == nil {
		return access.Identity{}, nil
	}
	who, err = a.verify(access.Bearer(ctx))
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
	a.Logger.Info("authorized a request to "+what, "by", via(ctx, who))
	return who, nil
}

// verify checks a token by the majority's time. While that is in doubt, a token may also be valid by
// the later clock, which never revives an expired one. Otherwise a slow node would lock out the
// operator who comes to repair the others.
func (a *Authority) verify(token string) (access.Identity, error) {
	now := a.Clock.Now()
	if doubt := a.Clock.Doubt(); doubt > 0 {
		if who, err := a.Verifier.VerifyAt(token, now.Add(doubt)); err == nil {
			return who, nil
		}
	}
	return a.Verifier.VerifyAt(token, now)
}

// via names a person and the server that calls for the person: alice via fe1.
func via(ctx context.Context, who access.Identity) string {
	_, server, _ := transport.Caller(ctx)
	if who.Name == "" {
		return server
	}
	return who.Name + " via " + server
}
