package rollback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// compareTimeout is how long a node tries to compare histories before its data is overwritten by the leader's
	// snapshot, or moved to replaced/. It cannot wait forever, because the leader's current address may be known only
	// from the very snapshot that is waiting.
	compareTimeout = 2 * time.Second
	// retryPause is the pause between two attempts to compare histories.
	retryPause = 50 * time.Millisecond
)

var errApart = errors.New("the node is not participating in Raft, because a majority has a different history")

// Node is what a Guard needs from the node that it runs in.
type Node interface {
	Voters() quorum.Voters
	Peer(id cluster.NodeID) lineage.Peer // nil if the node is unknown
	Leader() cluster.NodeID              // "" if none is known
	Term() uint64
	// IsConfirmed reports whether a majority has had the node's current state.
	IsConfirmed(ctx context.Context) bool
}

// Config connects a Guard with its node.
type Config struct {
	Dir       string
	Self      cluster.Incarnation
	Backup    cluster.BackupID
	Committed *Committed
	Node      Node
	Logger    *slog.Logger
	Work      context.Context // done when the node is stopping
	Fail      func(error)     // is called when the note cannot be written
}

// Guard keeps Raft from overwriting a node's committed entries unnoticed. Those entries are the node's "history", and
// its lineage lists their terms. A Note is a file that keeps the data from being deleted automatically.
//
// Guard is safe for concurrent use. It has three states:
//
//	state   begins when                               Raft messages
//	normal  the node starts without a Note, or a      are accepted, unless they contradict the
//	        majority confirms its state (clearNote)   committed entries
//	noted   a leader contradicts the committed        as above; a Note now protects the data
//	        entries
//	apart   a majority contradicts them               are all rejected, and none are sent
//
// One leader is not enough to make a node leave Raft, because that leader may itself be the node that was rolled back.
type Guard struct {
	config  Config
	apart   atomic.Bool          // the node has left Raft
	note    atomic.Pointer[Note] // nil in the normal state
	noting  chan struct{}        // a lock: holds an element while the note's file is written or deleted
	compare wait.Signal          // wakes Run when a leader's request was rejected
}

// NewGuard returns a Guard for the data directory config.Dir. It loads a Note that an earlier process has left there.
func NewGuard(config Config) *Guard {
	g := &Guard{config: config, noting: make(chan struct{}, 1), compare: wait.NewSignal()}
	if note, found := ReadNote(config.Dir); found && note.IsOf(config.Self.Number) {
		g.note.Store(&note)
	}
	if lost := config.Committed.Lost(); lost.Last > 0 {
		config.Logger.Warn("raft.db has lost entries that this node has applied, so it waits for a leader that has them; "+
			"if no node has, see demsd recover --help", "folder", config.Dir, "applied", lost.Last)
	}
	return g
}

// Note returns the note about the node's current data, or nil if no conflict is known.
func (g *Guard) Note() *Note { return g.note.Load() }

// Apart returns an error while the node stays out of Raft, because a majority has a different history.
func (g *Guard) Apart() error {
	if g.apart.Load() {
		return errApart
	}
	return nil
}

// CheckCandidate returns an error if a candidate whose log ends with term and index lacks entries that this node has
// applied, but has since lost from its Raft log. The node thus votes as if it still had them. Otherwise it could form a
// majority with a peer that never received them, and elect a leader without them.
func (g *Guard) CheckCandidate(term, index uint64) error {
	if lost := g.config.Committed.Lost(); isBefore(term, index, lost) {
		return fmt.Errorf("the candidate lacks committed entries up to %d, which the raft.db of %s has lost", lost.Last,
			g.config.Self.Node)
	}
	return nil
}

// CheckEntries returns an error if request contradicts entries that this node knows to be committed. applied is Raft's
// applied index.
//
// Call it only if the request's term is at least the node's current term. Raft guarantees only for such a leader that
// it has all committed entries, so an outdated leader may differ without any rollback.
func (g *Guard) CheckEntries(request *raft.AppendEntriesRequest, applied uint64) error {
	g.addApplied(request.Term, applied)
	previous, end := request.PrevLogEntry, g.config.Committed.End()
	isHeartbeat := previous == 0 && len(request.Entries) == 0
	continues := previous == end.Last && request.PrevLogTerm == end.Term
	isBeyond := previous > end.Last && request.PrevLogTerm >= end.Term // Raft's own consistency check covers this
	if isHeartbeat || continues || isBeyond {
		return nil
	}

	if index, found := g.config.Committed.Lineage().Contradicts(lineageOf(request)); found {
		return g.refuse(request.RPCHeader, index)
	}

	// Equal terms are not always enough. A leader that is resumed from a snapshot of its virtual machine's memory
	// continues in the same term, and appends different entries. So the contents are compared too.
	for _, entry := range request.Entries {
		var own raft.Log
		if entry.Index > end.Last || g.config.Committed.log.GetLog(entry.Index, &own) != nil {
			continue
		}
		if own.Term != entry.Term || own.Type != entry.Type || !bytes.Equal(own.Data, entry.Data) {
			return g.refuse(request.RPCHeader, entry.Index)
		}
	}
	return nil
}

// addApplied extends the lineage to applied, Raft's applied index, before a request from the leader of a later term is
// checked. The lineage normally ends at the last entry that the state machine has seen, which excludes no-ops and
// barriers. But those are committed too, and Raft would never apply other entries that replaced them.
func (g *Guard) addApplied(term, applied uint64) {
	committed := g.config.Committed
	if end := committed.End(); term <= end.Term || applied <= end.Last {
		return
	}

	var entry raft.Log
	if committed.log.GetLog(applied, &entry) == nil {
		committed.Add(entry.Index, entry.Term)
	}
}

// lineageOf returns the part of the leader's lineage that request reveals: its entries, and the one before them.
func lineageOf(request *raft.AppendEntriesRequest) (shown lineage.Lineage) {
	if previous := request.PrevLogEntry; previous > 0 {
		shown = append(shown, lineage.Span{Term: request.PrevLogTerm, First: previous, Last: previous})
	}

	for _, entry := range request.Entries {
		if len(shown) == 0 || shown.End().Term != entry.Term {
			shown = append(shown, lineage.Span{Term: entry.Term, First: entry.Index, Began: termStartTime(entry)})
		}
		shown[len(shown)-1].Last = entry.Index
	}
	return shown
}

// CheckSnapshot is CheckEntries for a snapshot. A snapshot reveals only the term of its last entry, so the guard also
// asks the sender for its lineage. If the sender does not respond within compareTimeout, the snapshot is accepted.
func (g *Guard) CheckSnapshot(request *raft.InstallSnapshotRequest, applied uint64) error {
	g.addApplied(request.Term, applied)
	own := g.config.Committed.Lineage()
	if len(own) == 0 {
		return nil
	}

	last := lineage.Lineage{{Term: request.LastLogTerm, First: request.LastLogIndex, Last: request.LastLogIndex}}
	if index, found := own.Contradicts(last); found {
		return g.refuse(request.RPCHeader, index)
	}

	ctx, cancel := context.WithTimeout(g.config.Work, compareTimeout)
	defer cancel()

	sender := cluster.NodeID(request.Addr)
	theirs := g.answerOf(ctx, sender)
	for !theirs.answered && wait.For(ctx, retryPause) {
		theirs = g.answerOf(ctx, sender)
	}
	if index, found := own.Contradicts(theirs.committed); found {
		return g.refuse(request.RPCHeader, index)
	}
	return errors.Join(g.Apart(), g.config.Work.Err())
}

// refuse handles a request from leader that conflicts with the committed entry at index. It writes the Note, wakes Run
// to ask the other voters, and returns the error for the request.
func (g *Guard) refuse(leader raft.RPCHeader, index uint64) error {
	g.createNote(index, []cluster.NodeID{cluster.NodeID(leader.Addr)})
	g.compare.Set()
	return fmt.Errorf("%s has committed a different entry at index %d: data directories were rolled back to an "+
		"earlier moment",
		g.config.Self.Node, index)
}

// createNote writes the Note, unless there already is one. differs is an index at which the nodes in others have a
// different entry.
func (g *Guard) createNote(differs uint64, others []cluster.NodeID) {
	g.noting <- struct{}{}
	defer func() { <-g.noting }()
	if g.note.Load() != nil {
		return
	}

	note := Note{
		Incarnation: g.config.Self.Number, Found: time.Now().UTC().Truncate(time.Millisecond),
		Differs: differs, Committed: g.config.Committed.End().Last,
	}
	if err := writeNote(g.config.Dir, note); err != nil {
		g.config.Fail(err)
		return
	}
	g.note.Store(&note)
	g.config.Logger.Error("other nodes contradict entries that this node knows to be committed: data directories were "+
		"rolled back to an earlier moment; this node keeps its data, which demsd recover can read",
		"nodes", others, "differs", differs, "committed", note.Committed)
}

// clearNote deletes the Note once the node has committed additional entries, and a majority confirms its state. The
// cluster has then continued with this node's history, so its data needs no special protection.
func (g *Guard) clearNote(ctx context.Context) {
	note := g.note.Load()
	if note == nil || g.config.Committed.End().Last <= note.Committed || !g.config.Node.IsConfirmed(ctx) {
		return
	}

	g.noting <- struct{}{}
	defer func() { <-g.noting }()
	if err := RemoveNote(g.config.Dir); err != nil {
		g.config.Fail(err)
		return
	}
	g.note.Store(nil)
	g.config.Logger.Info("the majority has the same history as this node again")
}
