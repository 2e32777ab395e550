package lifecycle

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"

	"github.com/prometheus/client_golang/prometheus"
)

// Calgary sorts before the default cities, and Vancouver after them.
var (
	calgary   = dems.NamedCity{City: dems.City{'C', 'A', 'L'}, Name: "Calgary"}
	vancouver = dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "Vancouver"}
)

func withoutSnapshots(config *node.Config) { config.SnapshotThreshold = 1 << 30 }

// addedCity is a city that was added to a running cluster, with one event.
type addedCity struct {
	dems.NamedCity
	event   dems.EventKey
	manager dems.UserID
	booked  int
}

// addCity adds a city, creates an event there, and books three seats.
func (s *scenario) addCity(city dems.NamedCity) *addedCity {
	s.t.Helper()
	b := &addedCity{NamedCity: city, event: event, manager: manager}
	b.event.ID.City, b.manager.City = city.City, city.City

	s.change(cluster.Change{Kind: cluster.PutCity, City: city})
	reply, err := ask(s.core, dems.Command{Op: dems.AddEvent, By: b.manager, Event: b.event, Capacity: 1000})
	if err != nil || reply.Result.Code != dems.OK {
		s.t.Fatalf("the first event of %s: %v, %v", city.City, reply.Result.Code, err)
	}
	s.bookAt(b, 3)
	return b
}

// bookAt books seats of the city's event, and checks that a read shows them.
func (s *scenario) bookAt(b *addedCity, seats int) {
	s.t.Helper()
	for range seats {
		b.booked++
		customer := dems.UserID{City: b.City, Role: dems.Customer, Number: uint16(b.booked)}
		reply, err := ask(s.core, dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: b.event})
		if err != nil || reply.Result.Outcome != dems.Booked {
			s.t.Fatalf("booking %d in %s: %v, %v", b.booked, b.City, reply.Result.Code, err)
		}
	}

	reply, err := ask(s.core, dems.Command{Op: dems.GetEvent, By: b.manager, Event: b.event})
	if err != nil || int(reply.Result.Event.Booked) != b.booked {
		s.t.Fatalf("after booking %d in %s: %+v, %v", b.booked, b.City, reply.Result.Event, err)
	}
}

func (s *scenario) cityFile(id cluster.NodeID, name string) string {
	return filepath.Join(s.Dir(id), storage.CityLogFolder, name)
}

// awaitCityLogs books one more seat in each city, and waits until every node's log of that city has each booking once.
func (s *scenario) awaitCityLogs(added ...*addedCity) {
	s.t.Helper()
	cities, err := s.core.FreshCities(s.t.Context())
	for _, b := range added {
		if !slices.Contains(cities, b.NamedCity) {
			s.t.Errorf("%v is not among %v: %v", b.NamedCity, cities, err)
		}

		s.bookAt(b, 1)
		for _, id := range s.IDs() {
			s.Eventually(fmt.Sprintf("%s has the log of %s", id, b.City), func(ctx context.Context) error {
				return s.checkCityLog(ctx, id, b)
			})
		}
	}
}

func (s *scenario) checkCityLog(ctx context.Context, id cluster.NodeID, b *addedCity) error {
	records, err := s.ReadCityLog(ctx, id, b.City)
	if bookings := bytes.Count(records, []byte(`"bookEvent"`)); err != nil || bookings != b.booked {
		return fmt.Errorf("%d of %d bookings: %v", bookings, b.booked, err)
	}
	return nil
}

func TestCitiesReachEveryNode(t *testing.T) {
	for name, change := range map[string]func(*node.Config){"by snapshots": nil, "by the log": withoutSnapshots} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, change, func(s *scenario) {
				stop := s.keepBooking()
				defer stop()

				van := s.addCity(vancouver)
				s.awaitCityLogs(van)

				s.KillNode("n3")
				cal := s.addCity(calgary)
				van.Name = "Greater Vancouver"
				s.change(cluster.Change{Kind: cluster.PutCity, City: van.NamedCity})
				s.bookAt(cal, 50)       // more than snapshotThreshold
				time.Sleep(time.Second) // snapshots are due
				s.StartNode("n3")
				s.awaitHealth()
				s.awaitCityLogs(van, cal)
				if installed := strings.Contains(s.logged(), "installed a snapshot"); installed != (change == nil) { // only in the case "by snapshots"
					s.t.Errorf("a snapshot was installed: %t", installed)
				}

				s.corruptAndAwaitReplacement("n2")
				s.add("n4")
				s.awaitCityLogs(van, cal)
				stop()

				s.restartAll()
				s.awaitCityLogs(van, cal)
				if strings.Contains(s.logged(), "moved aside") {
					s.t.Error("a right city log was set aside")
				}
			})
		})
	}
}

func TestNewCityGoesOnAfterItsLogIsRotated(t *testing.T) {
	runWithNodes(t, 1, withoutSnapshots, func(s *scenario) {
		van := s.addCity(vancouver)
		s.awaitCityLogs(van)
		s.StopNode("n1")

		path := s.cityFile("n1", "VAN.log")
		s.must(os.Rename(path, path+".1"))
		s.StartNode("n1")
		s.awaitHealth()
		s.bookAt(van, 2)

		s.Eventually("the new file has the new bookings", func(context.Context) error {
			records, err := os.ReadFile(path)
			if bookings := bytes.Count(records, []byte(`"bookEvent"`)); bookings != 2 {
				return fmt.Errorf("%d bookings: %v", bookings, err)
			}
			return nil
		})
	})
}

func TestNewCityHasReadsAndAMetric(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	runWithNodes(t, 1, func(config *node.Config) { config.Metrics = registry }, func(s *scenario) {
		van := s.addCity(vancouver)
		read := cluster.Query{Kind: cluster.OperationQuery, Log: true, Command: dems.Command{
			Op: dems.ListEventAvailability, By: van.manager, Event: dems.EventKey{Type: dems.Seminar}, Time: time.Now(),
		}}
		if _, err := s.Node("n1").Query(s.t.Context(), cluster.QueryBatch{Queries: []cluster.Query{read}}); err != nil {
			s.t.Fatal(err)
		}

		s.restartAll() // the node unregisters its metrics, which have more cities than at first
		s.awaitCityLogs(van)

		reads, err := os.ReadFile(s.cityFile("n1", "VAN.reads.log"))
		if !bytes.Contains(reads, []byte("listEventAvailability")) {
			s.t.Errorf("the reads: %q, %v", reads, err)
		}

		families, err := registry.Gather()
		if err != nil {
			s.t.Fatal(err)
		}
		sizes := make(map[string]int)
		for _, family := range families {
			if family.GetName() == "dems_node_city_log_bytes" {
				for _, metric := range family.GetMetric() {
					sizes[metric.GetLabel()[0].GetValue()] = int(metric.GetGauge().GetValue())
				}
			}
		}
		stored, err := os.ReadFile(s.cityFile("n1", "VAN.log"))
		if err != nil || len(sizes) != 4 || sizes["VAN"] != len(stored) { // the three default cities, and Vancouver
			s.t.Errorf("sizes %v, and VAN.log has %d bytes: %v", sizes, len(stored), err)
		}
	})
}
