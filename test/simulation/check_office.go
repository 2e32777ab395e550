package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/oracle/ledger"
)

// books follow the replay of the log with the changes that it gives.
type books struct {
	ledger   *ledger.Ledger // nil at level 1
	changes  []dems.Change
	ends     map[seat]time.Time              // of the last hold
	lines    map[dems.EventKey][]dems.UserID // who waits, for the trace
	streamed int                             // mutations of streams that were executed
	broken   error                           // the first promise; errors of the cluster itself explain more, and come first

	closesWhenOver bool
}

// seat is what a hold is known by: its event, or its order.
type seat struct {
	customer dems.UserID
	event    dems.EventKey
	orderID  string
}

func seatOf(effect *dems.SeatEffect) seat {
	if effect.OrderID != "" {
		return seat{customer: effect.Customer, orderID: effect.OrderID}
	}
	return seat{customer: effect.Customer, event: effect.Event}
}

// checkStream checks that the lines of streams are executed once, and in their order.
func (r *replay) checkStream(e *entry, command *dems.Command, result *dems.Result) error {
	if !strings.HasPrefix(command.Key, streamKey) || result.Replayed {
		return nil
	}

	if next := fmt.Sprint(streamKey, r.streamed); command.Key != next {
		return r.errorf(e.at, "the line %s is executed at %d, where %s is next", command.Key, e.Index, next)
	}
	r.streamed++
	return nil
}

// checkFacts checks the changes of an entry against the promises of the box office, by the true time.
func (r *replay) checkFacts(e *entry, applied *fsm.Applied) (err error) {
	if r.ledger == nil && r.machine.Level() > cluster.Level1 {
		r.ends, r.lines = make(map[seat]time.Time), make(map[dems.EventKey][]dems.UserID)
		r.ledger, err = ledger.New(dems.Position{}, exportOf(r.machine))
	}
	if err != nil || r.ledger == nil {
		return err
	}

	r.followSettings(e, applied)
	r.ledger.SetLevel(uint8(r.machine.Level()))
	r.ledger.SetTime(e.at, r.closesWhenOver) // the confirmed time is never ahead of the true one
	for fact, err := range cluster.Facts(applied.Facts) {
		if err == nil {
			err = r.checkFact(fact, e.at)
		}
		if err != nil {
			return r.errorf(e.at, "the entry at %d: %v", e.Index, err)
		}
	}
	return nil
}

// followSettings notes an entry that changes the settings, because that is no change of the feed.
func (r *replay) followSettings(e *entry, applied *fsm.Applied) {
	if applied.Commands > 0 || applied.Refused != "" {
		return
	}

	decoded, err := cluster.DecodeEntry(e.Data) // a configuration has no data
	if err == nil && decoded.Kind == cluster.ChangeEntry && decoded.Change.Kind == cluster.PutSettings {
		r.ledger.SetMonthlyLimit(decoded.Change.Settings.MonthlyLimit)
		r.closesWhenOver = *cmp.Or(decoded.Change.Settings.CloseWhenOver, &r.closesWhenOver)
	}
}

// checkFact checks a fact that was first applied at some true time.
func (r *replay) checkFact(fact *cluster.Fact, now time.Time) error {
	op, event := fact.Command.Op, refusedItem(fact).Event
	window := r.ledger.Event(event).Body().Details
	hasClosed := !window.Closes.IsZero() && !now.Before(window.Closes)
	closesCustom := event.ID.IsOwn() && feature.Has(r.machine.Level(), feature.CustomClosing) // no operator turns it off
	hasEnded := (r.closesWhenOver || closesCustom) && r.ledger.IsOver(r.ledger.Event(event))
	isAlone := len(fact.Command.OrderItems()) <= 1 // else the other items count towards the limit, too
	switch code := fact.Result.Code; {
	case code == dems.SalesClosed && window.Opens.IsZero() && !hasClosed && !hasEnded:
		return fmt.Errorf("the sales of %s close early", event)
	case code == dems.OK && (op == dems.HoldSeat || op == dems.JoinWaitlist) && now.Before(window.Opens):
		return fmt.Errorf("the sales of %s open early", event)
	case op == dems.ReplaceTicket: // a refusal does not name its event
	case code == dems.MonthlyLimit && isAlone && !r.ledger.MayBeAtLimit(event, fact.Command.Customer):
		return fmt.Errorf("%s is refused %s, and is below the monthly limit", fact.Command.Customer, event)
	}

	change, isChange := fact.Change()
	if !isChange {
		r.traceRefusal(fact)
		return nil
	}
	if err := r.checkExports(change.ID); err != nil {
		return err
	}
	r.changes = append(r.changes, change)

	change.Time = now
	if err := r.ledger.Apply(&change); err != nil {
		return err
	}
	r.traceChange(&change)
	return r.checkLengths(&change)
}

// checkLengths checks that the holds of a change last as long as promised, from what has caused them.
func (r *replay) checkLengths(c *dems.Change) error {
	from := r.sent[c.Key]
	if c.Timed == dems.OpenSales {
		from = r.ledger.Event(c.Event).Body().Opens
	} else if c.Timed != "" {
		from = r.ends[seatOf(&c.Effects[0])]
	}

	begun := slices.Clone(c.Effects)
	if c.Op == dems.HoldSeat {
		begun = append(begun, dems.SeatEffect{Customer: c.Customer, Event: c.Event, Expires: c.Expires})
	}
	if c.Op == dems.PutOrder {
		begun = append(begun, dems.SeatEffect{Customer: c.Customer, Expires: c.Orders[0].Expires, Party: c.Party})
	}

	for _, hold := range begun {
		if hold.Expires.IsZero() {
			continue
		}

		seconds := c.Seconds
		if hold.Outcome == dems.Held {
			seconds = offerSeconds(r.ledger.Event(hold.Event).Body().Details)
		}
		if lasts := hold.Expires.Sub(from); lasts < time.Duration(seconds)*time.Second {
			return fmt.Errorf("the hold of %s on %s lasts %v instead of %d s",
				hold.Customer, hold.Event, lasts, seconds)
		}
		r.ends[seatOf(&hold)] = hold.Expires
	}
	return nil
}

// offerSeconds returns how long the offers of an event last. A paid one always makes offers.
func offerSeconds(details dems.Details) uint32 {
	if details.Paid && details.OfferSeconds == 0 {
		return 24 * 60 * 60
	}
	return details.OfferSeconds
}

// checkExports compares the exports from before a position with the ledger.
func (r *replay) checkExports(before dems.Position) error {
	for ; len(r.exports) > 0 && r.exports[0].position.Compare(before) < 0; r.exports = r.exports[1:] {
		got := &r.exports[0]
		if differences := r.ledger.Differences(got.lines); differences != nil {
			return r.errorf(got.at, "the export at %s is not the state there: %s", got.position, differences[0])
		}
	}
	return nil
}

// checkFeed checks, after the last entry, that the changes lead to the state, and that each page has
// exactly those between its ends.
func (r *replay) checkFeed() error {
	if r.ledger == nil {
		return nil
	}
	if err := r.checkExports(dems.Position{Index: r.last + 1}); err != nil {
		return err
	}
	if differences := r.ledger.Differences(exportOf(r.machine)); differences != nil {
		return fmt.Errorf("the changes of the log lead to another state than the log: %s", differences[0])
	}

	for i := range r.pages {
		if problem := r.judgePage(&r.pages[i]); problem != "" {
			return r.errorf(r.pages[i].at, "the page after %s %s", r.pages[i].after, problem)
		}
	}
	return nil
}

// judgePage returns what is wrong with a page, or "".
func (r *replay) judgePage(p *page) string {
	if p.isGone {
		if floor := r.machine.History().Floor; p.after.Compare(floor) >= 0 {
			return fmt.Sprintf("is gone, although only the changes up to %s are", floor)
		}
		return ""
	}
	if p.end.Compare(p.after) < 0 {
		return fmt.Sprintf("ends at %s", p.end)
	}

	got := p.changes
	for i := range r.changes {
		switch want := &r.changes[i]; {
		case want.ID.Compare(p.after) <= 0:
		case want.ID.Compare(p.end) > 0:
			if want.ID.Index <= p.floor {
				return fmt.Sprintf("claims to be the last, and lacks %s, which was acknowledged", want.ID)
			}
		case len(got) == 0 || got[0] != jsonOf(want):
			return fmt.Sprintf("has %.300q instead of %.300s", got[:min(1, len(got))], jsonOf(want))
		default:
			got = got[1:]
		}
	}

	if len(got) > 0 {
		return fmt.Sprintf("has %.300s, which the log does not give there", got[0])
	}
	return ""
}
