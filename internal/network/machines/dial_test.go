package machines

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The name server takes no question before the callers have left, so all of them are there at once.
func TestCallersShareALookup(t *testing.T) {
	var questions atomic.Int64
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		questions.Add(1)
		<-t.Context().Done()
		return nil, errors.New("no name server")
	}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()

	const callers = 300
	var asking sync.WaitGroup
	for range callers {
		asking.Go(func() { _, _ = lookupShared(ctx, resolver, "tickets.example.test.") })
	}
	asking.Wait()
	if got := questions.Load(); got == 0 || got > callers/3 {
		t.Errorf("%d callers have asked %d questions", callers, got)
	}
}

func TestSecondNameServerGetsItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := network{lookup: func(ctx context.Context, _ string) ([]string, error) {
			time.Sleep(5*time.Second + 100*time.Millisecond)
			return []string{"192.0.2.1"}, ctx.Err()
		}}
		if got, err := slow.resolve(t.Context(), "tickets.example.test:443"); err != nil || len(got) != 1 {
			t.Errorf("%v, %v", got, err)
		}
	})
}
