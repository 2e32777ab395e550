package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/fsm"
	"dems/transport"
)

// authorize returns the identity of the person for whom a server calls, or an error if the person's
// role may not do this. The call carries the person's token, so the node need not believe the front
// end.
func (s *server) authorize(ctx context.Context, what string, roles ...access.Role) (who access.Identity, err error) {
	if s.config.Verifier == nil {
		return access.Identity{}, nil
	}
	who, err = s.verify(access.Bearer(ctx))
	if err == nil && !s.ready.Load() {
		return who, cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("%s: %w", what, errCatchingUp))
	}
	if err == nil && !slices.Contains(roles, who.Role) {
		err = fmt.Errorf("%s may not do this", who.Subject())
	}
	if dems.CodeOf(err) == dems.Unauthenticated {
		return who, cluster.NewReplicaError(cluster.Unauthenticated, err)
	}
	if err != nil {
		return who, cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%s: %w", what, err))
	}
	s.config.Logger.Info(what, "by", via(ctx, who))
	return who, nil
}

// verify checks a token by the majority's time. While that is in doubt, a token may also be valid by
// the later clock, which never revives an expired one. Otherwise a slow node would lock out the
// operator who comes to repair the others.
func (s *server) verify(token string) (access.Identity, error) {
	now := s.clock.Now()
	if doubt := s.clock.Doubt(); doubt > 0 {
		if who, err := s.config.Verifier.VerifyAt(token, now.Add(doubt)); err == nil {
			return who, nil
		}
	}
	return s.config.Verifier.VerifyAt(token, now)
}

// via names a person and the server that calls for the person: alice via fe1.
func via(ctx context.Context, who access.Identity) string {
	_, server, _ := transport.Caller(ctx)
	if who.Name == "" {
		return server
	}
	return who.Name + " via " + server
}

// revoke applies the revocations of the state to this server.
func (s *stateMachine) revoke() {
	var void map[string]time.Time
	s.view(func(machine *fsm.Machine) { void = cluster.VoidBefore(machine.Revocations()) })
	s.revoked(void)
}
