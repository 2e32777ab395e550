package rest

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
)

// TestVotes reads a stream of votes that ends when the server shuts down.
func TestVotes(t *testing.T) {
	next := make(chan frontend.Votes)
	fake := &restFake{votes: func(ctx context.Context, show func(frontend.Votes) error) error {
		for {
			select {
			case votes := <-next:
				if err := show(votes); err != nil {
					return err
				}
			case <-ctx.Done():
				return nil
			}
		}
	}}
	server := NewServer(NewHandler(fake, Config{}), Config{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	response, err := http.Get("http://" + listener.Addr().String() + "/v1/votes") // returns before the first line
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewReader(response.Body)
	for _, answer := range []string{"Booked", "Event full"} {
		next <- frontend.Votes{Sequence: 7, Answer: answer} // it has no Op, which is shown as "unknown"
		want := `{"sequence":7,"op":"unknown","by":"","answer":"` + answer + "\",\"nodes\":{}}\n"
		if line, err := lines.ReadString('\n'); err != nil || line != want {
			t.Fatalf("%q, %v, want %q", line, err, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := server.Shutdown(ctx); err != nil {
		t.Errorf("a watcher holds up the server: %v", err)
	}
	<-served
	if rest, err := lines.ReadString('\n'); rest != "" || err == nil {
		t.Errorf("after the end: %q, %v", rest, err)
	}
}

// TestVotesEndWithTheToken shows that a stream ends when its token becomes invalid.
func TestVotesEndWithTheToken(t *testing.T) {
	valid := true
	fake := &restFake{votes: func(_ context.Context, show func(frontend.Votes) error) error {
		for range 2 {
			if err := show(frontend.Votes{Answer: "Booked"}); err != nil {
				return err
			}
			valid = false
		}
		return nil
	}}
	h := newRESTTest(fake, withTokens, func(c *Config) {
		c.Verify = func(token string) (access.Identity, error) {
			if !valid {
				return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
			}
			return verify(token)
		}
	})
	recorder := httptest.NewRecorder()
	defer func() {
		if got := strings.Count(recorder.Body.String(), "Booked"); recover() != http.ErrAbortHandler || got != 1 {
			t.Errorf("%d answers, want 1 and the connection cut", got)
		}
	}()
	h.ServeHTTP(recorder, validCalls["watchVotes"].withBearer("operator-token").request())
}

// TestChecksAreShared shows that the nodes are asked once for many requests to /readyz.
func TestChecksAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := new(restFake)
		h := newRESTTest(fake)
		for range 3 {
			for range 100 {
				send(t, h, validCalls["ready"])
			}
			time.Sleep(2 * checksPeriod) // the cached result expires
		}
		if got := len(fake.calledMethods()); got != 3 {
			t.Errorf("the nodes were asked %d times, want 3", got)
		}
	})
}

func TestWatchersAreLimited(t *testing.T) {
	h := newRESTTest(new(restFake))
	occupy(h, admission.Watchers, admission.Limits[admission.Watchers].All)
	if response, body := send(t, h, validCalls["watchVotes"]); response.StatusCode != http.StatusTooManyRequests {
		t.Errorf("%d %s", response.StatusCode, body)
	}
	h = newRESTTest(new(restFake))
	// Without a token, a caller is identified by its address, and this is the one that httptest uses.
	occupyShare(h, admission.Watchers, admission.Caller{Name: "192.0.2.1"})
	if response, body := send(t, h, validCalls["watchVotes"]); response.StatusCode != http.StatusTooManyRequests {
		t.Errorf("one more of the same: %d %s", response.StatusCode, body)
	}
}
