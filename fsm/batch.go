package fsm

import (
	"bytes"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// applyBatch executes a batch of an open session unless it was executed before or is too old. entry
// is the encoded log entry that holds the batch.
func (m *Machine) applyBatch(b *cluster.Batch, entry []byte, applied *Applied) {
	applied.Session, applied.Batch = b.Session, b.Number
	s := m.sessions.find(b.Session)
	switch {
	case s == nil || s.tooOld(b.Number):
	case s.batch(b.Number) == nil:
		m.execute(b, cluster.DigestOf(entry), applied)
		applied.ResultDigest = cluster.DigestOf(applied.Results)
		m.storeBatch(s, b.Number, applied.Results, applied.ResultDigest)
		return
	default:
		applied.Results = s.batch(b.Number).results
	}
	if applied.Results == nil {
		applied.Results = cluster.AppendResults(nil, nil)
	}
	applied.ResultDigest = cluster.DigestOf(applied.Results)
}

// execute executes the commands of a batch in their order. The results name the entry.
func (m *Machine) execute(b *cluster.Batch, entry cluster.Digest, applied *Applied) {
	commands := b.Commands
	applied.Commands = len(commands)
	results := cluster.NewWriter(m.results[:0])
	count := uint64(len(commands))
	results.Uint(&count)

	var lines []byte
	if !feature.Has(m.Level(), feature.History) {
		lines = make([]byte, 0, recordBytes*len(commands))
		applied.Records = make([]Record, 0, 2*len(commands)) // most concern two cities at most
	}

	var heldBack []dems.UserID
	fact := new(cluster.Fact)
	for i := range commands {
		if i%prefetchedCommands == 0 {
			m.begin(0, 0) // it reads for later commands, too
			m.prefetch(commands[i:])
		}
		m.begin(i+1, commands[i].Op)

		command, result := &commands[i], &fact.Result
		*result = dems.Result{Sequence: m.index}
		result.Code = m.admit(command, max(len(results.Data()), len(applied.Facts)))

		// Nothing follows a refusal, so one batch costs one rebuild. No line of a stream overtakes one that is held back.
		wouldOvertake := !b.Independent && slices.Contains(heldBack, command.By) && !m.holdsBack(command)
		if wouldOvertake || m.isRefusedFrom(i-1) {
			result.Code = dems.Unavailable
		}
		if result.Code != dems.OK {
			cluster.ResultFields(results, result)
			continue
		}

		if m.isRefusedFrom(i) {
			m.refuse(command, result, results, applied)
		} else {
			m.executeOne(command, result, results, applied)
		}
		switch {
		case result.Code == dems.RateLimited:
			heldBack = append(heldBack, command.By)
		case !command.Op.Mutates():
			if milliseconds(command.Time) > 0 {
				applied.Reads = append(applied.Reads, cluster.Fact{Command: *command, Result: *result})
			}
		case result.Replayed:
		case !feature.Has(m.Level(), feature.History):
			lines = m.addRecord(lines, command, result, applied)
		case isUser(command.By, m.cities): // no city log has the others
			fact.ID.Place, fact.Command = m.timedFacts+uint32(i), *command
			leaveOutOfHistory(fact)
			m.addFact(fact, applied)
		}
	}

	m.begin(0, 0)
	m.expireKeys()
	results.Fixed(entry[:])
	applied.Results = results.Data()
	if cap(applied.Results) <= reusedResultBytes {
		m.results, applied.Results = applied.Results, bytes.Clone(applied.Results)
	}
}

// leaveOutOfHistory clears the code of a new ticket, which is secret, and the rows of a plan that was refused, which
// may be many. The result has been encoded by then.
func leaveOutOfHistory(f *cluster.Fact) {
	for i := range f.Result.Tickets {
		f.Result.Tickets[i].Code = dems.TicketCode{}
	}
	if put := f.Command.Plan; put != nil && f.Result.Code != dems.OK {
		f.Command.Plan = &dems.Plan{ID: put.ID, Name: put.Name}
	}
}

// reusedResultBytes is the most memory that the machine keeps for writing results. It is enough for a full
// batch of orders.
const reusedResultBytes = 1 << 20

// admit advances the clock to a command, and returns the refusal that leaves no other trace, or OK.
// size is that of the batch's results or facts so far.
func (m *Machine) admit(command *dems.Command, size int) dems.Code {
	if !m.allows(command) {
		return dems.UpgradeRequired
	}

	m.clock = max(m.clock, milliseconds(command.Time))
	if size > m.limits.resultBytes {
		return dems.Unavailable
	}
	return dems.OK
}

// executeOne executes one command, fills result in and adds it to results. Results are stored under
// the command's key, refusals too, unless the syntax is wrong or the user is held back.
func (m *Machine) executeOne(command *dems.Command, result *dems.Result, results *cluster.Codec, applied *Applied) {
	result.Code = m.check(command)
	if result.Code != dems.OK || command.Key == "" || !command.Op.Mutates() {
		if result.Code == dems.OK {
			m.attempt(command, result)
		}
		cluster.ResultFields(results, result)
		return
	}
	name, fingerprint := nameOfKey(command.By, command.Key), m.fingerprintOf(command)
	stored, found := m.keys.find(m.keyOwner(command.By), name)
	if found {
		m.replay(stored, fingerprint, result)
	} else {
		m.attempt(command, result)
	}
	start := len(results.Data())
	if cluster.ResultFields(results, result); !found && result.Code != dems.RateLimited {
		m.storeKey(command.By, name, fingerprint, results.Data()[start:], applied)
	}
}

// replay answers a request whose key is stored.
func (m *Machine) replay(stored keyRecord, fingerprint uint64, result *dems.Result) {
	if stored.fingerprint != fingerprint {
		result.Code = dems.IdempotencyKeyReused
		return
	}
	var err error
	if *result, err = cluster.DecodeResult(stored.result); err != nil {
		m.fail("stored result of a key: %v", err)
	}
	result.Replayed = true
}

// allows reports whether the level allows a command.
func (s *state) allows(command *dems.Command) bool {
	return cluster.LevelOfCommand(command) <= s.Level()
}
