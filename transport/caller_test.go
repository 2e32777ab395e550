package transport

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/access"
	"dems/cluster"
)

// callRecorder is a handler that records its callers.
type callRecorder struct {
	Handler // supplies the methods that are not overridden
	mu      sync.Mutex
	callers []caller
}

func callerIssued(ctx context.Context) time.Time {
	who, _ := ctx.Value(callerKey{}).(caller)
	return who.issued
}

func (a *callRecorder) note(ctx context.Context) {
	role, name, ok := Caller(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !ok {
		role = "nobody"
	}
	a.callers = append(a.callers, caller{role: role, name: name, issued: callerIssued(ctx)})
}

func (a *callRecorder) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	a.note(ctx)
	return echo(ctx, entry)
}

func (a *callRecorder) Votes(ctx context.Context, _ uint64, _ func([]cluster.Vote) error) error {
	a.note(ctx)
	return &cluster.ReplicaError{Kind: cluster.NotReady}
}

func TestHandlersKnowTheirCaller(t *testing.T) {
	handler := &callRecorder{}
	node := start(t, "n1", Config{})
	node.Serve(handler)
	for _, name := range []string{"fe1", "n2", "n1"} {
		replica := start(t, name, Config{}).Replica(node.Addr().String())
		for range 2 { // on one connection
			if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		kind(t, replica.Votes(t.Context(), 1, nil), cluster.NotReady)
	}
	handler.mu.Lock()
	defer handler.mu.Unlock()
	var want []caller
	for _, name := range []string{"fe1", "n2", "n1"} {
		certificate := readCertificate(t, filepath.Join(authority, name+".crt"))
		role, name, _ := identity(certificate)
		want = append(want, caller{role: role, name: name, issued: issued(certificate)})
	}
	if len(handler.callers) != 9 {
		t.Fatalf("got %v", handler.callers)
	}
	for i, got := range handler.callers {
		if got != want[i/3] {
			t.Errorf("call %d came from %v, want %v", i, got, want[i/3])
		}
	}
}

func TestCallsInsideTheProcessHaveNoCaller(t *testing.T) {
	if role, name, ok := Caller(t.Context()); ok || role != "" || name != "" {
		t.Errorf("got %s %s", role, name)
	}
}

func TestCallsCarryTheBearerToken(t *testing.T) {
	got := make(chan string, 1)
	_, replica := pair(t, &stub{
		transfer: func(ctx context.Context, _ cluster.NodeID) error {
			got <- access.Bearer(ctx)
			return &cluster.ReplicaError{Kind: cluster.BadRequest, Err: errEnough}
		},
		backup: func(ctx context.Context, _ uint64, _ func(cluster.BackupPart) error) error {
			got <- access.Bearer(ctx)
			return errEnough
		},
		status: func(ctx context.Context) (cluster.NodeStatus, error) {
			got <- access.Bearer(ctx)
			return cluster.NodeStatus{}, errEnough
		},
	})
	_, _ = replica.Status(access.WithBearer(t.Context(), "secret"))
	if found := <-got; found != "" {
		t.Errorf("a call that needs no token carries %q, and a hostile node could use it", found)
	}
	for _, token := range []string{"", "x.y.z", strings.Repeat("t", maxBearerBytes)} {
		ctx := access.WithBearer(t.Context(), token)
		kind(t, replica.Transfer(ctx, ""), cluster.BadRequest)
		if found := <-got; found != token {
			t.Errorf("a token of %d bytes arrived as %q", len(token), found)
		}
		kind(t, replica.Backup(ctx, 0, nil), cluster.UnknownOutcome)
		if found := <-got; found != token {
			t.Errorf("a token of %d bytes arrived in a stream as %q", len(token), found)
		}
	}
}

func TestErrorsDoNotShowBearerTokens(t *testing.T) {
	_, replica := pair(t, &stub{})
	err := replica.Transfer(access.WithBearer(t.Context(), strings.Repeat("secret", maxBearerBytes)), "")
	kind(t, err, cluster.Unauthenticated)
	if !strings.Contains(err.Error(), "the token has 49152 bytes, but nodes accept at most 8192") {
		t.Errorf("the error does not name the cause: %.200v", err)
	}
	if strings.Contains(err.Error(), "secret") {
		t.Errorf("the error shows the token: %.200v", err)
	}
}
