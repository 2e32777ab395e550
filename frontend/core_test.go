package frontend

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// stopping lists the situations in which a front end may be stopped.
var stopping = map[string]func(h *harness){
	"nothing wrong": func(*harness) {},
	"no leader":     func(h *harness) { h.fake.suspendLeadership() },
	"leader hangs": func(h *harness) {
		h.fake.setLies(h.node(1), lies{propose: commitAndHang, noVotes: true, noResults: true})
	},
	"everybody hangs": func(h *harness) { h.eachNode(func(n *fakeNode) { h.fake.setReach(n, hanging) }) },
	"everybody dead":  func(h *harness) { h.eachNode(func(n *fakeNode) { h.fake.setReach(n, dead) }) },
	"all lagging":     func(h *harness) { h.eachNode(func(n *fakeNode) { h.fake.setLagging(n, true) }) },
	"nobody ready":    func(h *harness) { h.eachNode(func(n *fakeNode) { h.fake.change(func() { n.unready = true }) }) },
}

func (h *harness) eachNode(visit func(n *fakeNode)) {
	for _, n := range h.fake.nodes {
		visit(n)
	}
}

// Whatever state the cluster is in, stopping the front end answers all waiting requests and closes all connections.
func TestRunEnds(t *testing.T) {
	for name, prepare := range stopping {
		for _, hasSession := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				simulate(t, 3, func(h *harness) {
					if hasSession {
						h.awaitReady(h.core)
					}
					prepare(h)
					background := context.Background() // so the requests return only because the core stops
					var done []<-chan error
					request := func(ask func() error) {
						result := make(chan error, 1)
						done = append(done, result)
						go func() { result <- ask() }()
					}
					for i := range 5 {
						request(func() error { _, err := h.core.Do(background, addEvent(i, 5)); return err })
						request(func() error { _, err := h.core.Read(background, getEvent(i)); return err })
					}
					request(func() error { _, err := h.core.Registry(background); return err })
					request(func() error { h.core.Cities(background); return nil })
					request(func() error { _, err := h.core.CityLog(background, toronto, 0); return err })
					request(func() error { h.core.Checks(background); return nil })
					time.Sleep(333 * time.Millisecond) // an arbitrary moment at which the requests are under way
					h.stop()
					started := time.Now()
					for _, result := range done {
						err := <-result
						if code := dems.CodeOf(err); code != dems.OK && code != dems.Unavailable &&
							code != dems.Indeterminate {
							t.Errorf("got %v", err)
						}
					}
					if took := time.Since(started); took > members.PollTimeout {
						t.Errorf("requests were answered %v after the end", took)
					}
					for address, dialled := range h.fake.dialled {
						if closed := h.fake.closed[address]; closed != dialled {
							t.Errorf("%s was dialled %d times and closed %d times", address, dialled, closed)
						}
					}
				})
			})
		}
	}
}

func TestRequestsAfterRun(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.stop()
		background := context.Background()
		started := time.Now()
		check := func(what string, err error) {
			if dems.CodeOf(err) != dems.Unavailable {
				t.Errorf("%s: got %v", what, err)
			}
		}
		_, err := h.core.Do(background, addEvent(1, 5))
		check("Do", err)
		_, err = h.core.Read(background, getEvent(1))
		check("Read", err)
		_, err = h.core.Registry(background)
		check("Registry", err)
		_, err = h.core.CityLog(background, toronto, 0)
		check("CityLog", err)
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, dead) })
		check("Transfer", h.core.Transfer(background, "n2"))
		if took := time.Since(started); took > 200*time.Millisecond { // less than any request to a node takes to time out
			t.Errorf("it took %v", took)
		}
	})
}

// Requests before Run wait for it.
func TestRequestsBeforeRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 3)
		core, err := NewCore(Config{ID: "fe1", Nodes: w.addresses(), Dial: w.dial,
			Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		results := make(chan error, 2)
		go func() { _, err := core.Do(context.Background(), addEvent(1, 5)); results <- err }()
		go func() { _, err := core.Read(context.Background(), getEvent(1)); results <- err }()
		synctest.Wait()
		if core.reader.FirstCities() != nil {
			t.Error("cities are known before Run")
		}
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { core.Run(ctx) })
		for range 2 {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		cancel()
		running.Wait()
	})
}

func TestConfigIsChecked(t *testing.T) {
	valid := Config{ID: "fe1", Nodes: []string{"a:1", "b:1"}, Dial: newFakeCluster(t, 1).dial,
		Logger: slog.New(slog.DiscardHandler)}
	if _, err := NewCore(valid); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"no ID":          {func(c *Config) { c.ID = "" }, "front end ID"},
		"bad ID":         {func(c *Config) { c.ID = "FE 1" }, "front end ID"},
		"no nodes":       {func(c *Config) { c.Nodes = nil }, "no nodes"},
		"node twice":     {func(c *Config) { c.Nodes = []string{"a:1", "a:1"} }, "a:1 is listed twice"},
		"empty address":  {func(c *Config) { c.Nodes = []string{"a:1", ""} }, `node ""`},
		"no dial":        {func(c *Config) { c.Dial = nil }, "Dial"},
		"no logger":      {func(c *Config) { c.Logger = nil }, "Logger"},
		"long address":   {func(c *Config) { c.Address = strings.Repeat("x", cluster.MaxNameBytes+1) }, "address"},
		"long version":   {func(c *Config) { c.Version = strings.Repeat("x", cluster.MaxNameBytes+1) }, "version"},
		"long node name": {func(c *Config) { c.Nodes = []string{strings.Repeat("x", cluster.MaxNameBytes+1)} }, "node"},
	} {
		t.Run(name, func(t *testing.T) {
			config := valid
			test.change(&config)
			if _, err := NewCore(config); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want something about %q", err, test.want)
			}
		})
	}
}
