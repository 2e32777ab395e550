package election

import (
	"errors"
	"io"
	"slices"
	"sync"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// inbox hands the messages of peers to Raft, one at a time. It corrects those that hashicorp/raft
// mishandles, and lets it commit early.
type inbox struct {
	raft     *raft.Raft
	log      raft.LogStore
	messages chan<- raft.RPC // unbuffered: Raft takes a message when it has finished the one before
	stopped  <-chan struct{}
	misled   func() bool
	guard    guarding
	early    *earlyCommit
	patience *patience
	readers  *sync.WaitGroup // goroutines that discard snapshots
}

// deliver hands a message to Raft.
func (in *inbox) deliver(message raft.RPC) {
	if isAheadOfSender(message.Command) {
		in.discard(message, nil, errLaterTerm)
		return
	}

	if err := in.guard.check(message.Command, in.raft); err != nil {
		in.discard(message, nil, err)
		return
	}

	switch request := message.Command.(type) {
	case *raft.AppendEntriesRequest:
		in.correct(request)
		in.early.extend(request)

	case *raft.InstallSnapshotRequest:
		in.deliverSnapshot(message, request)
		return

	case *raft.RequestVoteRequest:
		in.introduce(&request.RPCHeader, request.LastLogTerm, request.LastLogIndex)

	case *raft.RequestPreVoteRequest:
		in.settle() // Raft may be writing a vote
		if in.patience.awaitsOther(cluster.NodeID(request.Addr)) {
			message.Respond(&raft.RequestPreVoteResponse{Term: in.raft.CurrentTerm()}, nil)
			return
		}

		in.introduce(&request.RPCHeader, request.LastLogTerm, request.LastLogIndex)

		// A late heartbeat can leave a candidate with the name of a leader that is gone. It would
		// then vote for nobody else, for ever if its own log is too old to win. A new campaign
		// forgets the name.
		if in.misled() {
			in.send(campaignMessage(raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}))
		}
	}

	in.send(message)
}

// introduce has Raft consider a candidate with a newer log, which may have become a voter in entries
// that this node lacks. Raft uses the ID only to refuse unknown candidates, and votes for the address.
func (in *inbox) introduce(candidate *raft.RPCHeader, lastTerm, lastIndex uint64) {
	var last raft.Log
	index := in.raft.LastIndex()
	isLogged := in.log.GetLog(index, &last) == nil // else it is in a snapshot, and committed
	if lastTerm < last.Term || lastIndex <= index && (!isLogged || lastTerm == last.Term) {
		return
	}

	for _, server := range in.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			candidate.ID = []byte(server.ID)
		}
	}
}

var errLaterTerm = errors.New("the data is of a later term than its sender, who no longer leads")

// isAheadOfSender reports whether a request has data of a later term than its own. A deposed leader
// of version 0.1.0 sends such requests. This node would store data of a term that it does not know.
func isAheadOfSender(command any) bool {
	switch request := command.(type) {
	case *raft.AppendEntriesRequest:
		return slices.ContainsFunc(request.Entries, func(entry *raft.Log) bool { return entry.Term > request.Term })
	case *raft.InstallSnapshotRequest:
		return request.LastLogTerm > request.Term
	}
	return false
}

// correct rewrites a request so that Raft treats it as the Raft paper says.
func (in *inbox) correct(request *raft.AppendEntriesRequest) {
	// A request proves that the logs match up to its last entry. Raft would commit up to the end of
	// this node's log, whose later entries may come from a deposed leader.
	last := request.PrevLogEntry + uint64(len(request.Entries))
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, last)

	applied := in.raft.AppliedIndex()
	if request.PrevLogEntry > applied || in.knowsTermOf(request.PrevLogEntry) {
		return
	}

	// The previous entry is in a snapshot. Raft looks for it in the log only, and would refuse the
	// leader for ever. Applied entries are committed, so the leader has the same ones and no check
	// is needed. Raft still refuses a leader of an earlier term.
	request.Entries = request.Entries[min(applied, last)-request.PrevLogEntry:]
	request.PrevLogEntry, request.PrevLogTerm = 0, 0
	if last <= applied {
		request.LeaderCommitIndex = 0
	}
}

// knowsTermOf reports whether Raft can look up the term of an entry.
func (in *inbox) knowsTermOf(index uint64) bool {
	if index == 0 {
		return false
	}
	return index == in.raft.LastIndex() || !errors.Is(in.log.GetLog(index, new(raft.Log)), raft.ErrLogNotFound)
}

// deliverSnapshot has Raft install a snapshot, unless this node has its last entry already. Raft
// would set the state back, and forget the configurations that follow the snapshot in its log.
func (in *inbox) deliverSnapshot(message raft.RPC, request *raft.InstallSnapshotRequest) {
	in.settle()

	probe := &raft.AppendEntriesRequest{
		RPCHeader: request.RPCHeader, Term: request.Term, LeaderCommitIndex: request.LastLogIndex,
		PrevLogEntry: request.LastLogIndex, PrevLogTerm: request.LastLogTerm,
	}
	in.correct(probe)
	answer, ok := in.ask(probe).(*raft.AppendEntriesResponse)

	if ok && answer.Success {
		in.discard(message, &raft.InstallSnapshotResponse{Term: answer.Term, Success: true}, nil)
		return
	}

	in.send(message)
	in.settle() // the next request is judged by the log and the voters that the snapshot leaves
}

// discard answers a message that Raft does not get. Its snapshot has to be read first, which may
// take long.
func (in *inbox) discard(message raft.RPC, answer any, refusal error) {
	in.readers.Go(func() {
		var err error
		if message.Reader != nil {
			_, err = io.Copy(io.Discard, message.Reader)
		}
		message.Respond(answer, errors.Join(refusal, err))
	})
}

// settle waits until Raft has finished all earlier messages. Raft refuses an empty one silently.
func (in *inbox) settle() { in.ask(nil) }

// ask returns Raft's answer to a request, or nil.
func (in *inbox) ask(request any) any {
	answers := make(chan raft.RPCResponse, 1)
	in.send(raft.RPC{Command: request, RespChan: answers})

	select {
	case answer := <-answers:
		return answer.Response
	case <-in.stopped:
		return nil
	}
}

func (in *inbox) send(message raft.RPC) {
	select {
	case in.messages <- message:
	case <-in.stopped: // the end of the transport tells the sender
	}
}
