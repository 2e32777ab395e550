package load

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"dems"
	"dems/client"
	"dems/test/fakecluster"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startCluster returns a cluster, its front end and the configuration of a small load.
func startCluster(t *testing.T) (*fakecluster.Cluster, *fakecluster.FrontEnd, Config) {
	t.Helper()
	cluster, frontEnd := fakecluster.New(t)
	config := Defaults
	config.Endpoints, config.Connections, config.Operations = []string{frontEnd.URL}, 4, 300
	config.Warmup, config.Duration, config.Events, config.Customers = 0, time.Minute, 7, 1000
	return cluster, frontEnd, config
}

// countEvents returns how many events the cluster has.
func countEvents(t *testing.T, frontEnd *fakecluster.FrontEnd) int {
	t.Helper()
	api, err := client.New(client.Config{Endpoints: []string{frontEnd.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	events := 0
	for _, eventType := range dems.EventTypes {
		listed, err := api.As(manager(newCommand(dems.GetEvent).Event)).ListEventAvailability(t.Context(), eventType)
		if err != nil {
			t.Fatal(err)
		}
		events += len(listed.Events)
	}
	return events
}

func TestReportOfEveryMix(t *testing.T) {
	for _, mix := range []Mix{Book, Read, Mixed} {
		t.Run(string(mix), func(t *testing.T) {
			cluster, frontEnd, config := startCluster(t)
			config.Mix = mix
			config.Keep = true
			report, err := Run(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			if report.Operations != 300 || len(report.Refusals) != 0 || len(report.Failures) != 0 || report.Interrupted {
				t.Errorf("report %+v", report)
			}
			done := uint64(0)
			for _, kind := range report.Kinds {
				done += kind.Operations
				if kind.Latency.P50 <= 0 || kind.Latency.P50 > kind.Latency.P999 || kind.Latency.P999 > kind.Latency.Max ||
					kind.PerSecond <= 0 {
					t.Errorf("%+v", kind)
				}
				if kind.Operation == "bookEvent" && mix == Book {
					// The cluster has applied these bookings and the creation of the events.
					if want := int(kind.Operations) + 7; cluster.Applied() != want {
						t.Errorf("%d commands applied, want %d", cluster.Applied(), want)
					}
				}
			}
			if done != report.Operations {
				t.Errorf("%d operations by kind of %d", done, report.Operations)
			}
			if got := countEvents(t, frontEnd); got != 7 {
				t.Errorf("%d events are kept, want 7", got)
			}
		})
	}
}

func TestBookingsHaveDifferentKeys(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	if _, err := Run(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	keys, bookings := make(map[string]bool), 0
	for _, request := range frontEnd.Requests() {
		if request.Method == http.MethodPost {
			bookings++
			keys[request.Key] = true
		}
	}
	if len(keys) != bookings || keys[""] {
		t.Errorf("%d keys for %d bookings", len(keys), bookings)
	}
}

func TestEventsAreRemoved(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	if _, err := Run(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	if got := countEvents(t, frontEnd); got != 0 {
		t.Errorf("%d events are left", got)
	}
}

func TestRefusalsAndFailuresAreCountedApart(t *testing.T) {
	cluster, frontEnd, config := startCluster(t)
	config.Connections = 1
	config.Operations = 20
	ready := make(chan struct{})
	config.Seed = 3
	// The first request of the load is known by its key. Earlier ones prepare the events.
	proxy := httptest.NewServer(http.HandlerFunc(func(writer http.ResponseWriter, request *http.Request) {
		if request.Method == http.MethodPost && strings.HasSuffix(request.Header.Get("Idempotency-Key"), "-0-1") {
			cluster.Fail(dems.EventFull, dems.EventFull, dems.OK, dems.Unavailable, dems.Indeterminate)
			close(ready)
		}
		forward(t, frontEnd.URL, writer, request)
	}))
	defer proxy.Close()
	config.Endpoints = []string{proxy.URL}
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	<-ready
	if report.Operations != 16 || report.Refusals["event_full"] != 2 || report.Failures["unavailable"] != 1 ||
		report.Failures["indeterminate"] != 1 {
		t.Errorf("report %+v", report)
	}
}

// forward passes a request on to another server and its answer back.
func forward(t *testing.T, to string, writer http.ResponseWriter, request *http.Request) {
	passed, err := http.NewRequestWithContext(request.Context(), request.Method, to+request.RequestURI, request.Body)
	if err != nil {
		t.Error(err)
		return
	}
	passed.Header, passed.ContentLength = request.Header, request.ContentLength
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(passed)
	if err != nil {
		t.Error(err)
		return
	}
	defer answer.Body.Close()
	for name, values := range answer.Header {
		writer.Header()[name] = values
	}
	writer.WriteHeader(answer.StatusCode)
	if _, err := io.Copy(writer, answer.Body); err != nil {
		t.Error(err)
	}
}

func TestCutConnectionIsReplaced(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	config.Connections = 1
	config.Operations = 10
	config.Events = 1
	// The requests before the load: the registry, three lists, one event.
	frontEnd.Fault(fakecluster.None, fakecluster.None, fakecluster.None, fakecluster.None, fakecluster.None,
		fakecluster.None, fakecluster.CutBefore, fakecluster.CutInside, fakecluster.NotOurs)
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if report.Operations != 7 || report.Failures["indeterminate"] != 2 || report.Failures["internal"] != 1 {
		t.Errorf("report %+v", report)
	}
}

func TestDeadFrontEndIsReplaced(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	config.Connections = 1
	config.Endpoints = []string{"http://127.0.0.1:1", frontEnd.URL}
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if report.Failures["unavailable"] != 1 || report.Operations != 299 {
		t.Errorf("report %+v", report)
	}
}

func TestWorkersAreSpreadOverFrontEnds(t *testing.T) {
	l := &load{Config: Config{Endpoints: make([]string, 2)}}
	for number, want := range []int{0, 1, 0} {
		if got := newWorker(l, number).endpoint; got != want {
			t.Errorf("worker %d begins with front end %d, want %d", number, got, want)
		}
	}
}

func TestInterruption(t *testing.T) {
	cluster, frontEnd, config := startCluster(t)
	config.Operations = 0
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for range config.Events + 20 {
			<-cluster.NextApplied()
		}
		cancel()
	}()
	report, err := Run(ctx, config)
	if err != nil {
		t.Fatal(err)
	}
	if !report.Interrupted || report.Operations == 0 || len(report.Failures) != 0 {
		t.Errorf("report %+v", report)
	}
	if got := countEvents(t, frontEnd); got != 0 {
		t.Errorf("%d events are left", got)
	}
}

func TestProgress(t *testing.T) {
	_, _, config := startCluster(t)
	config.Operations, config.Rate = 0, 100
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var first Progress // the first one with operations, which ends the load
	config.Progress = func(progress Progress) {
		if first.Operations == 0 && progress.Operations > 0 {
			first = progress
			cancel()
		}
	}
	if _, err := Run(ctx, config); err != nil {
		t.Fatal(err)
	}
	if first.Operations == 0 || first.Second != first.Operations || first.Failures != 0 {
		t.Errorf("progress %+v", first)
	}
}

func TestProgressComesEverySecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &load{results: newResults(), begin: time.Now()}
		var last Progress
		l.Progress = func(progress Progress) {
			last = progress
			l.count(dems.BookEvent, dems.OK, time.Millisecond, true)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		l.tell(ctx)
		if last != (Progress{Elapsed: 3 * time.Second, Operations: 2, Second: 1}) {
			t.Errorf("progress %+v", last)
		}
	})
}

// TestRate shows that every operation that is due before the end is done, however late.
func TestRate(t *testing.T) {
	_, _, config := startCluster(t)
	config.Operations, config.Rate, config.Duration = 0, 100, 250*time.Millisecond
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if report.Operations != 25 {
		t.Errorf("%d operations in 250 ms at 100 a second", report.Operations)
	}
}

func TestWarmUpDoesNotCount(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	config.Operations = 50
	config.Warmup = 50 * time.Millisecond
	begin := time.Now()
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	bookings := 0
	for _, request := range frontEnd.Requests() {
		if strings.Contains(request.Path, "/bookings") {
			bookings++
		}
	}
	if report.Operations != 50 || bookings < 50 || time.Since(begin) < config.Warmup {
		t.Errorf("%d operations count of %d, after %v", report.Operations, bookings, time.Since(begin))
	}
}

func TestWarmUpCountsInProgressOnly(t *testing.T) {
	l := &load{stage: &stage{}, results: newResults()}
	for _, code := range []dems.Code{dems.OK, dems.EventFull, dems.Unavailable} {
		l.count(dems.BookEvent, code, time.Millisecond, false)
	}
	report := l.report(0)
	if report.Operations != 0 || report.PerSecond != 0 ||
		len(report.Refusals)+len(report.Failures)+len(report.Kinds) != 0 || report.Kinds == nil {
		t.Errorf("the warm-up counts: %+v", report)
	}
	if got := l.progress(); got != (Progress{Operations: 1, Refusals: 1, Failures: 1}) {
		t.Errorf("the warm-up is missing in the progress: %+v", got)
	}
	l.count(dems.BookEvent, dems.OK, 3*time.Millisecond, true)
	l.count(dems.GetEvent, dems.OK, time.Hour, true)
	l.count(dems.GetEvent, dems.EventFull, time.Millisecond, true)
	if report = l.report(0); report.Operations != 2 || report.Refusals["event_full"] != 1 ||
		report.Latency.Max < 600_000 || len(report.Kinds) != 2 {
		t.Errorf("%+v", report)
	}
}

func TestFailedSetupIsCleanedUp(t *testing.T) {
	for _, after := range []int{0, 1, 4, 6, 10} { // the registry, the lists, the events, the bookings to read
		cluster, frontEnd, config := startCluster(t)
		config.Mix = Read
		for range after {
			cluster.Fail(dems.OK)
		}
		cluster.Fail(dems.ForbiddenRole)
		report, err := Run(t.Context(), config)
		if err == nil || report != nil {
			t.Errorf("after %d: report %v, error %v", after, report, err)
		}
		if got := countEvents(t, frontEnd); got != 0 {
			t.Errorf("after %d: %d events are left", after, got)
		}
	}
}

func TestConfigurationIsChecked(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"no endpoint":         func(c *Config) { c.Endpoints = nil },
		"malformed endpoint":  func(c *Config) { c.Endpoints = []string{"host"} },
		"connections":         func(c *Config) { c.Connections = maxConnections + 1 },
		"events":              func(c *Config) { c.Events = -1 },
		"customers":           func(c *Config) { c.Customers = 10_001 },
		"duration":            func(c *Config) { c.Duration = -1 },
		"rate":                func(c *Config) { c.Rate = -1 },
		"mix":                 func(c *Config) { c.Mix = "tea" },
		"endpoint with query": func(c *Config) { c.Endpoints = []string{"http://host?a=b"} },
	} {
		config := Defaults
		config.Endpoints = []string{"http://127.0.0.1:9"}
		change(&config)
		if report, err := Run(t.Context(), config); err == nil || report != nil {
			t.Errorf("%s: report %v, error %v", name, report, err)
		}
	}
}

// TestLatencyBeginsWhenAnOperationIsDue shows that with a rate, waiting for a free connection is
// part of the latency.
func TestLatencyBeginsWhenAnOperationIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		c := &load{Config: Config{Rate: 10, Endpoints: make([]string, 1)}, begin: begin, end: begin.Add(time.Second)}
		w := newWorker(c, 0)
		for number := range 3 {
			start, ok := w.start(t.Context())
			if !ok || start.Sub(begin) != time.Duration(number)*100*time.Millisecond {
				t.Errorf("operation %d begins after %v, %t", number, start.Sub(begin), ok)
			}
		}
		time.Sleep(450 * time.Millisecond) // an answer that takes long
		for number := 3; number < 6; number++ {
			if start, _ := w.start(t.Context()); start.Sub(begin) != time.Duration(number)*100*time.Millisecond ||
				time.Since(start) <= 0 {
				t.Errorf("operation %d is measured from %v", number, start.Sub(begin))
			}
		}
		time.Sleep(time.Second)
		for range 4 {
			w.start(t.Context())
		}
		if start, ok := w.start(t.Context()); ok {
			t.Errorf("an operation begins after the end, at %v", start.Sub(begin))
		}
	})
}
