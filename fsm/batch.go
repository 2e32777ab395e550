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
	applied.Session = b.Session
	applied.Batch = b.Number

	s := m.sessions.find(b.Session)
	switch {
	case s == nil || s.tooOld(b.Number):
		// The state no longer knows whether the batch was executed. Executing it might do so twice, so it gets no results.
	case s.batch(b.Number) != nil:
		// The front end has proposed it again, for example to a new leader. It gets the results of the first time,
		// unless those were dropped to save memory.
		applied.Results = s.batch(b.Number).results
	default:
		m.execute(b, cluster.DigestOf(entry), applied)
		applied.ResultDigest = cluster.DigestOf(applied.Results)
		m.storeBatch(s, b.Number, applied.Results, applied.ResultDigest)
		return
	}

	if applied.Results == nil { // nodes vote on an empty list, too
		applied.Results = cluster.AppendResults(nil, nil)
	}
	applied.ResultDigest = cluster.DigestOf(applied.Results)
}

// execution is the state of a batch while its commands are executed.
type execution struct {
	results     *cluster.Codec // the encoded results so far
	fact        *cluster.Fact  // of the current command, with its result; every command reuses it
	independent bool           // as Batch.Independent
	heldBack    []dems.UserID  // the users of the commands that were held back so far; see holdsBack
	lines       []byte         // level 1: the memory of the city log records
}

// execute executes the commands of a batch in their order. The results end with entry, the digest of the batch's log
// entry, so a vote for them is also a vote for the commands that were executed.
func (m *Machine) execute(b *cluster.Batch, entry cluster.Digest, applied *Applied) {
	commands := b.Commands
	applied.Commands = len(commands)

	x := execution{results: cluster.NewWriter(m.buffers.results[:0]), fact: new(cluster.Fact), independent: b.Independent}
	count := uint64(len(commands))
	x.results.Uint(&count)
	if !feature.Has(m.Level(), feature.History) {
		x.lines = make([]byte, 0, recordBytes*len(commands))
		applied.Records = make([]Record, 0, 2*len(commands)) // most concern two cities at most
	}

	for i := range commands {
		if i%prefetchedCommands == 0 {
			m.begin(0, 0) // prefetching reads for several commands, so a failure in it is not that of the previous one
			m.prefetch(commands[i:])
		}
		m.begin(i+1, commands[i].Op)
		m.executeAt(&x, i, &commands[i], applied)
	}

	m.begin(0, 0)
	m.expireKeys()
	x.results.Fixed(entry[:])

	// The session keeps the results. A buffer of ordinary size is reused, so they are copied out of it. A larger one is
	// given away, so that the machine does not keep it forever.
	applied.Results = x.results.Data()
	if cap(applied.Results) <= reusedResultBytes {
		m.buffers.results = applied.Results
		applied.Results = bytes.Clone(applied.Results)
	}
}

// executeAt executes or rejects command, which is at position in its batch. It appends the result to x.results, and
// records what the command did.
func (m *Machine) executeAt(x *execution, position int, command *dems.Command, applied *Applied) {
	result := &x.fact.Result
	*result = dems.Result{Sequence: m.index}
	result.Code = m.admit(command, max(len(x.results.Data()), len(applied.Facts)))

	// A command before this one has failed because of a bug. The rest of the batch is not executed, because another
	// failure in it would make every node rebuild its state once more.
	followsFailure := m.isRefusedFrom(position - 1)
	if followsFailure || m.wouldOvertake(x, command) {
		result.Code = dems.Unavailable
	}
	if result.Code != dems.OK { // it was not executed, and leaves neither a key nor a fact, so it can be retried
		cluster.ResultFields(x.results, result)
		return
	}

	if m.isRefusedFrom(position) { // this is the command that has failed
		m.refuse(command, result, x.results, applied)
	} else {
		m.executeOne(command, result, x.results, applied)
	}
	m.recordCommand(x, position, command, applied)
}

// wouldOvertake reports whether command would be executed although an earlier command of its user was held back. The
// lines of a batch stream may depend on each other, so they must take effect in their order.
func (m *Machine) wouldOvertake(x *execution, command *dems.Command) bool {
	if x.independent || !slices.Contains(x.heldBack, command.By) {
		return false
	}
	return !m.holdsBack(command) // if it is held back itself, it gets RateLimited instead
}

// recordCommand adds a command that has its result to the log of reads, the city logs or the history.
func (m *Machine) recordCommand(x *execution, position int, command *dems.Command, applied *Applied) {
	result := &x.fact.Result
	switch {
	case result.Code == dems.RateLimited:
		// It was held back, so nothing has happened.
		x.heldBack = append(x.heldBack, command.By)

	case !command.Op.Mutates():
		// Reads are logged outside the state. A read without a time is one that a front end makes for its own purposes,
		// and is not logged.
		if milliseconds(command.Time) > 0 {
			applied.Reads = append(applied.Reads, cluster.Fact{Command: *command, Result: *result})
		}

	case command.Op.IsInternal():
		// Its payload may be personal data, which could never be erased from the history.
		m.recordConsequences(m.pending.consequences, position, applied)

	case result.Replayed:
		// It is a retry, and the first attempt was recorded.

	case !feature.Has(m.Level(), feature.History):
		x.lines = m.addRecord(x.lines, command, result, applied)

	case !isUser(command.By, m.cities):
		// It was rejected for its user ID, and no city has a log for it.

	default:
		x.fact.ID.Offset = m.timedFacts + uint32(position)
		x.fact.Command = *command
		leaveOutOfHistory(x.fact)
		consequences := m.pending.consequences // addFact resets them
		m.addFact(x.fact, applied)
		m.recordConsequences(consequences, position+1, applied)
	}
}

// leaveOutOfHistory clears the code of a new ticket, which is secret, and the rows of a plan that was rejected, which
// may be many. The result has been encoded by then. A removal is recorded with the policy that it has carried out.
func leaveOutOfHistory(f *cluster.Fact) {
	if f.Command.OmitsPolicy() && f.Result.Code == dems.OK {
		f.Command.Bookings = dems.Rebook
	}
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

// admit advances the clock to the time of command, and returns OK if the command may be executed. A command that it
// rejects leaves neither an idempotency key nor a fact. size is the number of bytes in the batch's results or facts so
// far, whichever is larger.
func (m *Machine) admit(command *dems.Command, size int) dems.Code {
	if !m.allows(command) {
		return dems.UpgradeRequired
	}
	// The session stores the results of a batch. A wrong result of a read would thus become a wrong state, which stops
	// all sales while another node is down.
	if !command.Op.Mutates() && feature.Has(m.Level(), feature.ReadsOutsideState) {
		return dems.MalformedRequest
	}

	m.clock = max(m.clock, milliseconds(command.Time))
	if size > m.limits.resultBytes { // the batch's response is full; a later batch can take the command
		return dems.Unavailable
	}
	return dems.OK
}

// executeOne executes command, fills in result, and appends its encoding to results. If command is a mutation with an
// idempotency key, the result is stored under that key, even if it is a rejection. The exceptions are a command that
// fails check, and one that is held back after repeated bugs (see hold_back.go).
func (m *Machine) executeOne(command *dems.Command, result *dems.Result, results *cluster.Codec, applied *Applied) {
	result.Code = m.check(command)
	switch {
	case result.Code != dems.OK:
		// The syntax is wrong, so the user and the key may be invalid, too. Nothing is stored under them.
		cluster.ResultFields(results, result)
	case command.Key == "" || !command.Op.Mutates():
		// The caller has not asked for exactly-once, or it is a read, which can safely run again.
		m.attempt(command, result)
		cluster.ResultFields(results, result)
	default:
		m.executeOnce(command, result, results, applied)
	}
}

// executeOnce is executeOne for a mutation with an idempotency key. A retry gets the result of the first attempt.
func (m *Machine) executeOnce(command *dems.Command, result *dems.Result, results *cluster.Codec, applied *Applied) {
	name := nameOfKey(command.By, command.Key)
	fingerprint := m.fingerprintOf(command)
	if stored, found := m.keys.find(m.keyOwner(command.By), name); found {
		m.replay(stored, fingerprint, result)
		if result.Code == dems.IdempotencyKeyReused && command.ChecksHolder() {
			m.replayWithoutHolder(stored, command, result)
		}
		cluster.ResultFields(results, result)
		return
	}

	m.attempt(command, result)
	start := len(results.Data())
	cluster.ResultFields(results, result)

	// A command that was held back has not run. Storing that would make every retry with its key fail, too.
	if result.Code != dems.RateLimited {
		m.storeKey(command.By, name, fingerprint, results.Data()[start:], applied)
	}
}

// replay fills in result for a request whose idempotency key has the record stored. fingerprint is that of the request.
func (m *Machine) replay(stored keyRecord, fingerprint uint64, result *dems.Result) {
	if stored.fingerprint != fingerprint { // it is not a retry, but another request with the same key
		result.Code = dems.IdempotencyKeyReused
		return
	}
	var err error
	*result, err = cluster.DecodeResult(stored.result)
	if err != nil {
		m.fail("stored result of a key: %v", err)
	}
	result.Replayed = true
}

// allows reports whether the cluster's feature level is high enough for command.
func (s *state) allows(command *dems.Command) bool {
	return cluster.LevelOfCommand(command) <= s.Level()
}
