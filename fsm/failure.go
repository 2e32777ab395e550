package fsm

import (
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// failure records a command that the nodes have refused because it triggered a bug. hold_back.go uses these records.
type failure struct {
	cluster.Refusal
	user        uint64 // see userTag; from level 6 on, buyerTag
	op          uint64
	fingerprint uint64
	// The time of the command itself. state.clock would not do: after a command from a front end whose clock was ahead,
	// it stands still until the real time catches up.
	time   uint64
	events []uint64 // see eventTags; none below level 6
}

func (f *failure) hash() hash {
	total := hashOf(failureSeed, f.Index, f.Term, uint64(f.Position), f.user, f.op, f.fingerprint, f.time)
	for _, tag := range f.events {
		total = hashOf(failureSeed, total.Hi, total.Lo, tag)
	}
	return total
}

// ApplyRefusing is Apply for a batch in which a command has failed on a majority of the voters. That command gets the
// result CommandFailed. The later ones are not executed, and get Unavailable, because another failure among them would
// make every node rebuild its state again.
func (m *Machine) ApplyRefusing(refusal cluster.Refusal, data []byte) (Applied, error) {
	if !feature.Has(m.Level(), feature.FailedCommands) {
		return Applied{}, fmt.Errorf("index %d: no command is refused at level %d", refusal.Index, m.Level())
	}

	m.refusal = refusal
	return m.Apply(refusal.Index, data)
}

// Failed returns the position in its batch of the command at which Apply has panicked or failed. It reports false if
// that was outside a command.
func (m *Machine) Failed() (position int, inCommand bool) { return m.executing - 1, m.executing > 0 }

// Sabotage makes Apply call halfway after each command has made its changes, but before its idempotency key and its
// fact are stored. Drills panic there to simulate a bug. No other method may run meanwhile.
func (m *Machine) Sabotage(halfway func(*dems.Command)) { m.halfway = halfway }

// Refusals returns the newest cluster.MaxRefusals refusals, in order.
func (s *state) Refusals() (all []cluster.Refusal) {
	for i := range s.failures {
		all = append(all, s.failures[i].Refusal)
	}
	return all
}

// isRefusedFrom reports whether the current entry refuses the command at position, or an earlier one.
func (m *Machine) isRefusedFrom(position int) bool {
	return m.refusal.Index == m.index && position >= m.refusal.Position
}

// attempt executes a command whose syntax is right, unless it is held back.
func (m *Machine) attempt(command *dems.Command, result *dems.Result) {
	if m.holdsBack(command) {
		result.Code = dems.RateLimited
		return
	}

	m.oversold = nil
	m.reportWorkOf(command)
	m.operate(command, result)
	m.checkOversold()
	if m.halfway != nil {
		m.halfway(command)
	}
}

// refuse is executeOne for the command that has failed. It neither checks the command nor replays a result, because the
// bug may be there.
func (m *Machine) refuse(command *dems.Command, result *dems.Result, results *cluster.Codec, applied *Applied) {
	m.noteFailure(command, applied)

	name := nameOfKey(command.By, command.Key)
	_, result.Replayed = m.keys.find(m.keyOwner(command.By), name)
	// CommandFailed says that the request had no effect, which could contradict the stored result of an earlier
	// attempt. So a retry gets Internal. A read gets Internal too, because the API has CommandFailed only for writes.
	if result.Replayed || !command.Op.Mutates() {
		result.Code = dems.Internal
		cluster.ResultFields(results, result)
		return
	}

	result.Code = dems.CommandFailed
	start := len(results.Data())
	cluster.ResultFields(results, result)
	if command.Key != "" && isUser(command.By, m.cities) {
		m.storeKey(command.By, name, m.fingerprintOf(command), results.Data()[start:], applied)
	}
}

// noteFailure records the command that the entry refuses.
func (m *Machine) noteFailure(command *dems.Command, applied *Applied) {
	if len(m.failures) == cluster.MaxRefusals {
		m.common.remove(m.failures[0].hash())
		m.failures = m.failures[1:]
	}

	added := failure{
		Refusal: m.refusal, user: userTag(command.By), op: uint64(command.Op), fingerprint: m.fingerprintOf(command),
		time: milliseconds(command.Time),
	}
	if feature.Has(m.Level(), feature.ContainedBugs) {
		added.user, added.events = buyerTag(command), m.eventTags(nil, command)
	}
	m.failures = append(m.failures, added)
	m.common.add(added.hash())

	by := command.By.String()
	if by == "" && command.Op.IsInternal() {
		by = "a front end"
	}
	m.recordIncident(applied, cluster.Incident{
		Time: instant(m.clock), Kind: cluster.BugIncident, Index: m.index,
		Detail: fmt.Sprintf("%s of %s has met a bug, and was refused.", command.Op, by),
	})
}

// oversoldEvent is an event that had an oversold category at some moment of the current command.
type oversoldEvent struct {
	key    dems.EventKey
	before []quota // its quotas before the command; nil if none was oversold then
}

// excess returns by how many seats q is oversold, or 0.
func (q quota) excess() uint32 { return max(q.taken(), q.seats) - q.seats }

// noteOversold remembers e for checkOversold if one of its categories is oversold. Only the first such call in a
// command counts. openEvent passes the event's quotas as before, and closeEvent passes nil.
func (m *Machine) noteOversold(e *event, before []quota) {
	if !slices.ContainsFunc(e.quotas, func(q quota) bool { return q.excess() > 0 }) {
		return
	}
	if !slices.ContainsFunc(m.oversold, func(noted oversoldEvent) bool { return noted.key == e.key }) {
		m.oversold = append(m.oversold, oversoldEvent{e.key, slices.Clone(before)})
	}
}

// checkOversold fails the current command if it has oversold a category, or oversold it further. Other commands on an
// oversold event succeed, so that a category that was oversold at a lower feature level can be repaired.
func (m *Machine) checkOversold() {
	for _, noted := range m.oversold {
		_, e := m.find(noted.key)
		if e == nil || !feature.Has(m.Level(), feature.FailedCommands) {
			continue
		}

		before := event{quotas: noted.before}
		for _, q := range e.quotas {
			if q.excess() > before.quota(before.categoryNamed(q.name)).excess() {
				m.fail("%s has %d seats taken in its category %s of %d", e.key, q.taken(), q.name, q.seats)
			}
		}
	}
}

func (m *Machine) checkFailures() error {
	var last failure
	for _, f := range m.failures {
		isInOrder := f.Index > last.Index && f.Index <= m.index && f.time <= m.clock
		if !isInOrder || !feature.Has(m.Level(), feature.FailedCommands) {
			return broken("the refusal at %d is out of order, or at level %d", f.Index, m.Level())
		}
		last = f
	}
	return nil
}
