package boxoffice

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/node"
	"dems/test/internal/story"
)

// zoneDatabases gives some nodes a wrong time zone database. The value is the UTC offset in hours that the node finds for
// every zone, or lacksZones. The tests use the extremes of real zones, -12 and 14.
type zoneDatabases map[cluster.NodeID]int

// lacksZones marks a database in which every lookup fails.
const lacksZones = 99

func (d zoneDatabases) configure(config *node.Config) {
	if hours, isWrong := d[config.ID]; isWrong {
		config.LoadZone = func(name string) (*time.Location, error) {
			if hours == lacksZones {
				return nil, errors.New("unknown time zone")
			}
			return time.FixedZone(name, hours*3600), nil
		}
	}
}

// runMatinee runs test on a cluster that closes sales when an event ends, with the event matinee, which ends a minute
// after the start. To know when that is, the nodes agree on the zone's UTC offsets in a log entry. offsetEntries counts
// those.
func runMatinee(t *testing.T, zones zoneDatabases, test func(o *office, end time.Time, offsetEntries *atomic.Int32)) {
	story.Run(t, func(t *testing.T) {
		o, offsetEntries, end := &office{t: t}, new(atomic.Int32), time.Now().Add(time.Minute)
		o.Cluster = story.Start(t, 3, zones.configure, func(config *node.Config) {
			if config.ID == "n3" { // count on one node only
				config.Applied = func(applied node.AppliedEntry) {
					entry, _ := cluster.DecodeEntry(applied.Data)
					if slices.ContainsFunc(entry.Change.Offsets, func(z cluster.ZoneOffsets) bool { return z.Zone == "Asia/Kolkata" }) {
						offsetEntries.Add(1)
					}
				}
			}
		})
		o.core = o.Core("fe1")
		o.Eventually("n1 leads", func(ctx context.Context) error { return o.core.Transfer(ctx, "n1") })

		o.setTimeZone("Asia/Kolkata")
		o.change(cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{CloseAtEnd: new(true)}})
		// Virtual time begins on 1 January 2000 (year 0 of a Date) at 00:00 UTC, which is 05:30 in Kolkata.
		o.want(dems.OK, dems.Command{Op: dems.AddEvent, By: manager, Event: matinee, Capacity: 9, Patch: dems.NewPatch(dems.Details{
			Date: dems.Date{Month: 1, Day: 1}, StartTime: dems.NewTimeOfDay(5, 0), EndTime: dems.NewTimeOfDay(5, 31),
		})})
		test(o, end, offsetEntries)
	})
}

var matinee = dems.KeyOf("seminar", dems.EventID{City: manager.City, Name: "matinee"})

func (o *office) change(change cluster.Change) {
	o.t.Helper()
	if err := story.Change(o.core, 10*time.Second, change); err != nil {
		o.t.Fatal(err)
	}
}

func (o *office) setTimeZone(zone string) {
	o.t.Helper()
	o.change(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: manager.City}, Zone: zone})
}

// wantOnSale waits until a moment, and checks how many events are then listed as on sale.
func (o *office) wantOnSale(at time.Time, want int) {
	o.t.Helper()
	time.Sleep(time.Until(at))
	if page, err := o.core.Browse(o.t.Context(), dems.Browse{OnSale: true, Limit: 9}); err != nil || len(page.Result.Events) != want {
		o.t.Fatalf("%d events are on sale (%v), want %d", len(page.Result.Events), err, want)
	}
}

func bookMatinee(customer uint16) dems.Command {
	booking := byCustomer(customer, dems.BookEvent)
	booking.Event = matinee
	return booking
}

func TestSalesCloseByTheMajorityOfDatabases(t *testing.T) {
	for name, zones := range map[string]zoneDatabases{
		"leader lacks the zone": {"n1": lacksZones},
		"leader ahead":          {"n1": 14},
		"all differ":            {"n1": -12, "n2": 14}, // n3 is correct, and lies between the others
	} {
		t.Run(name, func(t *testing.T) {
			runMatinee(t, zones, func(o *office, end time.Time, offsetEntries *atomic.Int32) {
				// n1 led when the offsets were recorded. A new leader must not record them again.
				o.Eventually("n2 leads", func(ctx context.Context) error { return o.core.Transfer(ctx, "n2") })
				o.want(dems.OK, bookMatinee(1))
				time.Sleep(5 * time.Second) // the new leader finishes its own entries
				idle := o.Status("n2").Applied

				o.wantOnSale(end.Add(-tolerance), 1)
				o.wantOnSale(end.Add(2*time.Second), 0)
				time.Sleep(5 * time.Second)
				// The only new entry is the one that records the time at the event's end.
				if entries := o.Status("n2").Applied - idle; entries != 1 || offsetEntries.Load() != 1 {
					o.t.Errorf("the idle cluster has ordered %d entries, and offsets %d times; want one of each", entries, offsetEntries.Load())
				}
				o.want(dems.SalesClosed, bookMatinee(2))
				o.WaitEqual()
			})
		})
	}
}

func TestChangeOfZoneHasItsEffectAtOnce(t *testing.T) {
	runMatinee(t, nil, func(o *office, _ time.Time, _ *atomic.Int32) {
		o.setTimeZone("Asia/Tokyo") // it is 09:00 there, so the event has ended
		o.want(dems.SalesClosed, bookMatinee(1))
		o.setTimeZone("America/Toronto") // it is still the evening before
		o.want(dems.OK, bookMatinee(1))

		// Only the leader itself may propose offsets.
		forged := cluster.Change{Kind: cluster.PutOffsets}
		if changed, err := o.Node("n1").Change(o.t.Context(), forged); err == nil && changed.Code == dems.OK {
			o.t.Error("the leader takes offsets from a caller")
		}
	})
}

func TestOneDatabaseAloneClosesNoSales(t *testing.T) {
	runMatinee(t, zoneDatabases{"n1": 14, "n2": lacksZones, "n3": lacksZones}, func(o *office, _ time.Time, offsetEntries *atomic.Int32) {
		o.want(dems.OK, bookMatinee(1))
		if !strings.Contains(o.Log.Of("n1"), "zone=Asia/Kolkata") || offsetEntries.Load() != 0 {
			o.t.Errorf("offsets were ordered %d times, or the leader has not warned of the zone", offsetEntries.Load())
		}
	})
}

// A ticket code admits its holder, so a search for one must leave no trace of it, whether it succeeds or fails.
func TestSearchedCodeIsInNoLog(t *testing.T) {
	run(t, nil, func(o *office) {
		o.want(dems.OK, byCustomer(1, dems.BookEvent))
		code := o.want(dems.OK, byCustomer(1, dems.GetBookingSchedule)).Tickets[0].Code
		logger := slog.New(slog.NewTextHandler(o.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		handler := rest.NewHandler(o.core, rest.Config{Logger: logger, AccessLog: true, Deadline: 3 * time.Second})

		search := func(status int, body string) {
			o.t.Helper()
			request := httptest.NewRequest("POST", "http://localhost/v1/ticket-searches", strings.NewReader(fmt.Sprintf(body, code)))
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Dems-User", manager.String())
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, request)

			got := response.Body.String()
			if response.Code != status || strings.Contains(got, `"ticket":1`) != (status == http.StatusOK) || strings.Contains(got, code.String()) {
				o.t.Fatalf("%s: %d %s, want %d", body, response.Code, got, status)
			}
		}

		const query = `{"query":"%s"}`
		time.Sleep(time.Second) // n1 applies all entries so far
		before := o.Status("n1").Applied
		search(http.StatusOK, query)
		search(http.StatusBadRequest, `{"query":"%s`+strings.Repeat("x", 200)+`"}`) // too long
		search(http.StatusBadRequest, `{"query":["%s"]}`)                           // not a string
		if after := o.Status("n1").Applied; after != before {
			o.t.Errorf("searches have added %d entries to the log", after-before)
		}

		o.Inject("n2", cluster.WrongResults)
		search(http.StatusOK, query)
		o.KillNode("n3") // n1 and n2 disagree, so there is no majority
		search(http.StatusServiceUnavailable, query)
		o.StartNode("n3")
		time.Sleep(5 * time.Second) // time for any incidents to be recorded

		incidents, err := o.core.Incidents(o.t.Context(), 0)
		written := map[string]string{"the servers' logs": o.Log.String(), "the incidents": fmt.Sprintf("%+v", incidents)}
		for _, id := range o.IDs() {
			err = errors.Join(err, filepath.WalkDir(o.Dir(id), func(path string, entry fs.DirEntry, err error) error {
				if err != nil || entry.IsDir() {
					return err
				}
				data, err := os.ReadFile(path)
				written[path] = string(data)
				return err
			}))
		}
		if err != nil || !strings.Contains(o.Log.String(), "/v1/ticket-searches") {
			o.t.Fatalf("the searches were not logged, or the logs cannot be read: %v", err)
		}

		for name, text := range written {
			for _, form := range []string{code.String(), strings.ToLower(code.String()), string(code[:]), fmt.Sprintf("%x", code[:])} {
				if strings.Contains(text, form) {
					o.t.Errorf("the code is in %s", name)
				}
			}
		}
	})
}

func TestOrderOverTheLimitIsFound(t *testing.T) {
	run(t, nil, func(o *office) {
		order := dems.Command{Op: dems.PutOrder, By: manager, Customer: customerID(1), OverLimit: true}
		order.OrderID, order.Items = "class", &[]dems.Item{{Event: event, Seats: 1}}
		o.want(dems.OK, order)

		search := cluster.TicketSearch{By: manager, LocalTime: time.Now(), OrderID: "class"}
		if found, err := o.core.SearchTickets(o.t.Context(), search); err != nil || len(found.Result.Tickets) != 1 {
			o.t.Errorf("a search finds %v: %v", found.Result.Tickets, err)
		}
	})
}
