//go:build linux

package browser

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
)

// loss is what a lossyNetwork does to writes.
type loss string

const (
	noLoss       loss = "passes everything"
	lostRequest  loss = "loses requests"
	lostResponse loss = "loses responses"
	lateRequest  loss = "delays requests"
	lateResponse loss = "delays responses"
	turnedAway   loss = "answers 503"
	blackout     loss = "loses responses, also of reads"
)

var losses = []loss{lostResponse, lostRequest, lateRequest, lateResponse, turnedAway, blackout}

// write is a request with all its retries.
type write struct {
	intention  int // the network's intention when this was first sent
	path, body string
	isApplied  bool
}

// lossyNetwork stands between a page and the front end, and notes which writes have had an effect.
type lossyNetwork struct {
	mu        sync.Mutex
	loss      loss
	released  chan struct{} // closed to deliver what is delayed
	underWay  int           // writes that have arrived and are not finished
	intention int           // numbers what the user wants, such as one sale, however many writes they send for it
	writes    []*write
	byKey     map[string]*write
}

func (p *consoleProxy) startLossyNetwork() *lossyNetwork {
	n := &lossyNetwork{loss: noLoss, released: make(chan struct{}), byKey: map[string]*write{}}
	p.on(" /v1/", n.serve) // any method
	p.t.Cleanup(func() {
		n.set(noLoss)
		n.release()
	})
	return n
}

func (n *lossyNetwork) serve(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the browser has given up
	}

	r.Body = io.NopCloser(bytes.NewReader(body))
	sent, loss, released := n.arrive(r, string(body))
	if sent == nil { // a read
		if loss == blackout {
			panic(http.ErrAbortHandler) // drops the connection
		}
		frontEnd.ServeHTTP(w, r)
		return
	}
	defer n.finish()

	// A delayed request reaches the cluster even if the browser has given up meanwhile.
	r = r.WithContext(context.WithoutCancel(r.Context()))

	switch loss {
	case lostRequest:
		panic(http.ErrAbortHandler)
	case turnedAway:
		answerProblem(http.StatusServiceUnavailable, "unavailable")(w, r, frontEnd)
		return
	case lateRequest:
		<-released
	}

	response := httptest.NewRecorder()
	frontEnd.ServeHTTP(response, r)
	n.mu.Lock()
	sent.isApplied = sent.isApplied || response.Code < http.StatusMultipleChoices
	n.mu.Unlock()

	switch loss {
	case lostResponse, blackout:
		panic(http.ErrAbortHandler)
	case lateResponse:
		<-released
	}
	forward(w, response)
}

// arrive returns the write that r is an attempt of, or nil for a read. Without an idempotency key, each attempt is a
// write of its own.
func (n *lossyNetwork) arrive(r *http.Request, body string) (*write, loss, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	key := r.Header.Get("Idempotency-Key")
	// An operator's writes have no idempotency key. Any other request without one counts as a read, such as a search by
	// POST.
	isOperatorRequest := strings.HasPrefix(r.URL.Path, "/v1/cluster/") || strings.HasPrefix(r.URL.Path, "/v1/cities/")
	if r.Method == http.MethodGet || key == "" && !isOperatorRequest {
		return nil, n.loss, nil
	}

	sent := n.byKey[key]
	if sent == nil || key == "" {
		sent = &write{intention: n.intention, path: r.URL.Path, body: body}
		n.byKey[key] = sent
		n.writes = append(n.writes, sent)
	}
	n.underWay++
	return sent, n.loss, n.released
}

func (n *lossyNetwork) finish() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.underWay--
}

func (n *lossyNetwork) set(loss loss) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = loss
}

// begin attributes the writes that follow to intention.
func (n *lossyNetwork) begin(intention int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.intention = intention
}

// release delivers everything that has been delayed so far.
func (n *lossyNetwork) release() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.released)
	n.released = make(chan struct{})
}

// seen returns all writes so far, and whether none of them is under way.
func (n *lossyNetwork) seen() (writes []write, isQuiet bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, sent := range n.writes {
		writes = append(writes, *sent)
	}
	return writes, n.underWay == 0
}
