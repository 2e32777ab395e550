package fsm

import (
	"slices"
	"time"

	"dems"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// Each failure makes all callers wait. So those who keep meeting a bug are held back from its operation for a while.
const (
	holdBack = time.Minute // after the last failure

	// A buyer is held back after buyerFailures within buyerMemory. Each further one doubles the time, because a hang
	// may itself take longer than holdBack.
	buyerFailures = 3
	buyerMemory   = time.Hour

	// All are held back at an event after failures of eventBuyers within failureMemory.
	eventBuyers   = 5
	failureMemory = 10 * time.Minute

	// At level 5, a user is held back from one request after sameFailures within failureMemory, and from all after
	// userFailures.
	sameFailures = 3
	userFailures = 5

	maxEventTags = dems.MaxOrderItems
)

// isNear reports whether the failure is within some time of a command. The clocks of front ends differ both ways.
func (f *failure) isNear(command *dems.Command, period time.Duration) bool {
	return command.Time.Sub(instant(f.time)).Abs() <= period
}

// holdsBack reports whether a command has to wait, because others like it keep meeting a bug.
func (m *Machine) holdsBack(command *dems.Command) bool {
	if !feature.Has(m.Level(), feature.ContainedBugs) {
		return m.holdsUserBack(command)
	}
	if last := len(m.failures) - 1; last < 0 || !m.failures[last].isNear(command, buyerMemory) {
		return false
	}
	return m.holdsBuyerBack(command) || m.holdsEventBack(command)
}

// buyerTag stands for the one whom a command serves: its customer, whoever sends it. Without a customer, that is the
// sender at one event or, at a door, with one ticket.
func buyerTag(command *dems.Command) uint64 {
	switch {
	case command.By.IsCustomer():
		return userTag(command.By)
	case command.Customer.IsCustomer():
		return userTag(command.Customer)
	}
	return hashOf(failureSeed, userTag(command.By), eventTag(command.Event), xxh3.Hash(command.Code[:])).Lo
}

// eventTags appends the tags of the events that a command names, or else of those of its order.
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

	const mostDoublings = 6 // which exceeds buyerMemory
	return count >= buyerFailures && last.isNear(command, holdBack<<min(count-buyerFailures, mostDoublings))
}

func (m *Machine) holdsEventBack(command *dems.Command) bool {
	if !m.failures[len(m.failures)-1].isNear(command, holdBack) {
		return false
	}

	var buffer [maxEventTags]uint64
	events := m.eventTags(buffer[:0], command)
	for _, event := range events {
		met := m.firstFailuresAt(event, command)
		if len(met) >= eventBuyers && met[len(met)-1].isNear(command, holdBack) && hasCommonEvents(events, met) {
			return true
		}
	}
	return false
}

// firstFailuresAt returns the first recent failure of each buyer with the operation of command at event. Later ones do
// not count, so one buyer can neither close an event nor keep it closed.
func (m *Machine) firstFailuresAt(event uint64, command *dems.Command) (met []*failure) {
	for i := range m.failures {
		f := &m.failures[i]
		if f.op != uint64(command.Op) || !slices.Contains(f.events, event) || !f.isNear(command, failureMemory) {
			continue
		}
		if !slices.ContainsFunc(met, func(earlier *failure) bool { return earlier.user == f.user }) {
			met = append(met, f)
		}
	}
	return met
}

// hasCommonEvents reports whether events has all those that the failures have in common. So a sound event stays open,
// although it was in every cart together with the one that has the bug.
func hasCommonEvents(events []uint64, failures []*failure) bool {
	for _, event := range failures[0].events {
		isCommon := !slices.ContainsFunc(failures, func(f *failure) bool { return !slices.Contains(f.events, event) })
		if isCommon && !slices.Contains(events, event) {
			return false
		}
	}
	return true
}

// holdsUserBack is holdsBack at level 5, where a shop is one user.
func (m *Machine) holdsUserBack(command *dems.Command) bool {
	if last := len(m.failures) - 1; last < 0 || !m.failures[last].isNear(command, holdBack) {
		return false
	}

	user, ofUser, same, isRecent := userTag(command.By), 0, 0, false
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
