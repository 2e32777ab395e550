package webhook

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

var testSecrets = [][]byte{[]byte("the old secret of 24 bytes"), []byte("the new secret of 24 bytes")}

// receiver is a transport that verifies every request with each secret, and answers as it is told.
type receiver struct {
	t       *testing.T
	answers []http.HandlerFunc // one for each attempt; after them, it accepts
	times   []time.Time
	causes  []string
}

func (r *receiver) RoundTrip(request *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(request.Body)
	for _, secret := range testSecrets {
		verifier, _ := standardwebhooks.NewWebhookRaw(secret)
		if err := verifier.Verify(body, request.Header); err != nil {
			r.t.Errorf("attempt %d: %v", len(r.times), err)
		}
	}
	if id := request.Header.Get("webhook-id"); id != "m1" || string(body) != `{"a":1}` {
		r.t.Errorf("attempt %d has the ID %q and the body %s", len(r.times), id, body)
	}
	if user, password, _ := request.BasicAuth(); user != "user" || password != "hidden" {
		r.t.Errorf("attempt %d is of %q with the password %q", len(r.times), user, password)
	}

	recorder := httptest.NewRecorder()
	r.times = append(r.times, time.Now())
	if len(r.times) <= len(r.answers) {
		r.answers[len(r.times)-1](recorder, request)
	}

	answer := recorder.Result()
	answer.Request = request
	return answer, request.Context().Err()
}

func (r *receiver) send(ctx context.Context) error {
	sender, err := NewSender(Config{
		URL: "https://user:hidden@receiver.test/hidden?key=hidden", Secrets: testSecrets, Timeout: 10 * time.Second,
		Transport: r,
		Failed:    func(_ string, cause error, _ time.Duration) { r.causes = append(r.causes, cause.Error()) },
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return sender.Send(ctx, "m1", []byte(`{"a":1}`))
}

func answering(status int, name, value string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(name, value)
		w.WriteHeader(status)
	}
}

// The attempts take longer than the five minutes for which the library accepts a timestamp.
func TestSendBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t}
		for _, status := range []int{400, 401, 404, 429, 500, 503} {
			failing := answering(status, "Retry-After", "soon")
			r.answers = append(r.answers, failing, failing, failing)
		}

		if err := r.send(t.Context()); err != nil || len(r.times) != len(r.answers)+1 {
			t.Fatalf("%d attempts, %v", len(r.times), err)
		}

		for i := range r.answers {
			most := min(firstPause<<i, maxPause)
			if pause := r.times[i+1].Sub(r.times[i]); pause > most || pause < most*3/4 {
				t.Errorf("pause %d is %v, want nearly %v", i, pause, most)
			}
		}
	})
}

func TestSendObeysRetryAfter(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"120":                           2 * time.Minute,
		"Sat, 01 Jan 2000 00:10:00 GMT": 10 * time.Minute, // a bubble begins at midnight of that day
		"99999999999999999999":          maxRetryAfter,
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &receiver{t: t, answers: []http.HandlerFunc{answering(429, "Retry-After", value)}}
			if err := r.send(t.Context()); err != nil {
				t.Fatal(err)
			}
			if pause := r.times[1].Sub(r.times[0]); pause != want {
				t.Errorf("Retry-After %s: a pause of %v, want %v", value, pause, want)
			}
		})
	}
}

func TestFailuresAreNamedWithoutTheURL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t, answers: []http.HandlerFunc{
			answering(302, "Location", "https://other.test/hidden"),
			answering(308, "Location", "/hidden/"),
			answering(302, "Location", "http://[hidden"),
			func(_ http.ResponseWriter, request *http.Request) { <-request.Context().Done() },
		}}
		if err := r.send(t.Context()); err != nil {
			t.Fatal(err)
		}

		for i, want := range []string{
			"302 Found to an address at https://other.test; redirects are not followed",
			"308 Permanent Redirect to an address at https://receiver.test;",
			"302 Found",
			"no response within 10s",
		} {
			if !strings.HasPrefix(r.causes[i], want) || strings.Contains(r.causes[i], "hidden") {
				t.Errorf("cause %d is %q, want %q", i, r.causes[i], want)
			}
		}
	})
}

func TestSendEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t, answers: []http.HandlerFunc{answering(410, "Retry-After", "1")}}
		if err := r.send(t.Context()); !errors.Is(err, ErrGone) || len(r.times) != 1 {
			t.Errorf("after 410: %d attempts, %v", len(r.times), err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r = &receiver{t: t, answers: []http.HandlerFunc{answering(503, "Retry-After", "60")}}
		if err := r.send(ctx); !errors.Is(err, context.DeadlineExceeded) || len(r.times) != 1 {
			t.Errorf("with an ended context: %d attempts, %v", len(r.times), err)
		}
	})
}
