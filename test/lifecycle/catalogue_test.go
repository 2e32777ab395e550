package lifecycle

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/node/offline"
	"dems/test/internal/release"
	"dems/test/internal/story"
)

var (
	toronto  = dems.City{'T', 'O', 'R'}
	director = dems.UserID{City: toronto, Role: dems.Manager, Name: "auth0|a:b"}
	hamlet   = dems.KeyOf("play", dems.EventID{City: toronto, Name: "hamlet-0115"})

	// The first two differ only in case. The last has the maximum of 64 characters, with all the allowed punctuation.
	audience = []dems.UserID{customerNamed("ann"), customerNamed("Ann"), customerNamed(strings.Repeat("Z._-:|09", 8))}

	addingPlays = dems.Command{Op: dems.AddType, By: director, Event: hamlet.WithID(dems.EventID{}), Label: `"Théâtre"`}
	zoneChange  = cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: toronto}, Zone: "Europe/Berlin"}
	limitChange = cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{MonthlyLimit: new(7)}}
)

// customerNamed returns a customer of Montreal with a custom ID.
func customerNamed(name string) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Customer, Name: name}
}

// hamletInJanuary returns the command that creates hamlet on that day of January 2031, or moves it there.
func hamletInJanuary(day uint8) dems.Command {
	patch := dems.NewPatch(dems.Details{Title: "Hamlet", Date: dems.Date{Year: 31, Month: 1, Day: day}})
	return dems.Command{Op: dems.AddEvent, By: director, Event: hamlet, Capacity: 10, Patch: patch}
}

func revoking(user dems.UserID) cluster.Revocation {
	return cluster.Revocation{Subject: user.String(), Before: time.Now().UTC().Truncate(time.Millisecond)}
}

func (s *scenario) export() string {
	s.t.Helper()
	var lines bytes.Buffer
	s.must(s.core.Export(s.t.Context(), toronto, func(frontend.Export) (io.Writer, error) { return &lines, nil }))
	return lines.String()
}

// openTheatre uses the catalogue: a time zone, a setting, a custom event type, custom IDs and a
// changed date. It returns a function that checks that a cluster still has all of them.
func (s *scenario) openTheatre() (expect func(*scenario)) {
	s.t.Helper()
	s.change(zoneChange)
	s.change(limitChange)
	s.do(addingPlays)
	s.do(hamletInJanuary(15))
	for _, customer := range audience {
		s.do(dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: hamlet})
	}
	s.do(hamletInJanuary(22))

	_, err := s.core.Revoke(s.t.Context(), revoking(audience[1]))
	s.must(err)

	exported := s.export()
	for _, text := range []string{`"label":"\"Théâtre\""`, `"date":"2031-01-22"`, audience[2].String()} {
		if !strings.Contains(exported, text) {
			s.t.Fatalf("the export lacks %s:\n%s", text, exported)
		}
	}

	return func(s *scenario) {
		s.t.Helper()
		if got := s.export(); got != exported {
			s.t.Errorf("the export is\n%s\nand was\n%s", got, exported)
		}
		s.expectOperatorsChanges()
		for _, id := range s.IDs() {
			s.Eventually(fmt.Sprint(id, " has the theatre in its logs"), func(ctx context.Context) error {
				return s.checkTheatreLogs(ctx, id)
			})
		}
	}
}

func (s *scenario) expectOperatorsChanges() {
	s.t.Helper()
	catalogue, err := s.core.Catalogue(s.t.Context())
	s.must(err)
	limit := catalogue.Settings.MonthlyLimit
	if catalogue.Zone(toronto) != zoneChange.Zone || limit == nil || *limit != *limitChange.Settings.MonthlyLimit {
		s.t.Errorf("%+v", catalogue)
	}

	revocations, err := s.core.Revocations(s.t.Context())
	s.must(err)
	// Only the tokens of "Ann" were revoked, and not those of "ann".
	void := cluster.VoidBefore(revocations)
	if void[audience[1].String()].IsZero() || !void[audience[0].String()].IsZero() {
		s.t.Errorf("%+v", revocations)
	}
}

// checkTheatreLogs checks that the new event type is only in the log of Toronto, its manager's city. Each booking has
// to be in the logs of both the event's city and the customer's.
func (s *scenario) checkTheatreLogs(ctx context.Context, id cluster.NodeID) error {
	for city, types := range map[dems.City]int{toronto: 1, audience[0].City: 0} {
		records, err := s.ReadCityLog(ctx, id, city)
		if err != nil {
			return err
		}

		want := map[string]int{`"by":"TORM:auth0|a:b","eventType":"play","label":"\"Théâtre\""`: types}
		for _, customer := range audience {
			want[`"op":"bookEvent","by":"`+customer.String()+`"`] = 1
		}
		for text, count := range want {
			if got := bytes.Count(records, []byte(text)); got != count {
				return fmt.Errorf("the log of %s has %s %d times, want %d", city, text, got, count)
			}
		}
	}
	return nil
}

// startReleased starts a cluster on the directories that the release of a level has written, and waits for its raise.
func startReleased(t *testing.T, level cluster.Level) *scenario {
	fixtures := filepath.Join("..", "frozen", "testdata", release.Introducing(int(level)).Commit)
	s, folders := &scenario{t: t}, t.TempDir()
	s.must(release.Unpack(filepath.Join(fixtures, "folders.tar.gz"), folders))

	text, err := os.ReadFile(filepath.Join(fixtures, "written"))
	s.must(err)
	written, err := time.Parse(time.RFC3339+"\n", string(text))
	s.must(err)
	time.Sleep(time.Until(written)) // advances the virtual clock to when the fixtures were written

	var topology cluster.Topology
	text, err = os.ReadFile(filepath.Join(folders, "n2", "topology.json"))
	s.must(err)
	s.must(json.Unmarshal(text, &topology))

	s.Cluster = story.New(t, 3, func(config *node.Config) {
		// Take Raft snapshots after only a few entries.
		config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 500*time.Millisecond, 10, 5
	})
	for _, site := range topology.Sites {
		if site.Phase == cluster.Removed {
			s.Forget(site.Node)
		} else {
			s.Place(site.Node, site.Address) // in the network in memory
		}
	}
	for _, id := range s.IDs() {
		s.must(os.Rename(filepath.Join(folders, string(id)), s.Dir(id)))
		s.Reconfigure(id)
		s.StartNode(id)
	}

	s.WaitLeader()
	s.core = s.Core("fe1")
	s.expectLevel(cluster.Floor)
	return s
}

func TestReleasedFoldersTakeAndKeepOwnIDs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startReleased(t, cluster.Level2)
		// The raise adds a ticket to each booking. TORM100530 is an event in the fixtures.
		exported := s.export()
		tickets := regexp.MustCompile(`,"seats":1,"tickets":\[\{"ticket":\d+`).FindAllString(exported, -1)
		if len(tickets) == 0 || len(tickets) != strings.Count(exported, `"kind":"booking"`) || !strings.Contains(exported, "TORM100530") {
			t.Errorf("after the raise, the export is\n%s", exported)
		}

		expect := s.openTheatre()
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 100}) // restore books a seat of this event
		s.restartAll()
		expect(s)

		time.Sleep(2 * time.Second) // the nodes take snapshots
		s.corruptAndAwaitReplacement("n2")
		s.restartAll()
		expect(s)

		saved := s.takeBackup()
		if level := s.inspect(saved).Level; level != cluster.Floor {
			t.Errorf("the backup has level %d", level)
		}
		s = s.restore(saved, 1)
		expect(s)

		var recovered bytes.Buffer
		s.StopNode("n1")
		_, err := offline.Recover(t.Context(), s.Dir("n1"), 0, &recovered)
		s.must(err)
		s.StartNode("n1")
		expect(s.restore(recovered.Bytes(), 1))
	})
}

func TestRepeatedChangesOfZonesAndSettingsLeaveOneIncident(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		other := s.Core("fe2")
		for range 2 {
			s.change(zoneChange)
			s.change(limitChange)
		}
		if catalogue, err := other.Catalogue(s.t.Context()); catalogue.Zone(toronto) != zoneChange.Zone {
			s.t.Errorf("another front end reads %+v, %v", catalogue, err)
		}

		incidents, err := s.core.Incidents(s.t.Context(), 0)
		s.must(err)
		incidents = slices.DeleteFunc(incidents, func(i cluster.Incident) bool { return i.Kind != cluster.ChangeIncident })
		if len(incidents) != 2 || !strings.Contains(incidents[0].Detail, zoneChange.Zone) || incidents[1].By != "fe1" {
			s.t.Errorf("%+v", incidents)
		}
	})
}
