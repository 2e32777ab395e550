package feed

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/test/faultnet"
	"dems/test/internal/story"
)

// auditor is an auditor's token. In these tests, any other user's token is simply the user's ID; see verify.
const auditor = "auditor"

// scenario is a cluster of three nodes with the front end fe1.
type scenario struct {
	*story.Cluster
	*front
}

// front is a front end, and a client that reaches it through pipes. These have no buffer, so a consumer that
// does not read stops the first write.
type front struct {
	t       testing.TB
	core    *frontend.Core
	server  *http.Server
	client  *http.Client
	revoked sync.Map // its keys are the revoked tokens
}

func run(t *testing.T, test func(*scenario)) { runFrom(t, nil, test) }

// runFrom is like run, but first lets prepare, if it is not nil, fill the nodes' data directories.
func runFrom(t *testing.T, prepare func(*story.Cluster), test func(*scenario)) {
	story.Run(t, func(t *testing.T) {
		nodes := story.New(t, 3)
		if prepare != nil {
			prepare(nodes)
		}
		nodes.StartAll()
		// QUIC derives its sending rate from the round-trip time, so that must not be zero.
		nodes.Network.SetAll(faultnet.Link{Delay: 200 * time.Microsecond})

		s := &scenario{Cluster: nodes, front: serve(t, nodes.Core("fe1"))}
		s.Eventually("the cluster has its level", func(ctx context.Context) error {
			if got := s.core.Status(ctx).Level; got < cluster.Floor {
				return fmt.Errorf("level %d", got)
			}
			return nil
		})
		test(s)
	})
}

// oldData returns a function for runFrom that leaves data of level, in which commands were executed.
func oldData(level cluster.Level, commands ...dems.Command) func(*story.Cluster) {
	return func(nodes *story.Cluster) {
		old := nodes.OldData(level)
		for _, command := range commands {
			old.Do(command)
		}
		old.Write()
	}
}

// pipes is a listener whose connections are pipes.
type pipes struct {
	accepted chan net.Conn
	closed   context.Context
	close    context.CancelFunc
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.closed.Done():
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.close()
	return nil
}

func (*pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case p.accepted <- far:
		return near, nil
	case <-p.closed.Done():
		return nil, net.ErrClosed
	}
}

func serve(t testing.TB, core *frontend.Core) *front {
	listener := &pipes{accepted: make(chan net.Conn)}
	listener.closed, listener.close = context.WithCancel(context.Background())

	f := &front{t: t, core: core, client: &http.Client{Transport: &http.Transport{DialContext: listener.dial}}}
	config := rest.Config{Verify: f.verify}
	f.server = rest.NewServer(rest.NewHandler(core, config), config)

	var serving sync.WaitGroup
	serving.Go(func() { _ = f.server.Serve(listener) }) // it ends with ErrServerClosed
	t.Cleanup(func() {
		f.server.Close()
		serving.Wait()
		f.client.CloseIdleConnections()
	})
	return f
}

// verify accepts a user ID as that user's token, and any other text as the token of an auditor with that name.
func (f *front) verify(token string) (access.Identity, error) {
	_, void := f.revoked.Load(token)
	user, isUser := dems.ParseUserID(token)
	switch {
	case void:
		return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
	case isUser:
		return access.UserIdentity(user), nil
	}
	return access.Identity{Role: access.Auditor, Name: token}, nil
}

// open sends a GET request, and leaves the response's body unread. headers alternates names and values.
func (f *front) open(token, target string, headers ...string) *http.Response {
	f.t.Helper()
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, "http://localhost"+target, nil)
	if err != nil {
		f.t.Fatal(err)
	}

	request.Header.Set("Authorization", "Bearer "+token)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}

	response, err := f.client.Do(request)
	if err != nil {
		f.t.Fatalf("%s: %v", target, err)
	}
	return response
}

// get checks the status of the response to a GET request, and returns its headers and body.
func (f *front) get(status int, token, target string) (http.Header, []byte) {
	f.t.Helper()
	response := f.open(token, target)
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		f.t.Fatalf("%s: %s %.300s, %v; want %d", target, response.Status, body, err, status)
	}
	return response.Header, body
}

// expectError checks that a GET request fails with status and code.
func (f *front) expectError(status int, code dems.Code, token, target string) {
	f.t.Helper()
	if _, body := f.get(status, token, target); !bytes.Contains(body, []byte(`"code":"`+code.String()+`"`)) {
		f.t.Errorf("%s: %s, want %v", target, body, code)
	}
}

func linesOf[T any](t testing.TB, body []byte, parse func([]byte) (T, error)) (values []T) {
	t.Helper()
	for line := range bytes.Lines(body) {
		value, err := parse(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		values = append(values, value)
	}
	return values
}

// pages returns the lines of all pages after a position, and the position at their end.
func (f *front) pages(token, after, query string) (lines []byte, end string) {
	f.t.Helper()
	for {
		header, body := f.get(http.StatusOK, token, "/v1/changes?after="+after+query)
		if count := fmt.Sprint(bytes.Count(body, []byte{'\n'})); count != header.Get("Dems-Count") {
			f.t.Fatalf("%s lines, with Dems-Count %s", count, header.Get("Dems-Count"))
		}

		lines, after = append(lines, body...), header.Get("Dems-Position")
		if header.Get("Dems-More") == "" {
			return lines, after
		}
	}
}

// changes returns the changes of one page.
func (f *front) changes(token, query string) []dems.Change {
	f.t.Helper()
	_, body := f.get(http.StatusOK, token, "/v1/changes?"+query)
	return linesOf(f.t, body, client.ParseChange)
}

// stream reads server-sent events.
type stream struct{ *bufio.Reader }

func (f *front) stream(token, query string, headers ...string) stream {
	f.t.Helper()
	response := f.open(token, "/v1/changes?"+query, append(headers, "Accept", "text/event-stream")...)
	f.t.Cleanup(func() { response.Body.Close() })

	if response.Header.Get("Content-Type") != "text/event-stream" || response.Header.Get("Dems-Cluster") == "" {
		f.t.Fatalf("%s: %s, %v", query, response.Status, response.Header)
	}
	return stream{bufio.NewReader(response.Body)}
}

// next returns the lines of the next event or comment, or the error that ends the stream.
func (s stream) next() string {
	var event string
	for !strings.HasSuffix(event, "\n\n") {
		line, err := s.ReadString('\n')
		if err != nil {
			return err.Error()
		}
		event += line
	}
	return strings.TrimSpace(event)
}

func user(id string) dems.UserID {
	parsed, _ := dems.ParseUserID(id)
	return parsed
}

func seminar(id string) dems.EventKey {
	parsed, _ := dems.ParseEventID(id)
	return dems.EventKey{Type: dems.Seminar, ID: parsed}
}

func managerOf(event dems.EventKey) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Manager}
}

func addEvent(event dems.EventKey, capacity uint32) dems.Command {
	return dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: capacity}
}

func byCustomer(op dems.Op, customer dems.UserID, event dems.EventKey) dems.Command {
	return dems.Command{Op: op, By: customer, Customer: customer, Event: event}
}

// try executes a command, which the rules may refuse.
func (f *front) try(command dems.Command) dems.Code {
	command.Time = time.Now().UTC().Truncate(time.Millisecond)
	reply, err := story.Ask(f.core, 20*time.Second, command)
	if err != nil {
		f.t.Errorf("%v: %v", command.Op, err)
		return dems.CodeOf(err)
	}
	return reply.Result.Code
}

// do executes commands that must succeed.
func (f *front) do(commands ...dems.Command) {
	f.t.Helper()
	for _, command := range commands {
		if code := f.try(command); code != dems.OK {
			f.t.Fatalf("%v of %v: %v", command.Op, command.Event, code)
		}
	}
}

// These are counts for addLargeChanges. About 64 of its changes fill a history segment of 256 KiB, which is then sealed.
const (
	underOneSegment = 55
	overOneSegment  = 70
	overTwoSegments = 130
)

// addLargeChanges updates event count times, with a description of 4 KB.
func (f *front) addLargeChanges(event dems.EventKey, count int) {
	command := addEvent(event, 10)
	command.Patch = dems.NewPatch(dems.Details{Description: strings.Repeat("é", 2000)})

	var filling sync.WaitGroup
	for range count {
		filling.Go(func() {
			if code := f.try(command); code != dems.OK {
				f.t.Errorf("fill: %v", code)
			}
		})
	}
	filling.Wait()
}

func (f *front) change(change cluster.Change) {
	f.t.Helper()
	if err := story.Change(f.core, 20*time.Second, change); err != nil {
		f.t.Fatalf("%+v: %v", change, err)
	}
}
