package traffic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/history"
	"dems/drill/linearizability"
	"dems/drill/report"
	"dems/frontend/rest"
	"dems/fsm"
	"dems/internal/wait"
	"dems/test/fakecluster"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// wire connects a client to a front end over one state machine. It has no network, so it works in
// virtual time. Tests plant failures between the two.
type wire struct {
	cluster *fakecluster.Cluster
	handler http.Handler
	delay   time.Duration // of each request, before and after it is applied
	asked   atomic.Int64  // requests that arrived
	limit   int64         // after how many reached is called; 0: never
	reached func()
	// planted, if any, answers requests instead of the front end, to which it can forward them.
	planted func(request *http.Request, forward func(*http.Request) *http.Response) *http.Response
}

func newWire(t *testing.T) *wire {
	t.Helper()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	return &wire{cluster: cluster, handler: rest.NewHandler(cluster, rest.Config{})}
}

// RoundTrip implements http.RoundTripper.
func (w *wire) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Body != nil {
		defer request.Body.Close()
	}
	if trace := httptrace.ContextClientTrace(request.Context()); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{})
	}
	if w.asked.Add(1) == w.limit {
		w.reached()
	}
	if w.delay > 0 && !wait.For(request.Context(), w.delay) {
		return nil, request.Context().Err()
	}
	forward := func(request *http.Request) *http.Response {
		again := request.Clone(context.WithoutCancel(request.Context()))
		again.RequestURI = request.URL.RequestURI()
		if request.GetBody != nil { // so that it can be forwarded twice
			again.Body, _ = request.GetBody()
		}
		recorder := httptest.NewRecorder()
		w.handler.ServeHTTP(recorder, again)
		return recorder.Result()
	}
	answer := (*http.Response)(nil)
	if w.planted == nil {
		answer = forward(request)
	} else if answer = w.planted(request, forward); answer == nil {
		<-request.Context().Done()
	}
	if answer == nil || w.delay > 0 && !wait.For(request.Context(), w.delay) {
		return nil, request.Context().Err()
	}
	return answer, nil
}

// answerOf returns an answer as a front end would write it.
func answerOf(status int, body string) *http.Response {
	contentType := "application/json"
	if status >= 400 {
		contentType = "application/problem+json"
	}
	return &http.Response{
		StatusCode: status, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(bytes.NewReader([]byte(body))),
	}
}

// bodyOf takes the body out of an answer.
func bodyOf(answer *http.Response) string {
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		panic(err) // it is in memory
	}
	return string(body)
}

// rewritten returns an answer with something in its body replaced.
func rewritten(answer *http.Response, old, new string) *http.Response {
	answer.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(bodyOf(answer), old, new)))
	return answer
}

// client returns a client over the wire.
func (w *wire) client(t *testing.T, timeout time.Duration) *client.Client {
	t.Helper()
	api, err := client.New(client.Config{Endpoints: []string{"http://localhost"}, Timeout: timeout, RoundTripper: w})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

// newTraffic returns traffic over a wire.
func newTraffic(t *testing.T, w *wire, change func(*Config)) (*Traffic, *history.Recorder) {
	t.Helper()
	recorder := history.NewRecorder()
	config := Config{API: w.client(t, 5*time.Second), Recorder: recorder, Rate: -1, Seed: 1, isPlain: true}
	if change != nil {
		change(&config)
	}
	traffic, err := Prepare(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	return traffic, config.Recorder
}

// runAndSettle runs traffic until that many requests have arrived, and settles it.
func runAndSettle(t *testing.T, w *wire, traffic *Traffic, requests int64) {
	t.Helper()
	runRequests(t, w, traffic, requests)
	if err := traffic.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func runRequests(t *testing.T, w *wire, traffic *Traffic, requests int64) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	w.limit, w.reached = w.asked.Load()+requests, stop
	if err := traffic.Run(ctx); err != nil {
		t.Fatal(err)
	}
}

// checkFindings returns how often each invariant was broken. All but the given ones have to hold.
func checkFindings(t *testing.T, traffic *Traffic, may ...string) map[string]uint64 {
	t.Helper()
	found := make(map[string]uint64)
	for _, invariant := range traffic.Findings() {
		found[invariant.Name] = invariant.Broken
		if invariant.Broken > 0 && !slices.Contains(may, invariant.Name) {
			t.Errorf("%s is broken %d times: %q", invariant.Name, invariant.Broken, invariant.Examples)
		}
		if (invariant.Broken > 0) != (len(invariant.Examples) > 0) || invariant.Meaning == "" {
			t.Errorf("%+v", invariant)
		}
	}
	return found
}

func exampleOf(t *testing.T, traffic *Traffic, name string) string {
	t.Helper()
	at := slices.IndexFunc(traffic.Findings(), func(i report.Invariant) bool { return i.Name == name })
	if examples := traffic.Findings()[at].Examples; len(examples) > 0 {
		return examples[0]
	}
	t.Errorf("%s has no examples", name)
	return ""
}

// machine is the state machine for the replay of a group.
type machine struct {
	*fsm.Machine
	batches uint64
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{Machine: fsm.New(dems.DefaultCities())}
	members := []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}}
	if _, err := m.ApplyConfiguration(1, time.Time{}, members); err != nil {
		t.Fatal(err)
	}

	m.apply(t, cluster.Entry{Kind: cluster.ChangeEntry, Change: cluster.Change{
		Kind: cluster.Raise, Level: cluster.MaxLevel, Cluster: cluster.ID{1}, Secret: [16]byte{2}, Time: time.UnixMilli(1),
		Sites: []cluster.Site{{Node: "n1", Address: "n1:7000", Phase: cluster.Joined}},
	}})
	m.apply(t, cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
		ID: "fe1", Address: "http://fe1", Version: "test", Time: time.UnixMilli(1), Session: 1,
	}})
	return m
}

func (m *machine) apply(t *testing.T, entry cluster.Entry) fsm.Applied {
	t.Helper()
	applied, err := m.Apply(m.Index()+1, cluster.AppendEntry(nil, &entry))
	if err != nil || applied.Refused != "" {
		t.Fatal(err, applied.Refused)
	}
	return applied
}

func (m *machine) do(t *testing.T, command dems.Command) dems.Result {
	t.Helper()
	command.Time = time.UnixMilli(2)
	var encoded []byte
	if command.Op.Mutates() {
		m.batches++
		batch := cluster.Batch{Session: 1, Number: m.batches, Commands: []dems.Command{command}}
		encoded = m.apply(t, cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}).Results
	} else {
		encoded = m.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: command}).Result
	}
	results, err := cluster.DecodeResults(encoded)
	if err != nil || len(results) != 1 {
		t.Fatal(results, err)
	}
	return results[0]
}

// replay executes the operations of each group again on a new state machine, in the order of the
// log, and compares the answers. It returns how often each code was answered, and the number of
// groups.
func replay(t *testing.T, operations []history.Operation) (codes map[dems.Code]int, groups int) {
	t.Helper()
	codes = make(map[dems.Code]int)
	byGroup := make(map[int][]history.Operation)
	for _, operation := range operations {
		byGroup[operation.Group] = append(byGroup[operation.Group], operation)
	}
	for number, group := range byGroup {
		answered := slices.DeleteFunc(group, func(o history.Operation) bool { return o.Outcome != history.Answered })
		// A mutation changes what is read at its own index. A refusal that did not go through the
		// log has no index and depends on nothing.
		slices.SortStableFunc(answered, func(a, b history.Operation) int {
			return cmp.Or(cmp.Compare(a.Result.Sequence, b.Result.Sequence), cmp.Compare(rank(&a), rank(&b)))
		})
		m := newMachine(t)
		for _, operation := range answered {
			want := m.do(t, operation.Command)
			codes[want.Code]++
			op := operation.Command.Op
			if want, got := comparableText(t, op, want), comparableText(t, op, operation.Result); got != want {
				t.Fatalf("group %d, operation %d, %+v: got\n%s\nwant\n%s", number, operation.Number, operation.Command, got, want)
			}
			if operation.Command.Op.Mutates() && operation.Result.Sequence == 0 {
				t.Fatalf("operation %d, %+v, has no sequence", operation.Number, operation.Command)
			}
		}
	}
	return codes, len(byGroup)
}

// sharedNumbers matches the revisions and ticket numbers in a response. All groups draw them from the same counters.
var sharedNumbers = regexp.MustCompile(`("(?:revision|ticket|tickets)":\[?)[\d,]*\d`)

// comparableText returns what a client sees of the result of op, without ticket codes and sharedNumbers.
func comparableText(t *testing.T, op dems.Op, result dems.Result) string {
	t.Helper()
	if result.Code != dems.OK {
		return result.Code.String()
	}

	takeCodes(&result)
	text, err := json.Marshal(result.Body(op))
	if err != nil {
		t.Fatal(err)
	}
	return sharedNumbers.ReplaceAllString(string(text), "${1}N")
}

// checkLinearizable checks the histories of all groups, and their order in the log.
func checkLinearizable(t *testing.T, operations []history.Operation) {
	t.Helper()
	result := linearizability.Check(t.Context(), operations, linearizability.Options{})
	for _, violation := range result.Violations {
		t.Errorf("%s", violation)
	}
	for _, undecided := range result.Undecided[:min(5, len(result.Undecided))] {
		t.Errorf("%s", undecided)
	}
	for _, disorder := range linearizability.CheckSequences(operations) {
		t.Errorf("%s", disorder)
	}
	if result.Groups == 0 || result.Operations != len(operations) {
		t.Errorf("%d groups and %d operations checked of %d", result.Groups, result.Operations, len(operations))
	}
}

func rank(o *history.Operation) int {
	if o.Command.Op.Mutates() {
		return 0
	}
	return 1
}

// countEvents returns how many events the cluster has.
func countEvents(t *testing.T, w *wire) int {
	t.Helper()
	calendar, err := NewCalendar(t.Context(), w.client(t, time.Second), 0)
	if err != nil {
		t.Fatal(err)
	}
	return len(calendar.taken)
}

// firstTimes returns a function that returns true for its first n calls.
func firstTimes(n int64) func() bool {
	var times atomic.Int64
	return func() bool { return times.Add(1) <= n }
}

// isUniqueBooking reports whether a request books a unique event.
func isUniqueBooking(request *http.Request) bool {
	path := request.URL.Path
	return request.Method == http.MethodPost && strings.HasSuffix(path, "/bookings") &&
		path[len("/v1/customers/TORC")] >= '4'
}
