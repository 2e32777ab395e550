package simulation

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/fsm"
	"dems/node"
	"dems/quorum"
)

// history records a run: the entries that nodes applied, and the answers to clients.
type history struct {
	start  time.Time
	logger *slog.Logger
	voters atomic.Int64 // at present

	mu       sync.Mutex
	entries  map[uint64]*entry // by index
	last     uint64            // the last index that any node has applied
	present  *fsm.Machine      // the state at that index
	answers  []answer
	listings []listing
	highest  uint64                       // sequence of an answer
	wrong    map[cluster.Incarnation]bool // incarnations with an injected fault
	removals []removal
	gone     map[cluster.Incarnation]bool // incarnations that were emptied
	copies   map[cluster.NodeID]logCopy
	closed   bool               // the cluster has ended
	healthy  cluster.NodeStatus // of a node, when all were last healthy and equal
	problem  error              // the first one found during the run

	sent    map[string]time.Time   // when each key was first sent
	records map[dems.City][][]byte // the city logs
	pages   []page
	exports []export

	// hasOwnType says that the programme's type has been added. Before that, REST would refuse the type
	// without asking the log.
	hasOwnType atomic.Bool
	hasPlan    atomic.Bool // the shop's plan exists
}

// state is the digest of a node's state.
type state struct {
	incarnation cluster.Incarnation
	digest      cluster.Digest
}

// entry is an entry of the log, and the states of the nodes after it. Restarted nodes apply entries
// again.
type entry struct {
	node.AppliedEntry
	at     time.Time
	states map[state]bool
}

func (e *entry) applyTo(machine *fsm.Machine) (fsm.Applied, error) {
	if e.Data == nil {
		return machine.ApplyConfiguration(e.Index, e.Appended, e.Members)
	}
	if e.Refusal.Index != 0 {
		return machine.ApplyRefusing(e.Refusal, e.Data)
	}
	return machine.Apply(e.Index, e.Data)
}

// answer is a definite answer to a client.
type answer struct {
	command dems.Command
	reply   frontend.Reply
	floor   uint64 // the highest index of an answer that arrived before the request was sent
	applied uint64 // the last index that any node had applied when it arrived
	at      time.Time
}

// removal is the end of an incarnation, whose folder is emptied.
type removal struct {
	incarnation cluster.Incarnation
	known       uint64 // the last index that any node had applied at that time
}

func newHistory(logger *slog.Logger) *history {
	return &history{
		start: time.Now(), entries: make(map[uint64]*entry), wrong: make(map[cluster.Incarnation]bool),
		gone: make(map[cluster.Incarnation]bool), copies: make(map[cluster.NodeID]logCopy),
		present: fsm.New(dems.DefaultCities()), logger: logger,
		sent: make(map[string]time.Time), records: make(map[dems.City][][]byte),
	}
}

// applied records that a node has applied an entry.
func (h *history) applied(id cluster.NodeID, got node.AppliedEntry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	known := h.entries[got.Index]
	if known == nil {
		known = &entry{AppliedEntry: got, at: time.Now(), states: make(map[state]bool)}
		h.entries[got.Index] = known
		h.last = max(h.last, got.Index)
		h.advanceLocked(known)
	}
	isSame := bytes.Equal(known.Data, got.Data) && slices.Equal(known.Members, got.Members) &&
		known.Appended.Equal(got.Appended) && known.Refusal == got.Refusal
	h.copiedLocked(id, got.Index, isSame)
	if h.problem == nil && !isSame {
		h.problem = h.errorf(time.Now(), "%s has applied another entry at %d than others", id, got.Index)
	}
	known.states[state{cluster.Incarnation{Node: id, Number: got.Incarnation}, got.State}] = true
}

// advanceLocked applies a new entry to the present state, and traces its changes.
func (h *history) advanceLocked(e *entry) {
	applied, _ := e.applyTo(h.present) // check reports the error
	h.renderLocked(&applied)
	if e.Data == nil {
		h.voters.Store(int64(len(quorum.VotersOf(e.Members))))
	}

	for _, incident := range applied.Incidents {
		if incident.Kind == cluster.ChangeIncident {
			h.logger.Info("the log has a change", "index", e.Index, "node", incident.Node, "detail", incident.Detail)
		}
	}
}

// roster returns the members and the topology after the last entry, or none once the cluster has ended.
func (h *history) roster() quorum.Roster {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.closed {
		return quorum.Roster{}
	}
	return rosterOf(h.present)
}

// answered records a client's answer.
func (h *history) answered(got answer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	got.applied = h.last
	h.answers = append(h.answers, got)
	h.highest = max(h.highest, got.reply.Sequence)
}

// acknowledged returns the highest index of an answer.
func (h *history) acknowledged() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.highest
}

// markWrong records that an incarnation may be wrong from now on.
func (h *history) markWrong(incarnation cluster.Incarnation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wrong[incarnation] = true
}

// wasWrong reports whether markWrong was called for an incarnation.
func (h *history) wasWrong(incarnation cluster.Incarnation) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wrong[incarnation]
}

// emptied records that a node's folder is about to be emptied. If this happens to an incarnation
// twice, emptied blocks for a while, because the node would repeat it without end.
func (h *history) emptied(replaced *node.Replaced) {
	emptied := cluster.Incarnation{Node: replaced.Removal.ID, Number: replaced.Removal.Incarnation}
	h.mu.Lock()
	again := h.gone[emptied]
	h.gone[emptied] = true
	if again && h.problem == nil {
		h.problem = h.errorf(time.Now(), "%v is emptied twice", emptied)
	}
	if !h.closed {
		h.deletedLocked(emptied.Node)
		h.removals = append(h.removals, removal{emptied, h.last})
	}
	h.mu.Unlock()
	if again {
		time.Sleep(time.Second)
	}
}

// found returns the first problem that was found during the run, or nil.
func (h *history) found() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.problem
}

// fail records a problem that was found during the run.
func (h *history) fail(format string, arguments ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.problem == nil {
		h.problem = h.errorf(time.Now(), format, arguments...)
	}
}

// lastBatch returns the last batch of a correct front end that any node has applied, the zero Batch if there is none.
func (h *history) lastBatch() cluster.Batch {
	h.mu.Lock()
	defer h.mu.Unlock()
	for index := h.last; index > 0; index-- {
		if known := h.entries[index]; known != nil {
			entry, err := cluster.DecodeEntry(known.Data)
			isHostile := entry.Batch.Session == hostileSession || entry.Batch.Session == unknownSession
			if err == nil && entry.Kind == cluster.BatchEntry && !isHostile {
				return entry.Batch
			}
		}
	}
	return cluster.Batch{}
}

// settled records the status of one node when all are healthy and equal.
func (h *history) settled(status cluster.NodeStatus) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		h.healthy = status
	}
}

// errorf returns an error of a check, with its virtual time.
func (h *history) errorf(at time.Time, format string, arguments ...any) error {
	return fmt.Errorf("at %.3fs: %s", at.Sub(h.start).Seconds(), fmt.Sprintf(format, arguments...))
}
