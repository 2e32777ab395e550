package fakecluster

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"syscall"
	"testing"

	"dems/frontend/rest"
)

// Fault is a failure of one request.
type Fault string

// The faults.
const (
	None       Fault = "none"
	CutBefore  Fault = "cut-before"  // the connection is cut, nothing is applied
	CutAfter   Fault = "cut-after"   // the request is applied, then the connection is cut
	CutInside  Fault = "cut-inside"  // the request is applied, then the connection is cut in the middle of the answer
	Hang       Fault = "hang"        // no answer until the client goes away, nothing is applied
	HangAfter  Fault = "hang-after"  // the request is applied, but there is no answer until the client goes away
	NotOurs    Fault = "not-ours"    // the answer comes from another kind of server
	BadGateway Fault = "bad-gateway" // a proxy answers that its front end is down
)

// Request is a request that arrived.
type Request struct {
	Method, Path string // the path with its query
	User, Token  string
	Key          string
}

// FrontEnd is a front end at URL. It has its own faults and may share its cluster.
type FrontEnd struct {
	URL     string
	server  *httptest.Server
	handler http.Handler

	mu       sync.Mutex
	faults   []Fault // for the next requests
	requests []Request
}

// New returns a cluster with one front end, which ends with the test.
func New(t testing.TB) (*Cluster, *FrontEnd) {
	t.Helper()
	cluster, err := NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	frontEnd, err := Start(cluster, "fe1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(frontEnd.Close)
	return cluster, frontEnd
}

// Start starts a front end of a cluster on a port of this machine, and registers it. Close ends it.
func Start(cluster *Cluster, id string) (*FrontEnd, error) {
	f := &FrontEnd{handler: rest.NewHandler(cluster, rest.Config{EnableFaults: true})}
	f.server = httptest.NewServer(f)
	f.URL = f.server.URL
	return f, cluster.register(id, f.URL)
}

// PipesTo returns a transport that reaches front ends without a network, which would stop the clock
// of a bubble. Other addresses refuse the connection.
func PipesTo(t testing.TB, frontEnds ...*FrontEnd) *http.Transport {
	transport := &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		for _, frontEnd := range frontEnds {
			if frontEnd.URL == "http://"+address {
				near, far := net.Pipe()
				_ = http.Serve(&oneConnection{far}, frontEnd) // returns at once; serves until near is closed
				return near, nil
			}
		}
		return nil, syscall.ECONNREFUSED
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// oneConnection is a listener that accepts one connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (conn net.Conn, err error) {
	if l.conn == nil {
		return nil, net.ErrClosed
	}
	conn, l.conn = l.conn, nil
	return conn, nil
}

func (*oneConnection) Close() error   { return nil }
func (*oneConnection) Addr() net.Addr { return &net.TCPAddr{} }

// Close cuts all connections and waits until everything has ended.
func (f *FrontEnd) Close() {
	f.server.CloseClientConnections()
	f.server.Close()
}

// Fault sets the faults of the next requests, one for each.
func (f *FrontEnd) Fault(faults ...Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = append(f.faults, faults...)
}

// Requests returns the requests that arrived so far.
func (f *FrontEnd) Requests() []Request {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.requests)
}

// record adds a request to Requests and returns its fault.
func (f *FrontEnd) record(request *http.Request) Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, Request{
		Method: request.Method, Path: request.URL.RequestURI(), User: request.Header.Get("Dems-User"),
		Token: request.Header.Get("Authorization"), Key: request.Header.Get("Idempotency-Key"),
	})
	if len(f.faults) == 0 {
		return None
	}
	fault := f.faults[0]
	f.faults = f.faults[1:]
	return fault
}

// ServeHTTP answers a request, or fails as Fault has set.
func (f *FrontEnd) ServeHTTP(writer http.ResponseWriter, request *http.Request) {
	fault, answer := f.record(request), httptest.NewRecorder()
	switch fault {
	case None:
		f.handler.ServeHTTP(writer, request)
		return
	case NotOurs:
		http.Error(writer, "404 page not found", http.StatusNotFound)
		return
	case BadGateway:
		http.Error(writer, "bad gateway", http.StatusBadGateway)
		return
	case CutAfter, CutInside, HangAfter:
		f.handler.ServeHTTP(answer, request)
	}
	switch fault {
	case CutInside:
		maps.Copy(writer.Header(), answer.Header())
		writer.Header().Set("Content-Length", "100000")
		writer.WriteHeader(answer.Code)
		writer.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
	case Hang, HangAfter:
		_, _ = io.Copy(io.Discard, request.Body) // net/http notices a closed connection only after the body was read
		<-request.Context().Done()
	}
	panic(http.ErrAbortHandler)
}
