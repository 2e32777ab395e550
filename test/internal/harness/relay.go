//go:build linux

package harness

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const RelaySecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// webhook is a verified request of a relay. It is answered when the test closes accept.
type webhook struct {
	ID, Body string
	Accept   chan struct{}
}

// ReceiveWebhooks starts a receiver, and returns its URL and a function that waits for the next webhook.
func ReceiveWebhooks(t *testing.T) (url string, next func() webhook) {
	verifier, err := standardwebhooks.NewWebhook(RelaySecret)
	MustSucceed(t, err)
	arrived := make(chan webhook)

	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil { // the relay was killed
			panic(http.ErrAbortHandler)
		}
		if err := verifier.Verify(body, request.Header); err != nil {
			t.Errorf("%s: %v", body, err)
		}

		hook := webhook{request.Header.Get("webhook-id"), string(body), make(chan struct{})}
		select {
		case arrived <- hook:
		case <-request.Context().Done():
		}
		select {
		case <-hook.Accept:
		case <-request.Context().Done():
		}
	}))
	t.Cleanup(server.Close)

	return server.URL, func() (hook webhook) {
		t.Helper()
		select {
		case hook = <-arrived:
		case <-time.After(ReadyDeadline):
			t.Fatal("no webhook arrives")
		}
		return hook
	}
}
