package node

import (
	"context"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"dems/cluster"
	"dems/fsm"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// Raft returns the node's Raft, so that tests can bypass the node's own checks.
func (n *Node) Raft() *raft.Raft {
	if member := n.raft.Member(); member != nil {
		return unexportedField[*raft.Raft](member, "raft")
	}
	return nil
}

// unexportedField returns an unexported field of of. names is the path of field names that leads to it.
func unexportedField[T any](of any, names ...string) T {
	value := reflect.ValueOf(of)
	for _, name := range names {
		value = value.Elem().FieldByName(name)
	}
	return *(*T)(unsafe.Pointer(value.UnsafeAddr()))
}

// Damage changes the state in memory as a faulty memory module would, bypassing the state machine's methods. It
// increments a version number in the first city, Montreal, so that the state no longer matches its digest.
func (n *Node) Damage() {
	mu := (*sync.RWMutex)(unsafe.Pointer(reflect.ValueOf(n.state).Elem().FieldByName("mu").UnsafeAddr()))
	mu.Lock()
	defer mu.Unlock()
	city := reflect.ValueOf(unexportedField[*fsm.Machine](n.state, "machine")).Elem().FieldByName("states").Index(0)
	version := city.FieldByName("eventIndexes").Index(0).Elem().FieldByName("membership")
	*(*uint64)(unsafe.Pointer(version.UnsafeAddr()))++
}

// Confirm asks the voters of the node's configuration about another node's state.
func (n *Node) Confirm(ctx context.Context, atMost time.Duration, index uint64, digest cluster.Digest) error {
	return n.manager.Confirm(ctx, atMost, n.state.Configuration().Members, index, digest, false)
}

// ConfirmOwn is like Confirm, for the node's own state.
func (n *Node) ConfirmOwn(ctx context.Context, atMost time.Duration, index uint64, digest cluster.Digest) error {
	return n.manager.Confirm(ctx, atMost, n.state.Configuration().Members, index, digest, true)
}

// Campaign makes the node campaign, as it does when the leader does not respond. It returns false if the node is not a
// follower.
func (n *Node) Campaign(ctx context.Context) bool {
	if n.Raft().State() != raft.Follower {
		return false
	}
	// TimeoutNow is the message with which a leader tells its successor to start an election immediately.
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	select {
	case unexportedField[chan raft.RPC](n.raft.Member(), "transport", "messages") <- raft.RPC{
		Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: make(chan raft.RPCResponse, 1),
	}:
		return true
	case <-ctx.Done():
		return false
	}
}

// HangDisk makes every later write to the Raft log wait until the channel is closed. It wraps the function through
// which bbolt writes to its file.
func (n *Node) HangDisk(until <-chan struct{}) error {
	db := unexportedField[*bbolt.DB](n.folder.Log, "bolt", "conn")
	writing, err := db.Begin(true) // excludes all other users of writeAt
	if err != nil {
		return err
	}
	field := reflect.ValueOf(db).Elem().FieldByName("ops").FieldByName("writeAt")
	writeAt := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*func([]byte, int64) (int, error))
	write := *writeAt
	*writeAt = func(data []byte, offset int64) (int, error) {
		<-until
		return write(data, offset)
	}
	return writing.Rollback()
}
