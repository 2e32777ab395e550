package accountlimits

import (
	"time"

	"dems"
	"dems/frontend/internal/cost"
	"dems/internal/program/ratelimit"
)

// A mailbox can have a hundred accounts, one for each +tag. Limits for each account alone would therefore allow a script a
// hundred times as much. Those for a mailbox still suit a class whose pupils all use tags of their teacher's.
const (
	// accountBookings and mailboxBookings are per day. Each booking causes an email, and its cancellation another.
	accountBookings = 50
	mailboxBookings = 300

	// accountWrites and mailboxWrites are allowed at once, and then one per writeInterval. A write takes about 1 KB on disk.
	accountWrites = 300
	mailboxWrites = 700
	writeInterval = 5 * time.Second
	// loggedReads is for a mailbox. One is regained per writeInterval.
	loggedReads = 300

	// failedRemovals is how many removals beyond the rate of writes the nodes may reject, although a read had found what
	// they remove. The usual causes are a paid event and a used ticket.
	failedRemovals        = 100
	failedRemovalInterval = 10 * time.Second

	// seatsPerWrite and bytesPerWrite make a large order count as several writes, because it takes more room in the logs.
	seatsPerWrite = 10
	bytesPerWrite = 200
)

// limits has all limits on accounts. The zero value allows everything.
type limits struct {
	writes      limit
	removals    limit // those beyond writes that are in progress or have failed
	bookings    limit
	loggedReads limit

	bookingKeys      countedKeys
	cancellationKeys countedKeys // of single tickets
}

func newLimits() limits {
	return limits{
		writes:      limit{ratelimit.New(accountWrites, writeInterval), ratelimit.New(mailboxWrites, writeInterval)},
		removals:    limit{ratelimit.New(failedRemovals, failedRemovalInterval), ratelimit.New(2*failedRemovals, failedRemovalInterval)},
		bookings:    limit{ratelimit.PerDay(accountBookings), ratelimit.PerDay(mailboxBookings)},
		loggedReads: limit{mailboxes: ratelimit.New(loggedReads, writeInterval)},

		bookingKeys:      countedKeys{ratelimit.PerDay(1)},
		cancellationKeys: countedKeys{ratelimit.PerDay(1)},
	}
}

// limit applies to each account and to each mailbox. Either may be nil.
type limit struct{ accounts, mailboxes *ratelimit.Limiter }

func (l limit) of(who caller) ratelimit.Allowances {
	return ratelimit.Allowances{l.accounts.For(who.account), l.mailboxes.For(who.mailbox)}
}

// countedKeys has the idempotency keys of the writes that may have taken effect, and have been counted for that. The nodes
// apply a key only once, so one count covers all attempts with it, whichever of them succeeds.
type countedKeys struct{ unused *ratelimit.Limiter }

func (k countedKeys) has(who caller, command *dems.Command) bool {
	return command.Key != "" && !k.unused.Allows(who.account+" "+command.Key)
}

// add adds the key of command, and reports whether command must be counted, because it has a new key or none.
func (k countedKeys) add(who caller, command *dems.Command) (mustCount bool) {
	return command.Key == "" || k.unused.Take(who.account+" "+command.Key)
}

// weightOf returns how many writes command counts as. Even the largest command is allowed after a pause.
func weightOf(command *dems.Command) int {
	items := command.OrderItems()
	bytes := len(command.Places) + len(command.TicketTypes)
	for i := range items {
		bytes += len(items[i].Places) + len(items[i].TicketTypes)
	}
	return min(max(len(items), 1)+cost.Seats(command)/seatsPerWrite+bytes/bytesPerWrite, accountWrites/3)
}

func errTooManyWrites(wait time.Duration) error {
	return &ratelimit.Refusal{Wait: wait, Err: dems.Errorf(dems.RateLimited,
		"This account, or another with the same mailbox, has sent too many changes. Wait a moment, and try again.")}
}

func errTooManyBookings(wait time.Duration) error {
	return &ratelimit.Refusal{Wait: wait, Err: dems.Errorf(dems.AccountLimit,
		"An account can book, move or replace tickets %d times a day, and all accounts of a mailbox %d times. You can still "+
			"cancel. Try again later, or ask the organiser to book for you.", accountBookings, mailboxBookings)}
}
