package frontend

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// instantNode is one of three nodes that reply immediately, with the same result for every command. They decode entries,
// as real nodes do, but apply nothing. So the benchmarks measure only the front end.
type instantNode struct {
	unusedCalls
	id     cluster.NodeID
	votes  *instantVotes
	result []byte
}

// instantVotes passes the votes on to the front end.
type instantVotes struct {
	mu        sync.Mutex
	index     uint64
	listeners map[cluster.NodeID]func([]cluster.Vote) error
}

func (r *instantNode) Propose(_ context.Context, data []byte) (batchReply, error) {
	entry, err := cluster.DecodeEntry(data)
	if err != nil {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.BadRequest, Err: err}
	}
	v := r.votes
	v.mu.Lock()
	defer v.mu.Unlock()
	v.index++
	if entry.Kind != cluster.BatchEntry {
		return batchReply{}, nil
	}
	results := make([]dems.Result, len(entry.Batch.Commands))
	for i := range results {
		results[i] = dems.Result{Outcome: dems.Booked, Sequence: v.index, Booking: testEvent(1),
			Customer: testCustomer(1)}
	}
	reply := cluster.BatchReply{Results: cluster.AppendExecuted(nil, results, cluster.DigestOf(data))}
	reply.Vote = cluster.Vote{
		Index: v.index, Session: entry.Batch.Session, Batch: entry.Batch.Number,
		Results: cluster.DigestOf(reply.Results),
	}
	for id, receive := range v.listeners {
		reply.Vote.Node = id
		if err := receive([]cluster.Vote{reply.Vote}); err != nil {
			return batchReply{}, err
		}
	}
	reply.Vote.Node = r.id
	return reply, nil
}

func (r *instantNode) Query(_ context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	reply := cluster.QueryReply{Node: r.id, Applied: batch.MinIndex,
		Answers: make([]cluster.Answer, len(batch.Queries))}
	for i := range reply.Answers {
		reply.Answers[i].Result = r.result
	}
	return reply, nil
}

func (r *instantNode) Votes(ctx context.Context, _ uint64, receive func([]cluster.Vote) error) error {
	r.votes.mu.Lock()
	r.votes.listeners[r.id] = receive
	r.votes.mu.Unlock()
	<-ctx.Done()
	return ctx.Err()
}

func (r *instantNode) Results(context.Context, uint64, uint64) (batchReply, error) {
	return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotReady}
}

func (r *instantNode) Status(context.Context) (cluster.NodeStatus, error) {
	status := cluster.NodeStatus{ID: r.id, Ready: true, Leader: "n1", Term: 1, Configuration: 1}
	status.Topology.Level = cluster.Floor
	for i := range 3 {
		id := fmt.Sprint("n", i+1)
		status.Members = append(status.Members, cluster.Member{ID: cluster.NodeID(id), Address: id,
			Suffrage: cluster.Voter})
	}
	return status, nil
}

func (r *instantNode) CityLog(context.Context, dems.City, uint64, int) (cluster.CityLogPage, error) {
	return cluster.CityLogPage{}, nil
}

func (r *instantNode) Suspect(context.Context, cluster.Suspicion) (cluster.Opinion, error) {
	return cluster.Opinion{}, nil
}

// startInstant runs a front end on instant nodes until the benchmark ends.
func startInstant(b *testing.B) *Core {
	votes := &instantVotes{listeners: map[cluster.NodeID]func([]cluster.Vote) error{}}
	result := cluster.AppendResults(nil, []dems.Result{{Event: dems.EventView{Key: testEvent(1), Capacity: 5}}})
	core, err := NewCore(Config{ID: "fe1", Nodes: []string{"n1", "n2", "n3"}, Logger: slog.New(slog.DiscardHandler),
		Dial: func(address string) NodeClient {
			return &instantNode{id: cluster.NodeID(address), votes: votes, result: result}
		}})
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { core.Run(ctx) })
	b.Cleanup(func() {
		cancel()
		running.Wait()
	})
	// Wait until the front end has subscribed to the votes of all three nodes.
	for listening := 0; listening < 3; time.Sleep(time.Millisecond) {
		votes.mu.Lock()
		listening = len(votes.listeners)
		votes.mu.Unlock()
	}
	return core
}

// inParallel spreads the iterations of a benchmark over some goroutines.
func inParallel(b *testing.B, goroutines int, request func(ctx context.Context) error) {
	b.ReportAllocs()
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	var group sync.WaitGroup
	b.ResetTimer()
	for i := range goroutines {
		group.Go(func() {
			for range (b.N + i) / goroutines { // these shares add up to b.N
				if err := request(ctx); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
}

func BenchmarkDo(b *testing.B) {
	for _, goroutines := range []int{1, 64, 1024} {
		b.Run(fmt.Sprint(goroutines), func(b *testing.B) {
			core := startInstant(b)
			inParallel(b, goroutines, func(ctx context.Context) error {
				_, err := core.Do(ctx, book(1, 1))
				return err
			})
		})
	}
}

func BenchmarkRead(b *testing.B) {
	for _, goroutines := range []int{1, 64, 1024} {
		b.Run(fmt.Sprint(goroutines), func(b *testing.B) {
			core := startInstant(b)
			inParallel(b, goroutines, func(ctx context.Context) error {
				_, err := core.Read(ctx, getEvent(1))
				return err
			})
		})
	}
}
