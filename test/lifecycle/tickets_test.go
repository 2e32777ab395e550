package lifecycle

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node/storage"
	"dems/test/internal/story"
)

var (
	webshop = dems.UserID{City: dems.City{'O', 'T', 'W'}, Role: dems.Shop, Name: "web"}
	gate    = dems.UserID{City: event.ID.City, Role: dems.Door, Name: "gate-1"}
)

const noHold = 0

// ordering returns an order with one seat of each event. id is both the order's ID and the customer's name. The seats
// are held for holdSeconds, or booked if that is noHold.
func ordering(id string, holdSeconds uint32, events ...dems.EventKey) dems.Command {
	var items []dems.Item
	for _, key := range events {
		items = append(items, dems.Item{Event: key, Seats: 1})
	}
	return dems.Command{
		Op: dems.PutOrder, By: webshop, Customer: customerNamed(id), Party: dems.Party{OrderID: id}, Seconds: holdSeconds,
		Items: &items, Key: fmt.Sprint(id, holdSeconds),
	}
}

// sell books an order with a seat of the event, and returns its ticket.
func (s *scenario) sell(id string) dems.Ticket {
	s.t.Helper()
	s.booked++
	return s.do(ordering(id, noHold, event)).Order.Items[0].Tickets[0]
}

func (s *scenario) scan(ticket dems.Ticket, want dems.Code) {
	s.t.Helper()
	reply, err := ask(s.core, dems.Command{Op: dems.CheckIn, By: gate, Event: event, Code: ticket.Code})
	if err != nil || reply.Result.Code != want {
		s.t.Errorf("ticket %d: %v, %v; want %v", ticket.Number, reply.Result.Code, err, want)
	}
}

func TestCodesSurviveARestoreAndAreNotIssuedAgain(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		used, unused := s.sell("used"), s.sell("unused")
		s.scan(used, dems.OK)
		s.expectTicketsAfterRestores(s.takeBackup(), used, unused)
	})
}

func TestCodesOfAnOldBackupSurviveTheRaise(t *testing.T) {
	for _, level := range []cluster.Level{cluster.Level3, cluster.Level8, cluster.Level9} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				s, old := newOld(t, 1, level, nil)
				sell := func(id string) dems.Ticket {
					s.booked++
					return old.Do(ordering(id, noHold, event)).Order.Items[0].Tickets[0]
				}
				used, unused := sell("used"), sell("unused")
				old.Do(dems.Command{Op: dems.CheckIn, By: gate, Event: event, Code: used.Code})
				old.Write()
				s.open()
				s.scan(used, dems.AlreadyCheckedIn)
				s.scan(unused, dems.OK)

				s.expectTicketsAfterRestores(old.Backup(), used, unused)
			})
		})
	}
}

// expectTicketsAfterRestores sells a ticket, which the backup saved lacks, and then restores that backup twice. Its
// tickets used and unused must stay as they are. No code of a lost ticket may be issued again, and its number only
// if the backup is from before level 9, from which a restore skips numbers.
func (s *scenario) expectTicketsAfterRestores(saved []byte, used, unused dems.Ticket) {
	booked, reusesNumbers := s.booked, s.inspect(saved).Level < cluster.Level9
	s.book(s.core) // as restore does, so that the next ticket would have the same number everywhere
	issued := []dems.Ticket{s.sell("later")}
	for range 2 {
		s.booked = booked
		s = s.restore(saved, 1)
		s.scan(used, dems.AlreadyCheckedIn)
		s.scan(unused, dems.OK)

		again := s.sell("later")
		for _, former := range issued {
			if (former.Number == again.Number) != reusesNumbers || former.Code == again.Code {
				s.t.Errorf("ticket %d follows the lost %d, with the same code: %v", again.Number, former.Number, former.Code == again.Code)
			}
			s.scan(former, dems.UnknownTicket)
		}

		s.restartAll()
		s.scan(again, dems.OK)
		issued = append(issued, again)
	}
}

func TestCodesAreNotIssuedAgainAfterFoldersGoBack(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		copyWhileStopped := func(from, to string) {
			s.StopNode("n1")
			s.must(os.RemoveAll(to))
			s.must(os.CopyFS(to, os.DirFS(from)))
			s.StartNode("n1")
			s.WaitLeader()
			s.core = s.RestartCore("fe1")
		}

		kept, disk := s.sell("kept"), filepath.Join(s.t.TempDir(), "disk")
		copyWhileStopped(s.Dir("n1"), disk)
		lost := s.sell("later")

		copyWhileStopped(disk, s.Dir("n1"))
		s.booked-- // the rollback has lost one booking
		again := s.sell("later")
		if again.Number != lost.Number || again.Code == lost.Code {
			s.t.Errorf("ticket %d has the code of the lost %d, or another number", again.Number, lost.Number)
		}

		s.scan(lost, dems.UnknownTicket)
		s.scan(kept, dems.OK)
		s.scan(again, dems.OK)
	})
}

func TestEachClusterHasItsOwnCodes(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*testing.T) *scenario{
		"a new cluster": func(t *testing.T) *scenario { return start(t, 1, nil) },
		"equal data of level 2, which has no codes": func(t *testing.T) *scenario {
			s, old := newOld(t, 1, cluster.Level2, nil)
			old.Write()
			s.open()
			return s
		},
	} {
		var tickets [2]dems.Ticket
		for i := range tickets {
			synctest.Test(t, func(t *testing.T) { tickets[i] = begin(t).sell("first") })
		}

		if tickets[0].Number != tickets[1].Number || tickets[0].Code == tickets[1].Code {
			t.Errorf("%s: %+v", name, tickets)
		}
	}
}

func TestReleasedBookingsBecomeTickets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startReleased(t, cluster.Level2)

		customer, _ := dems.ParseUserID("MTLC0005") // has one booking in the fixtures
		reply, err := ask(s.core, dems.Command{Op: dems.GetBookingSchedule, By: customer, Customer: customer})
		if err != nil || len(reply.Result.Tickets) != 1 {
			t.Fatalf("%+v, %v", reply.Result, err)
		}

		s.restartAll()
		ticket := reply.Result.Tickets[0]
		s.do(dems.Command{Op: dems.CheckIn, By: director, Event: ticket.Event, Code: ticket.Code})
	})
}

// cityLogsHave waits until the logs of some cities have a text once on every node, and the others not at all.
func (s *scenario) cityLogsHave(text string, cities ...string) {
	s.t.Helper()
	s.Eventually(fmt.Sprint(cities, " have ", text), func(ctx context.Context) error {
		for _, id := range s.IDs() {
			for _, named := range dems.DefaultCities() {
				records, err := s.ReadCityLog(ctx, id, named.City)
				want := strings.Count(fmt.Sprint(cities), named.City.String())
				if got := bytes.Count(records, []byte(text)); err != nil || got != want {
					return fmt.Errorf("the log of %s on %s has it %d times: %v", named.City, id, got, err)
				}
			}
		}
		return nil
	})
}

func TestOrdersAreInTheLogsOfTheirCities(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		away := event
		away.ID.City = toronto
		s.do(dems.Command{Op: dems.AddEvent, By: director, Event: away, Capacity: 5})

		s.do(ordering("both", noHold, event, away))
		s.do(dems.Command{Op: dems.CancelTicket, By: webshop, Party: dems.Party{Ticket: 2}}) // the one in Toronto
		s.do(dems.Command{Op: dems.CancelOrder, By: webshop, Customer: customerNamed("both"), Party: dems.Party{OrderID: "both"}})
		s.do(ordering("brief", 1, event, away))
		s.do(ordering("long", 600, event, away))
		time.Sleep(2 * time.Second) // the hold of 1 s expires, and that of 600 s remains
		s.do(dems.Command{Op: dems.RemoveEvent, By: director, Event: away})

		// A record goes to the cities of the events that it affects (MTL, TOR), and to that of its sender (the shop is
		// in OTW).
		s.cityLogsHave("Booked order both", "MTL", "OTW", "TOR")
		s.cityLogsHave("Cancelled ticket 2", "OTW", "TOR")
		s.cityLogsHave("Cancelled order both", "MTL", "OTW")
		s.cityLogsHave(`"orderID":"brief","status":"completed","response":{"outcome":"released"`, "MTL", "TOR")
		s.cityLogsHave(`"op":"removeEvent"`, "MTL", "TOR") // it also releases the rest of the order "long"
	})
}

// A ticket code admits its holder, so it must not be logged. n2 returns wrong results, so that incidents quote results
// too.
func TestNoLogHasACode(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.must(s.Node("n2").Inject(s.t.Context(), cluster.Fault{Kind: cluster.WrongResults}))
		ticket, customer := s.sell("a"), customerNamed("a")
		for _, op := range []dems.Op{dems.GetOrder, dems.GetBookingSchedule, dems.GetBooking} {
			read := dems.Command{Op: op, By: customer, Customer: customer, Event: event, Party: dems.Party{OrderID: "a"}}
			reply, err := ask(s.core, read)
			if err != nil || !bytes.Contains(cluster.AppendResult(nil, &reply.Result), ticket.Code[:]) {
				s.t.Fatalf("%s has no code: %v, %v", op, reply.Result.Code, err)
			}
		}
		s.scan(ticket, dems.OK)
		s.scan(ticket, dems.AlreadyCheckedIn)

		s.awaitNode("n2", "is replaced", func(n cluster.NodeView) bool {
			return n.Incarnation > 1 && n.State == cluster.Healthy
		})
		s.cityLogsHave("Checked in ticket 1", "MTL")
		incidents, err := s.core.Incidents(s.t.Context(), 0)
		s.must(err)

		texts := map[string]string{
			"the servers' logs": s.logged(), "the incidents": fmt.Sprintf("%+v", incidents),
			"the history": string(s.Node("n1").History().Tail),
		}
		files, err := filepath.Glob(filepath.Join(s.Dir("n*"), storage.CityLogFolder, "*"))
		s.must(err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			s.must(err)
			texts[file] = string(text)
		}

		if all := fmt.Sprint(texts); !strings.Contains(all, `"op":"getOrder"`) {
			s.t.Errorf("no log of reads is among %v", files)
		}
		code := ticket.Code.String()
		for name, text := range texts {
			for _, form := range []string{code, strings.ToLower(code), string(ticket.Code[:]), hex.EncodeToString(ticket.Code[:])} {
				if strings.Contains(text, form) {
					s.t.Errorf("%s: there is the code, as %q", name, form)
				}
			}
		}
	})
}
