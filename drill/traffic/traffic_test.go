package traffic

import (
	"context"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/drill/history"
	"dems/internal/wait"
)

func TestConfig(t *testing.T) {
	if c, err := (Config{}).withDefaults(); err != nil || c.Clients != 24 || c.Rate != 400 || c.GroupOperations != 250 {
		t.Errorf("%+v, %v", c, err)
	}
	for _, clients := range []int{-1, 1, 1025} {
		if _, err := Prepare(t.Context(), Config{Clients: clients}); err == nil ||
			!strings.Contains(err.Error(), "clients: 2 to 1024") {
			t.Errorf("%d clients: %v", clients, err)
		}
	}
}

func TestPrepareChangesNothing(t *testing.T) {
	w := newWire(t)
	newTraffic(t, w, nil)
	if w.cluster.Applied() != 0 {
		t.Errorf("%d commands were applied", w.cluster.Applied())
	}
}

func TestPrepareErrors(t *testing.T) {
	for text, planted := range map[string]func(*http.Request, forwardTo) *http.Response{
		"cities cannot be read": func(*http.Request, forwardTo) *http.Response {
			return answerOf(500, `{"code":"internal"}`)
		},
		"lists no cities": func(*http.Request, forwardTo) *http.Response { return answerOf(200, `{}`) },
		"cannot be listed": func(request *http.Request, forward forwardTo) *http.Response {
			if request.URL.Path == "/v1/events/seminar" {
				return answerOf(401, `{"code":"unauthenticated"}`)
			}
			return forward(request)
		},
	} {
		w := newWire(t)
		w.planted = planted
		config := Config{API: w.client(t, time.Second), Recorder: history.NewRecorder()}
		if _, err := Prepare(t.Context(), config); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestTeams shows how clients are divided into teams.
func TestTeams(t *testing.T) {
	for clients, want := range map[int]struct {
		contended []int // sizes
		unique    []int
	}{
		2:  {[]int{1}, []int{1}},
		3:  {[]int{1}, []int{2}},
		4:  {[]int{2}, []int{2}},
		8:  {[]int{2, 2}, []int{4}},
		24: {[]int{4, 4, 4}, []int{4, 4, 4}},
		30: {[]int{4, 4, 4}, []int{4, 4, 4, 4, 2}},
	} {
		traffic, _ := newTraffic(t, newWire(t), func(c *Config) { c.Clients = clients })
		var contended, unique []int
		numbers := make(map[int]bool)
		for _, team := range traffic.teams {
			sizes := &unique
			if g, _ := team.next(); g.unique == nil {
				sizes = &contended
			}
			*sizes = append(*sizes, len(team.workers))
			for _, w := range team.workers {
				numbers[w.number] = true
			}
		}
		if !cmp.Equal(contended, want.contended) || !cmp.Equal(unique, want.unique) || len(numbers) != clients ||
			len(traffic.workers) != clients {
			t.Errorf("%d clients: contended %v, unique %v, %d numbers", clients, contended, unique, len(numbers))
		}
	}
}

// TestSeedRepeatsTheLoad shows that each client sends the same commands if it gets the same
// answers.
func TestSeedRepeatsTheLoad(t *testing.T) {
	run := func(t *testing.T, seed uint64) map[int][]dems.Command {
		w := newWire(t)
		w.delay = time.Millisecond
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.Seed = 2, seed })
		runRequests(t, w, traffic, 1500)
		byClient := make(map[int][]dems.Command)
		for _, operation := range recorder.Operations() {
			if len(byClient[operation.Client]) < 600 {
				operation.Command.Key = ""
				byClient[operation.Client] = append(byClient[operation.Client], operation.Command)
			}
		}
		return byClient
	}
	synctest.Test(t, func(t *testing.T) {
		first, again, another := run(t, 7), run(t, 7), run(t, 8)
		if len(first) != 2 || len(first[0]) != 600 || len(first[1]) != 600 {
			t.Fatalf("%d and %d operations", len(first[0]), len(first[1]))
		}
		if difference := cmp.Diff(first, again); difference != "" {
			t.Errorf("the same seed (-first +again):\n%s", difference)
		}
		if cmp.Equal(first[0], another[0]) || cmp.Equal(first[1], another[1]) {
			t.Error("another seed gives the same commands")
		}
	})
}

// TestKeys shows that every mutation has its own key, also in two runs of one seed, and that reads
// have none.
func TestKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := make(map[string]bool)
		for range 2 {
			w := newWire(t)
			w.delay = time.Millisecond
			traffic, recorder := newTraffic(t, w, nil)
			runRequests(t, w, traffic, 1000)
			for _, operation := range recorder.Operations() {
				key := operation.Command.Key
				if operation.Command.Op.Mutates() != dems.ValidKey(key) || key != "" && keys[key] {
					t.Fatalf("%+v", operation)
				}
				keys[key] = key != ""
			}
		}
	})
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pace{interval: 10 * time.Millisecond}
		count := func(length time.Duration) int {
			ctx, cancel := context.WithTimeout(t.Context(), length)
			defer cancel()
			begun := 0
			for p.wait(ctx) {
				begun++
			}
			return begun
		}
		behind := int(maxBehind / p.interval)
		if begun := count(10 * time.Second); begun < 1000 || begun > 1001+behind {
			t.Errorf("%d in 10 s", begun)
		}
		wait.For(t.Context(), time.Hour) // operations that were due in this hour are not made up for
		if begun := count(10 * time.Second); begun < 1000 || begun > 1001+behind {
			t.Errorf("%d in 10 s after an hour", begun)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if p.wait(ended) || (&pace{}).wait(ended) || !(&pace{}).wait(t.Context()) {
			t.Error("waiting does not depend on the context")
		}
	})
}

// TestMix shows that every command is well-formed.
func TestMix(t *testing.T) {
	traffic, _ := newTraffic(t, newWire(t), nil)
	random := rand.New(rand.NewPCG(1, 2))
	for _, team := range traffic.teams[:3] {
		g, _ := team.next()
		ops, policies := make(map[dems.Op]int), make(map[dems.BookingPolicy]int)
		for range 3000 {
			command := g.choose(0, random)
			ops[command.Op]++
			if command.Op == dems.RemoveEvent {
				policies[command.Bookings]++
			}
			if code := dems.DefaultCities().Check(&command); code != dems.OK {
				t.Fatalf("%+v: %s", command, code)
			}
		}
		if len(ops) != 8 || len(policies) != 4 || len(g.events) != momentsOfGroup*3 {
			t.Errorf("%v, %v, %v", ops, policies, g.events)
		}
	}
}
