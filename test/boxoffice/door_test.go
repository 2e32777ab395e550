package boxoffice

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
)

// countingCore counts the door lists that a front end reads from the nodes.
type countingCore struct {
	*frontend.Core
	reads atomic.Int32
}

func (c *countingCore) DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, frontend.Reply, error) {
	c.reads.Add(1)
	return c.Core.DoorList(ctx, event)
}

// A door list has the hashes of an event's ticket codes, for scanners that go offline. A majority of the nodes must
// confirm it, and concurrent requests must share one read.
func TestDoorListIsConfirmedAndShared(t *testing.T) {
	run(t, nil, func(o *office) {
		// KeepsLimit leaves the monthly limit unchanged.
		o.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{OfflineDoors: new(true)}, KeepsLimit: true})
		o.want(dems.OK, byCustomer(1, dems.BookEvent))
		code := o.want(dems.OK, byCustomer(1, dems.GetBookingSchedule)).Tickets[0].Code

		core := &countingCore{Core: o.core}
		handler := rest.NewHandler(core, rest.Config{Deadline: 3 * time.Second})
		fetch := func(status int) {
			request := httptest.NewRequest("GET", "http://localhost/v1/events/"+event.String()+"/door-list", nil)
			request.Header.Set("Dems-User", "MTLD:gate")
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, request)

			var list dems.DoorList
			isRight := json.Unmarshal(response.Body.Bytes(), &list) == nil && len(list.Tickets) == 1 && list.Tickets[0].Hash == code.Hash()
			if response.Code != status || isRight != (status == http.StatusOK) {
				o.t.Errorf("%d %s, want %d", response.Code, response.Body, status)
			}
		}

		time.Sleep(time.Second) // n1 applies all entries so far
		before := o.Status("n1").Applied
		// A hundred scanners ask within a second. The front end reads a list at most every 500 ms, so at most
		// three times.
		var doors sync.WaitGroup
		for range 100 {
			doors.Go(func() { fetch(http.StatusOK) })
			time.Sleep(10 * time.Millisecond)
		}
		doors.Wait()
		if reads, entries := core.reads.Load(), o.Status("n1").Applied-before; reads > 3 || entries > 0 {
			o.t.Errorf("the doors have caused %d reads and %d log entries, want at most 3 and none", reads, entries)
		}

		o.Inject("n2", cluster.WrongResults)
		fetch(http.StatusOK)
		o.KillNode("n3") // n1 and n2 disagree, so there is no majority
		fetch(http.StatusServiceUnavailable)
	})
}
