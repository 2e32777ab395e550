package traffic

import (
	"fmt"
	"sync"

	"dems"
	"dems/drill/history"
)

// doors is how many doors scan each ticket.
const doors = 2

// scan is one ticket at all doors.
type scan struct {
	ticket uint64
	tasks  [doors]*task
}

// answers returns the responses that the doors have got.
func (s scan) answers() (answers []dems.Result) {
	for _, k := range s.tasks {
		if k.Outcome == history.Answered {
			answers = append(answers, k.Result)
		}
	}
	return answers
}

// admit has all doors scan each ticket at the same moment, each through its own front end.
func (s *Sale) admit(u until) {
	tickets, workers := s.tickets(), s.traffic.workers
	if len(s.frontEnds) < doors && u.begin.Err() == nil {
		s.traffic.note("Both door scanners used the same front end, because the drill has only one endpoint.")
	}

	lanes := len(workers) / doors // a lane is one client per door, which together scan one ticket at a time
	each(workers[:lanes], len(tickets), func(first *worker, i int) {
		if u.begin.Err() != nil {
			return
		}

		one := scan{ticket: tickets[i].Number}
		var scanning sync.WaitGroup
		for door := range doors {
			w := workers[first.number+door*lanes]
			scanning.Go(func() { one.tasks[door] = s.checkIn(u, w, door, &tickets[i]) })
		}
		scanning.Wait()

		s.mu.Lock()
		defer s.mu.Unlock()
		s.scans = append(s.scans, one)
		s.figures.Scans += doors
	})
}

// tickets returns the tickets of the confirmed orders, with their events and codes.
func (s *Sale) tickets() (tickets []dems.Ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, k := range s.confirmations {
		if k.Result.Order == nil {
			continue
		}

		for _, item := range k.Result.Order.Items {
			for _, t := range item.Tickets {
				tickets = append(tickets, dems.Ticket{Number: t.Number, Event: item.Event, Code: k.codes[t.Number]})
			}
		}
	}
	return tickets
}

func (s *Sale) checkIn(u until, w *worker, door int, ticket *dems.Ticket) *task {
	if len(s.frontEnds) > 0 {
		w.frontEnd = s.frontEnds[door%len(s.frontEnds)]
		defer func() { w.frontEnd = nil }()
	}

	by := dems.UserID{City: ticket.Event.ID.City, Role: dems.Door, Name: fmt.Sprint("drill-", door+1)}
	return w.perform(u, s.group, dems.Command{
		Op: dems.CheckIn, By: by, Event: ticket.Event, Code: ticket.Code, Party: dems.Party{Ticket: ticket.Number},
	})
}
