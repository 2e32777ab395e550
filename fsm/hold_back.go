package fsm

import (
	"slices"
	"time"

	"dems"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// When a command triggers a bug, all callers have to wait while the nodes recover. So if similar commands
// keep failing, more of them are held back for a while: they get RateLimited without being executed. Each
// operation is counted separately.
const (
	holdBack = time.Minute // for how long after the last failure

	// A buyer (see buyerTag) is held back after buyerFailures failures within buyerMemory. Each additional failure
	// doubles the time, because recovering from a command that hangs may itself take longer than holdBack.
	buyerFailures = 3
	buyerMemory   = time.Hour

	// Everybody is held back at an event once eventBuyers different buyers have failed there within failureMemory.
	eventBuyers   = 5
	failureMemory = 10 * time.Minute

	// At level 5, one request of a user is held back after it has failed sameFailures times within failureMemory. All
	// the user's requests with that operation are held back after userFailures failures.
	sameFailures = 3
	userFailures = 5

	maxEventTags = dems.MaxOrderItems // an order has at most one event per item
)

// isNear reports whether f happened within period before or after command. The command can seem to be the earlier one,
// because the clocks of front ends differ.
func (f *failure) isNear(command *dems.Command, period time.Duration) bool {
	return command.Time.Sub(instant(f.time)).Abs() <= period
}

// holdsBack reports whether command has to wait, because others like it keep triggering a bug.
func (m *Machine) holdsBack(command *dems.Command) bool {
	if !feature.Has(m.Level(), feature.ContainedBugs) {
		return m.holdsUserBack(command)
	}
	if last := len(m.failures) - 1; last < 0 || !m.failures[last].isNear(command, buyerMemory) {
		return false
	}
	return m.holdsBuyerBack(command) || m.holdsEventBack(command)
}

// buyerTag identifies the buyer, against whom a failure of command counts. That is the command's customer, whoever sends
// it. For a command without a customer, it is the combination of the sender, the event and any scanned ticket code.
func buyerTag(command *dems.Command) uint64 {
	switch {
	case command.By.IsCustomer():
		return userTag(command.By)
	case command.Customer.IsCustomer():
		return userTag(command.Customer)
	}
	return hashOf(failureSeed, userTag(command.By), eventTag(command.Event), xxh3.Hash(command.Code[:])).Lo
}

// eventTags appends to tags those of the events that command specifies. If it specifies none, the events of its order
// count instead.
func (m *Machine) eventTags(tags []uint64, command *dems.Command) []uint64 {
	if command.Event.ID != (dems.EventID{}) {
		return append(tags, eventTag(command.Event))
	}

	if command.Items != nil {
		for _, wanted := range *command.Items {
			tags = append(tags, eventTag(wanted.Event))
		}
	} else if o := m.orders.find(m.customer(command.Customer), command.OrderID); o != nil {
		for _, held := range o.items {
			tags = append(tags, m.events.at(held.event).tag)
		}
	}
	// A snapshot has room for only maxEventTags per failure.
	return tags[:min(len(tags), maxEventTags)]
}

func (m *Machine) holdsBuyerBack(command *dems.Command) bool {
	var last *failure
	buyer, count := buyerTag(command), 0
	for i := range m.failures {
		if f := &m.failures[i]; f.user == buyer && f.op == uint64(command.Op) && f.isNear(command, buyerMemory) {
			last = f
			count++
		}
	}

	const mostDoublings = 6 // 64 minutes, which is longer than buyerMemory already
	return count >= buyerFailures && last.isNear(command, holdBack<<min(count-buyerFailures, mostDoublings))
}

func (m *Machine) holdsEventBack(command *dems.Command) bool {
	if !m.failures[len(m.failures)-1].isNear(command, holdBack) {
		return false
	}

	var buffer [maxEventTags]uint64
	events := m.eventTags(buffer[:0], command)
	for _, event := range events {
		failures := m.firstFailuresAt(event, command)
		if len(failures) < eventBuyers {
			continue
		}
		if failures[len(failures)-1].isNear(command, holdBack) && hasCommonEvents(events, failures) {
			return true
		}
	}
	return false
}

// firstFailuresAt returns the first recent failure of each buyer with the operation of command at event. Later ones do
// not count, so one buyer can neither get everybody held back at an event nor prolong that.
func (m *Machine) firstFailuresAt(event uint64, command *dems.Command) (failures []*failure) {
	for i := range m.failures {
		f := &m.failures[i]
		if f.op != uint64(command.Op) || !slices.Contains(f.events, event) || !f.isNear(command, failureMemory) {
			continue
		}
		if !slices.ContainsFunc(failures, func(earlier *failure) bool { return earlier.user == f.user }) {
			failures = append(failures, f)
		}
	}
	return failures
}

// hasCommonEvents reports whether events includes every event that all failures have in common. For example, if every
// failed order had both A and B, the bug may be in B alone, so an order of only A is not held back.
func hasCommonEvents(events []uint64, failures []*failure) bool {
	for _, event := range failures[0].events {
		isCommon := !slices.ContainsFunc(failures, func(f *failure) bool { return !slices.Contains(f.events, event) })
		if isCommon && !slices.Contains(events, event) {
			return false
		}
	}
	return true
}

// holdsUserBack is the rule of holdsBack at level 5. It counts by sender, so all customers of a shop count as one.
func (m *Machine) holdsUserBack(command *dems.Command) bool {
	if last := len(m.failures) - 1; last < 0 || !m.failures[last].isNear(command, holdBack) {
		return false
	}

	user := userTag(command.By)
	ofUser := 0
	same := 0
	isRecent := false
	for _, f := range slices.Backward(m.failures) {
		if !f.isNear(command, failureMemory) {
			break
		}
		if f.user != user || f.op != uint64(command.Op) {
			continue
		}

		isRecent = isRecent || f.isNear(command, holdBack)
		ofUser++
		if f.fingerprint == m.fingerprintOf(command) {
			same++
		}
	}
	return isRecent && (same >= sameFailures || ofUser >= userFailures)
}
