package election

import (
	"errors"
	"io"
	"sync"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// inbox passes the messages of peers to Raft, one at a time, and applies the corrections for incoming messages.
// Only the goroutine of raftTransport.relay uses it.
type inbox struct {
	config     *Config
	raft       *raft.Raft
	log        raft.LogStore
	messages   chan<- raft.RPC // unbuffered, so a send returns only after Raft has finished the previous message
	stopped    <-chan struct{} // closed when Raft has stopped
	guard      guarding
	deposing   *rejection
	installing *installations
	early      *earlyCommit
	patience   *patience
	readers    *sync.WaitGroup // the goroutines of discard
}

// deliver passes message to Raft, or responds in Raft's place.
func (in *inbox) deliver(message raft.RPC) {
	if isAheadOfSender(message.Command) {
		in.discard(message, nil, errLaterTerm)
		return
	}

	if err := in.deposing.check(message.Command); err != nil { // before the entries could be committed early
		in.discard(message, nil, err)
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
		in.admitCandidate(&request.RPCHeader, request.LastLogTerm, request.LastLogIndex)
		in.refuseBarred(&request.RPCHeader, &request.LastLogTerm, &request.LastLogIndex)

	case *raft.RequestPreVoteRequest:
		in.settle() // Raft may be writing a vote, which awaitsOther has to know about
		if in.patience.awaitsOther(cluster.NodeID(request.Addr)) {
			message.Respond(&raft.RequestPreVoteResponse{Term: in.raft.CurrentTerm()}, nil)
			return
		}

		in.admitCandidate(&request.RPCHeader, request.LastLogTerm, request.LastLogIndex)
		in.refuseBarred(&request.RPCHeader, &request.LastLogTerm, &request.LastLogIndex)
		in.forgetStaleLeader()
	}

	in.send(message)
}

// correct rewrites request so that Raft handles it as the Raft paper says.
func (in *inbox) correct(request *raft.AppendEntriesRequest) {
	limitCommitIndex(request) // first, because the next step removes the index that it needs
	in.skipCompactedEntries(request)
}

// deliverSnapshot has Raft install the snapshot in request if this node needs it, and waits until that is done.
func (in *inbox) deliverSnapshot(message raft.RPC, request *raft.InstallSnapshotRequest) {
	if in.skipNeedlessSnapshot(message, request) {
		return
	}

	in.installing.setRunning(true)
	defer in.installing.setRunning(false)
	in.send(message)
	in.settle() // the next request must be checked against the log and the voters that the snapshot leaves
}

// discard responds to message with answer and refusal, without passing it to Raft. The data of a snapshot has to be
// read from the connection first. That can take long, so it happens on another goroutine.
func (in *inbox) discard(message raft.RPC, answer any, refusal error) {
	in.readers.Go(func() {
		var err error
		if message.Reader != nil {
			_, err = io.Copy(io.Discard, message.Reader)
		}
		message.Respond(answer, errors.Join(refusal, err))
	})
}

// settle waits until Raft has finished all earlier messages. It sends a message without a command, which Raft
// rejects without logging anything.
func (in *inbox) settle() { in.ask(nil) }

// ask passes request to Raft and returns the response, or nil if Raft has stopped.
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

// send passes message to Raft, unless Raft has stopped.
func (in *inbox) send(message raft.RPC) {
	select {
	case in.messages <- message:
	case <-in.stopped: // the transport is closed, so the sender gets an error
	}
}

// lastIndexOf returns the index of the last entry in request or, if it has none, that of its previous entry.
func lastIndexOf(request *raft.AppendEntriesRequest) uint64 {
	return request.PrevLogEntry + uint64(len(request.Entries))
}
