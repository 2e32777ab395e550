// Package cutproxy is a proxy that cuts an answer short and makes its end look clean. nginx does that when a
// front end dies during an answer: it speaks HTTP/1.0 to it, where a closed connection is a regular end. The
// proxy also drops Content-Length and trailers, as one that compresses does.
package cutproxy

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// Proxy cuts at most one answer. It is an http.Handler, and an http.RoundTripper that needs no network.
type Proxy struct {
	// FrontEnd gives the answers. Set it before the first request.
	FrontEnd http.Handler
	// Dies says that the front end stays dead after the cut. Later requests get 502.
	Dies bool

	answer, place int // which answer is cut where, both from 1; 0: none is

	mu      sync.Mutex
	answers int    // so far
	cut     string // what was cut; "" before that
}

// Every yields a proxy that cuts nothing, and then one for each place in each answer that the first has
// passed on. The places are before the first line, and in the middle and on both sides of the end of each line.
// The last proxy for each answer finds no place left, and cuts nothing. The loop has to make the same requests
// each time.
func Every(t testing.TB) iter.Seq[*Proxy] {
	return func(yield func(*Proxy) bool) {
		whole := new(Proxy)
		if !yield(whole) {
			return
		}

		cuts := 0
		for answer := range whole.Answers() {
			for place, hasCut := 1, true; hasCut; place++ {
				p := &Proxy{answer: answer + 1, place: place}
				if !yield(p) {
					return
				}

				hasCut = p.HasCut()
				if hasCut {
					cuts++
				}
			}
		}
		if cuts == 0 {
			t.Fatal("no answer was cut")
		}
	}
}

// placesIn returns the lengths to which a body is cut.
func placesIn(body []byte) (lengths []int) {
	start := 0
	for line := range bytes.Lines(body) {
		lengths = append(lengths, start)
		if len(line) > 2 {
			lengths = append(lengths, start+len(line)/2, start+len(line)-1)
		}
		start += len(line)
	}
	return lengths
}

// Answers returns how many answers the front end has given.
func (p *Proxy) Answers() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answers
}

// HasCut reports whether an answer was cut.
func (p *Proxy) HasCut() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cut != ""
}

// String says what was cut.
func (p *Proxy) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.cut == "" {
		return "without a cut"
	}
	return fmt.Sprintf("%s (dies: %t)", p.cut, p.Dies)
}

// RoundTrip implements http.RoundTripper. Like nginx it answers only when the request has ended.
func (p *Proxy) RoundTrip(request *http.Request) (*http.Response, error) {
	var body bytes.Buffer
	if request.Body != nil {
		defer request.Body.Close()
		if _, err := body.ReadFrom(request.Body); err != nil {
			return nil, err
		}
	}

	passed := httptest.NewRequestWithContext(request.Context(), request.Method, request.URL.RequestURI(), &body)
	passed.Host, passed.Header = request.URL.Host, request.Header.Clone()

	recorder := httptest.NewRecorder()
	p.ServeHTTP(recorder, passed)
	return recorder.Result(), nil
}

// ServeHTTP implements http.Handler.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if p.Dies && p.HasCut() {
		http.Error(w, "bad gateway", http.StatusBadGateway)
		return
	}

	whole := httptest.NewRecorder()
	p.FrontEnd.ServeHTTP(whole, request)

	maps.Copy(w.Header(), whole.Result().Header)
	for _, name := range []string{"Content-Length", "Trailer"} {
		w.Header().Del(name)
	}
	w.WriteHeader(whole.Code)
	_ = http.NewResponseController(w).Flush() // or net/http would state the length

	_, _ = io.Copy(w, bytes.NewReader(p.pass(request, whole.Body.Bytes()))) // the client may have gone
}

// pass returns the part of a body that the client gets.
func (p *Proxy) pass(request *http.Request, body []byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()

	lengths := placesIn(body)
	p.answers++
	if p.answers != p.answer || p.place > len(lengths) {
		return body
	}

	length := lengths[p.place-1]
	p.cut = fmt.Sprintf("%s %s cut after %d of %d bytes", request.Method, request.URL, length, len(body))
	return body[:length]
}
