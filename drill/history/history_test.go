package history

import (
	"errors"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"dems"
)

var errTest = errors.New("504 indeterminate")

func TestRecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder()
		time.Sleep(time.Second)
		answered := r.Begin(7, 3, dems.Command{Op: dems.BookEvent, Key: "k1"})
		time.Sleep(time.Second)
		failed := r.Begin(8, 4, dems.Command{Op: dems.CancelEvent})
		lost := r.Begin(8, 5, dems.Command{Op: dems.SwapEvent})
		r.Begin(9, 6, dems.Command{Op: dems.GetEvent})
		time.Sleep(time.Second)
		lost.Settle(Unknown, dems.Result{}, errTest)
		failed.Settle(Failed, dems.Result{}, errors.New("503 unavailable"))
		time.Sleep(time.Second)
		answered.Settle(Answered, dems.Result{Code: dems.EventFull, Sequence: 12}, nil)
		time.Sleep(time.Second)
		want := []Operation{{
			Number: 1, Group: 7, Client: 3, Call: time.Second, Return: 4 * time.Second, Outcome: Answered,
			Command: dems.Command{Op: dems.BookEvent, Key: "k1"}, Result: dems.Result{Code: dems.EventFull, Sequence: 12},
		}, {
			Number: 2, Group: 8, Client: 4, Call: 2 * time.Second, Return: 3 * time.Second, Outcome: Failed,
			Command: dems.Command{Op: dems.CancelEvent}, Error: "503 unavailable",
		}, {
			Number: 3, Group: 8, Client: 5, Call: 2 * time.Second, Return: 3 * time.Second, Outcome: Unknown,
			Command: dems.Command{Op: dems.SwapEvent}, Error: "504 indeterminate",
		}, {
			Number: 4, Group: 9, Client: 6, Call: 2 * time.Second, Return: 5 * time.Second, Outcome: Unknown,
			Command: dems.Command{Op: dems.GetEvent}, Error: "there was no answer yet",
		}}
		for i := range want {
			want[i].Sent = r.Began().Add(want[i].Call)
		}
		if difference := cmp.Diff(want, r.Operations()); difference != "" {
			t.Errorf("operations (-want +got):\n%s", difference)
		}
		if got := r.Counts(); got != (Counts{Tried: 4, Refused: 1, Failed: 1, Unknown: 1}) {
			t.Errorf("%+v", got)
		}
	})
}

// TestSettling shows which outcome may follow which.
func TestSettling(t *testing.T) {
	answer := func(p *Pending) { p.Settle(Answered, dems.Result{Outcome: dems.Booked}, nil) }
	fail := func(p *Pending) { p.Settle(Failed, dems.Result{}, errTest) }
	lose := func(p *Pending) { p.Settle(Unknown, dems.Result{}, errTest) }
	for name, test := range map[string]struct {
		steps []func(*Pending)
		want  Outcome
		after time.Duration // Return
	}{
		"answered, then failed":      {[]func(*Pending){answer, fail}, Answered, time.Second},
		"answered, then lost":        {[]func(*Pending){answer, lose}, Answered, time.Second},
		"failed, then answered":      {[]func(*Pending){fail, answer}, Failed, time.Second},
		"lost, then answered":        {[]func(*Pending){lose, answer}, Answered, 2 * time.Second},
		"lost, then failed":          {[]func(*Pending){lose, fail}, Unknown, 2 * time.Second},
		"lost, failed, and answered": {[]func(*Pending){lose, fail, answer}, Answered, 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := NewRecorder()
			p := r.Begin(0, 0, dems.Command{Op: dems.BookEvent})
			for _, step := range test.steps {
				time.Sleep(time.Second)
				step(p)
			}
			got := r.Operations()
			if got[0].Outcome != test.want || got[0].Return != test.after || (got[0].Error == "") != (test.want == Answered) {
				t.Errorf("%s: %+v", name, got[0])
			}
			if counts := Count(got); counts != r.Counts() {
				t.Errorf("%s: %+v, and not %+v", name, r.Counts(), counts)
			}
		})
	}
}

func TestErrorsAreBounded(t *testing.T) {
	for _, text := range []string{strings.Repeat("é", maxErrorBytes), "x" + strings.Repeat("é", maxErrorBytes),
		"bad \xff bytes"} {
		got := errorText(errors.New(text))
		if len(got) > maxErrorBytes || len(got) < min(len(text), maxErrorBytes)-1 || !utf8.ValidString(got) {
			t.Errorf("%.20q… becomes %q", text, got)
		}
	}
}

// TestConcurrentClients shows that clients can share a recorder: no operation is lost, and their
// numbers are in the order of their calls.
func TestConcurrentClients(t *testing.T) {
	r := NewRecorder()
	const clients, each = 8, 500
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for i := range each {
				p := r.Begin(i%5, client, dems.Command{Op: dems.BookEvent})
				switch i % 4 {
				case 0:
					p.Settle(Unknown, dems.Result{}, errTest)
				case 1:
					p.Settle(Failed, dems.Result{}, errTest)
				default:
					p.Settle(Answered, dems.Result{Sequence: uint64(i)}, nil)
				}
				if i%100 == 0 {
					r.Operations()
				}
			}
		})
	}
	running.Wait()
	outcomes, last := map[Outcome]int{}, map[int]time.Duration{}
	for i, o := range r.Operations() {
		if o.Number != uint64(i)+1 || o.Return < o.Call || o.Call < last[o.Client] {
			t.Fatalf("operation %d: %+v", i, o)
		}
		last[o.Client] = o.Return
		outcomes[o.Outcome]++
	}
	want := map[Outcome]int{Answered: clients * each / 2, Failed: clients * each / 4, Unknown: clients * each / 4}
	if !maps.Equal(outcomes, want) {
		t.Errorf("%v, want %v", outcomes, want)
	}
}

// TestFormat pins the format that docs/internals/formats.md describes, and the text of an operation.
func TestFormat(t *testing.T) {
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: dems.City{'T', 'O', 'R'}, Slot: dems.Morning,
		Date: dems.Date{Year: 19, Month: 5, Day: 10}}}
	manager := dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}
	customer := dems.UserID{City: dems.City{'M', 'T', 'L'}, Role: dems.Customer, Number: 1}
	operations := []Operation{{
		Number: 1, Group: 3, Call: time.Millisecond, Return: 1500 * time.Millisecond, Outcome: Answered,
		Command: dems.Command{Op: dems.AddEvent, By: manager, Key: "k1", Event: event, Capacity: 3},
		Result:  dems.Result{Outcome: dems.Created, Sequence: 12, Event: dems.EventView{Key: event, Capacity: 3}},
	}, {
		Number: 2, Group: 3, Client: 1, Call: 1600 * time.Millisecond, Return: 6*time.Second + 1, Outcome: Unknown,
		Command: dems.Command{Op: dems.BookEvent, By: customer, Key: "k2", Customer: customer, Event: event},
		Error:   "504 indeterminate",
	}}
	const added = `{"op":"addEvent","by":"TORM0001","key":"k1","event":"seminar/TORM100519","capacity":3}`
	const created = `{"outcome":"created","sequence":12,"event":{"key":"seminar/TORM100519","capacity":3,"booked":0}}`
	const booked = `{"op":"bookEvent","by":"MTLC0001","key":"k2","customer":"MTLC0001","event":"seminar/TORM100519"}`
	want := `{"number":1,"group":3,"client":0,"call":1000000,"return":1500000000,"command":` + added +
		`,"outcome":"answered","result":` + created + "}\n" +
		`{"number":2,"group":3,"client":1,"call":1600000000,"return":6000000001,"command":` + booked +
		`,"outcome":"unknown","error":"504 indeterminate"}` + "\n"
	var file strings.Builder
	if err := Write(&file, operations); err != nil || file.String() != want {
		t.Errorf("%v\n%s", err, cmp.Diff(want, file.String()))
	}
	for i, want := range []string{
		"operation 1 of group 3, sent by client 0 at 0.001000 s, " + added + ", answered at 1.500000 s: " + created,
		"operation 2 of group 3, sent by client 1 at 1.600000 s, " + booked + ", whose outcome is unknown",
	} {
		if got := operations[i].String(); got != want {
			t.Errorf("described as\n%s\nwant\n%s", got, want)
		}
	}
	if err := Write(full{}, operations); !errors.Is(err, errTest) {
		t.Errorf("with a full disk: %v", err)
	}
}

type full struct{}

func (full) Write([]byte) (int, error) { return 0, errTest }
