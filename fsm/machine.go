package fsm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// Machine applies the entries of the replicated log to the state. It has many methods because each
// rule is one, and all of them read the same state. The caller excludes Apply,
// ApplyConfiguration, Snapshot, Picture and Freeze from everything else, for example with a sync.RWMutex.
// All other methods only read, unless they say otherwise, and may run concurrently with each other.
type Machine struct {
	state
	limits     limits
	generation uint64 // a customer with a lower one is shared with a snapshot or a frozen state
	pictures   uint64 // number of snapshots and pictures taken; an event with a lower one is shared with one of them
	failure    error  // the first broken invariant; the machine accepts nothing after it
	timers     timers
	tickets    ticketIndex
	trace      func(dems.Op)       // see Trace; may be nil
	traceWork  func(records int)   // see TraceReach; may be nil
	pace       *pace               // of the check of a snapshot, or of Frozen.QueryPaced; else nil
	halfway    func(*dems.Command) // see Sabotage; may be nil
	isSalvaged bool                // Salvage found a broken invariant, so closeEvent tolerates an oversold event

	planChanges uint64 // how often a plan, or which plan an event has, has changed; only pictures compare it

	// The rest belongs to the entry that is being applied.

	executing  int             // the number of the current command, from 1; 0 outside a command
	refusal    cluster.Refusal // see ApplyRefusing; it counts only if it has the entry's index
	oversold   []oversoldEvent // in the current command
	pending    pendingFact
	request    seatRequest // see newRequest
	idle       []uint32    // customers with custom IDs that were left with nothing; see forgetIdle
	timedWork  int         // how many more holds and waits may end because their time is over
	timedFacts uint32      // how many timed changes and consequences it has so far; the next command is numbered after them

	discardsContact bool // see Applied.DiscardsContact

	buffers buffers
}

// buffers is memory that Apply reuses to avoid allocations. No result depends on what earlier commands have left in it.
type buffers struct {
	writer     cluster.Codec  // see writerOf
	commands   []dems.Command // for decoding the next batch; all zero
	results    []byte         // for encoding the results of the next batch
	answer     dems.Order     // for the result of a putOrder, which is encoded before the next command runs
	encoded    []byte         // for encoding a request that has an idempotency key
	issued     []uint64       // for the numbers of new tickets
	prefetched uint64         // has no meaning; the compiler would drop reads whose results nobody keeps
}

// Applied is the effect of one entry. The caller must not change Results, which the machine keeps.
type Applied struct {
	Kind           cluster.EntryKind  // 0 for a configuration
	Session, Batch uint64             // BatchEntry only
	Commands       int                // BatchEntry only: number of commands executed; 0 if the batch was applied before
	Results        []byte             // BatchEntry only: its results, as cluster.AppendExecuted encodes them
	ResultDigest   cluster.Digest     // cluster.DigestOf(Results)
	StateDigest    cluster.Digest     // of the whole state after the entry
	Topology       uint64             // index of the topology after the entry
	Records        []Record           // level 1: city log records that the entry produced, in order
	Refused        string             // all but batches: why the entry was rejected; "" if it was accepted
	Incidents      []cluster.Incident // that the entry caused, in order

	// Facts are those that the entry added to the history, for cluster.Facts. Sealed are the segments
	// that it sealed, in order. The machine keeps both, and never changes them.
	Facts  []byte
	Sealed []cluster.SealedSegment

	// Reads are the entry's reads with their results, for the logs of reads. Those without a time are left out: front
	// ends put them through the log for their own purposes.
	Reads []cluster.Fact

	// EarlyKeys is how many idempotency keys a full table forgot before their time, and EarlyKeyAge the
	// age of the youngest.
	EarlyKeys   int
	EarlyKeyAge time.Duration

	// DiscardsContact says that the log up to this entry has a name or an address which the state now lacks. The entry has
	// erased or overwritten it, or is a rejected write of it.
	DiscardsContact bool
}

// Record is one line of a city log.
type Record struct {
	City   dems.City
	Number uint64 // counts the city's ordered records from 0
	Line   []byte // a JSON object and a line feed
}

// New returns the state before the first entry. All nodes of a cluster must have the same cities.
func New(cities dems.Cities) *Machine {
	m := &Machine{limits: defaultLimits(), timers: newTimers()}
	m.catalogue = newCatalogue()
	m.guestRecords = newGuestTable()
	m.beginWith(cities)
	return m
}

// beginWith sets the cities of a machine that has no events yet.
func (m *Machine) beginWith(cities dems.Cities) {
	m.cities = slices.Clone(cities)
	m.states = make([]cityState, len(cities))
	for i := range m.states {
		m.states[i] = m.newCity(cities[i].City)
	}
}

// Trace makes Apply call command before each command of a batch, with its operation, and with 0 after the last one. The
// caller thus knows where Apply has failed or hangs. No other method may run meanwhile.
func (m *Machine) Trace(command func(dems.Op)) { m.trace = command }

// begin records which command of the batch is running. number counts from 1, and begin(0, 0) means that none is. After
// a failure it does nothing, so that Failed still reports the command that has failed.
func (m *Machine) begin(number int, op dems.Op) {
	if m.failure != nil {
		return
	}

	m.executing = number
	if m.trace != nil {
		m.trace(op)
	}
}

// Records estimates how many records an entry can visit outside its commands, for example to raise the feature level.
func (m *Machine) Records() int {
	return m.events.Len() + m.timers.ends.Len() + max(m.tickets.events.Len(), m.customers.Len(), m.contacts.Len())
}

// errOutOfOrder means that Apply was given an index that is not above the last one.
var errOutOfOrder = errors.New("entry out of order")

// errInvariant means that the state contradicts itself.
var errInvariant = errors.New("invariant broken")

// Apply decodes and applies one log entry, as cluster.AppendEntry encodes it. Entries must come in
// increasing index. After an error, which means that the entry cannot be decoded or that an
// invariant is broken, the state is undefined and the node must stop. A rejected command is a
// result, not an error.
//
// A batch that was applied before has no effect and gives its stored results again. A batch of an
// unknown session, or one older than what its session remembers, has no effect and gives no
// results.
func (m *Machine) Apply(index uint64, data []byte) (Applied, error) {
	if err := m.expect(index); err != nil {
		return Applied{}, err
	}
	entry, err := cluster.DecodeEntryInto(m.buffers.commands, data)
	if err != nil {
		m.buffers.commands = nil // it may hold half a batch, and the next decoding needs zeros
		return Applied{}, fmt.Errorf("index %d: %w", index, err)
	}
	if err := m.checkCanApply(index, &entry); err != nil {
		return Applied{}, err
	}

	applied := Applied{Kind: entry.Kind}
	m.beginEntry(index, &entry, &applied)

	switch entry.Kind {
	case cluster.BatchEntry:
		// The results identify the batch as its front end proposed it, so without what the leader has stamped on it.
		m.applyBatch(&entry.Batch, cluster.Unstamped(data), &applied)
		m.buffers.commands = entry.Batch.Commands
		clear(m.buffers.commands)
	case cluster.TimeEntry:
		applied.Refused = m.applyTime(&applied)
	case cluster.VerdictEntry:
		applied.Refused = m.applyVerdict(&entry.Verdict, &applied)
	case cluster.IncidentEntry:
		applied.Refused = m.applyIncident(&entry.Incident, &applied)
	case cluster.ReplacementEntry:
		applied.Refused = m.applyReplacement(&entry.Replacement, &applied)
	case cluster.RestoreEntry:
		m.startFromBackup()
	case cluster.RevocationEntry:
		applied.Refused = m.applyRevocation(entry.Revocation)
	case cluster.ChangeEntry:
		applied.Refused = m.applyChange(&entry.Change, &applied)
	default: // the remaining kinds register a node or a front end
		applied.Refused = m.register(entry.Kind, &entry.Registration)
	}
	return m.finish(applied)
}

// checkCanApply returns an error if this node cannot apply an entry that other nodes can. It must stop then. Merely
// rejecting the entry would leave it with a different state from theirs.
func (m *Machine) checkCanApply(index uint64, entry *cluster.Entry) error {
	// The log of a restored cluster begins with the ID of its backup. This node was restored from another one.
	if entry.Kind == cluster.RestoreEntry && entry.Backup != m.BackupID() {
		return fmt.Errorf("index %d: %w: the log begins with %s, and this state is %s",
			index, errOtherBackup, entry.Backup, m.BackupID())
	}

	// The cluster is raised to a level whose rules this binary does not have.
	if entry.Change.Level > cluster.MaxLevel {
		return fmt.Errorf("index %d raises the level to %d: %w", index, entry.Change.Level, cluster.ErrNewer)
	}
	return nil
}

// beginEntry makes entry the one that is being applied, and takes over what the leader has stamped on it. The stamps
// count even if the entry is then rejected, or is a batch that was applied before.
func (m *Machine) beginEntry(index uint64, entry *cluster.Entry, applied *Applied) {
	m.index = index
	m.timedWork = m.limits.timedWork
	m.timedFacts = 0

	// The salt comes before anything that can issue a ticket, because the ticket's code depends on it.
	if entry.Salt != 0 && feature.Has(m.Level(), feature.Tickets) {
		m.useSalt(entry.Salt)
	}

	// The leader stamps the time only on entries that may depend on it. If the new time opens the sales of an event,
	// its waiting list is served now, so that no command of this entry overtakes those who wait.
	if !entry.Time.IsZero() && feature.Has(m.Level(), feature.BoxOffice) {
		before := m.now
		m.confirm(entry.Time)
		m.openSales(before, applied)
		m.sweepCutoffs(before)
	}
}

// expect returns an error if the machine has failed, or if index is not above that of the last entry.
func (m *Machine) expect(index uint64) error {
	if m.failure != nil {
		return m.failure
	}
	if index <= m.index {
		return fmt.Errorf("index %d after %d: %w", index, m.index, errOutOfOrder)
	}
	return nil
}

// finish ends an entry: it forgets idle customers, seals the history if that is due, and updates the digest.
func (m *Machine) finish(applied Applied) (Applied, error) {
	if m.failure != nil {
		return Applied{}, m.failure
	}

	// Their memory is reused within an entry, but not kept beyond it: it may be large, and may refer to removed events.
	m.pending = pendingFact{}
	m.request = seatRequest{}

	m.forgetIdle()
	m.sealIfFull(&applied)

	// The head of a city may change with every command, so it is hashed only once for the whole entry.
	for i := range m.states {
		if m.states[i].changed {
			m.states[i].seal()
		}
	}
	applied.StateDigest = m.Digest()
	applied.Topology = m.topology.Index
	applied.DiscardsContact = m.discardsContact
	m.discardsContact = false
	return applied, nil
}

// fail records a broken invariant. The entry is still applied to its end, so the rules need no code
// for impossible cases; Apply then returns the error instead of results.
func (m *Machine) fail(format string, arguments ...any) {
	if m.failure == nil {
		m.failure = fmt.Errorf("index %d: %w: %s", m.index, errInvariant, fmt.Sprintf(format, arguments...))
	}
}

// writerOf returns a codec that appends to dst, and is valid until the next call. It is reused because a new codec
// would be allocated on the heap, and each command needs two.
func (m *Machine) writerOf(dst []byte) *cluster.Codec {
	m.buffers.writer = *cluster.NewWriter(dst)
	return &m.buffers.writer
}
