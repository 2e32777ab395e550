package frontend

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/frontend/internal/backups"
	"dems/frontend/internal/members"
)

// A front end asks one node after another for a backup: first the followers n2 and n3, then the leader n1. The follower
// that provided the last backup is asked after the other one. Part 0 of a backup has only its index and state digest,
// which a majority has to confirm. The later parts have the data.

// StateAt implements cluster.Replica.
func (r *fakeReplica) StateAt(ctx context.Context, index uint64) (digest cluster.Digest, err error) {
	var alter func(uint64, *cluster.Digest)
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		alter = n.lies.stateAt
		if index == 0 || index > uint64(len(n.states)) {
			return true, &cluster.ReplicaError{Kind: cluster.NotReady}
		}
		digest = n.states[index-1]
		return true, nil
	})
	if err == nil && alter != nil {
		alter(index, &digest)
	}
	return digest, err
}

// Backup implements cluster.Replica.
func (r *fakeReplica) Backup(ctx context.Context, minIndex uint64, receive func(cluster.BackupPart) error) error {
	parts := []cluster.BackupPart{{}}
	var alter func(int, *cluster.BackupPart) error
	err := r.call(ctx, func(n *fakeNode) (bool, error) {
		if n.machine.Index() < minIndex && !n.lies.inventsBackups {
			return false, nil
		}
		n.backups++
		alter = n.lies.part
		snapshot := n.machine.Snapshot()
		parts[0].ID = snapshot.BackupID()
		w, err := backup.NewWriter(partWriter{&parts}, backup.HeadOf(snapshot))
		if err != nil {
			return true, err
		}
		if _, err := snapshot.WriteTo(w.State()); err != nil {
			return true, err
		}
		for _, named := range dems.DefaultCities() {
			if err := w.Records(named.City, bytes.Join(n.records[named.City], nil)); err != nil {
				return true, err
			}
		}
		return true, w.Close()
	})
	for number := 0; err == nil && number < len(parts); number++ {
		if alter != nil {
			if err := alter(number, &parts[number]); err != nil {
				return err
			}
		}
		err = receive(parts[number])
	}
	return err
}

// partWriter sends each write as one part of a backup.
type partWriter struct{ parts *[]cluster.BackupPart }

func (w partWriter) Write(data []byte) (int, error) {
	*w.parts = append(*w.parts, cluster.BackupPart{Data: bytes.Clone(data)})
	return len(data), nil
}

func (h *harness) requestBackup() (info Backup, data []byte, err error) {
	var out bytes.Buffer
	err = h.core.Backup(context.Background(), func(b Backup) (io.Writer, error) {
		info = b
		return &out, nil
	})
	return info, out.Bytes(), err
}

// wantBackupFrom asks for a backup. It has to be complete, confirmed by a majority, and come from one of providers.
func (h *harness) wantBackupFrom(providers ...cluster.NodeID) Backup {
	h.t.Helper()
	const agreeing = 2 // the front end stops counting at a majority of the three nodes
	info, data, err := h.requestBackup()
	if err != nil {
		h.t.Fatal(err)
	}
	head, _, err := backup.Verify(bytes.NewReader(data))
	if err != nil || head.ID != info.ID {
		h.t.Fatalf("%+v: %+v, %v", info, head, err)
	}
	isFromProvider := false
	for _, id := range providers {
		isFromProvider = isFromProvider || info.Node == id
	}
	if !isFromProvider || info.Agreeing != agreeing || info.Asked != len(h.fake.members) {
		h.t.Errorf("%+v, want %d votes and a backup of %v", info, agreeing, providers)
	}
	return info
}

func (h *harness) wantNoBackup(code dems.Code, within time.Duration) {
	h.t.Helper()
	started := time.Now()
	_, data, err := h.requestBackup()
	if dems.CodeOf(err) != code || len(data) > 0 {
		h.t.Errorf("%v after %d bytes, want %v", err, len(data), code)
	}
	if took := time.Since(started); took > within {
		h.t.Errorf("it took %v", took)
	}
}

func TestBackupIsConfirmedByAMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		reply := h.mustSucceed(book(1, 1), immediately)
		info := h.wantBackupFrom("n2", "n3")
		if info.ID.Index < reply.Sequence || info.ID.Digest != h.node(1).machine.Digest() {
			t.Errorf("%+v", info)
		}
	})
}

// The nodes that are asked first are wrong in various ways, so the backup comes from another one.
func TestBackupOfWrongNodes(t *testing.T) {
	for name, wrong := range map[string]lies{
		"of another state": {part: func(number int, part *cluster.BackupPart) error {
			if part.ID.Digest[0]++; number > 0 {
				panic("the front end reads the data of a backup that no majority has confirmed")
			}
			return nil
		}},
		"of another index": {part: func(number int, part *cluster.BackupPart) error {
			part.ID.Index--
			return nil
		}},
		"that does not know its state": {part: func(number int, part *cluster.BackupPart) error {
			if number > 0 {
				return &cluster.ReplicaError{Kind: cluster.NotReady, Err: errors.New("its records give another digest")}
			}
			return nil
		}},
		"that gives none": {part: func(int, *cluster.BackupPart) error {
			return &cluster.ReplicaError{Kind: cluster.BadRequest}
		}},
		"that gives nothing of it": {part: func(number int, _ *cluster.BackupPart) error {
			if number > 0 {
				return errors.New("gone")
			}
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.mustSucceed(addEvent(1, 5), immediately)
				h.fake.setLies(h.node(2), wrong)
				h.wantBackupFrom("n3")
				h.fake.setLies(h.node(3), wrong)
				h.wantBackupFrom("n1")
				h.fake.setLies(h.node(1), wrong)
				code := dems.Unavailable
				if name == "of another state" {
					code = dems.NoMajority
				}
				h.wantNoBackup(code, time.Second)
			})
		})
	}
}

// Two of three nodes report states that differ from the backup's.
func TestUnconfirmedBackup(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		for number := 1; number <= 2; number++ {
			h.fake.setLies(h.node(number), lies{stateAt: func(_ uint64, digest *cluster.Digest) { digest[number]++ }})
		}
		h.wantNoBackup(dems.NoMajority, time.Second)
		h.fake.setLies(h.node(1), lies{})
		h.wantBackupFrom("n2", "n3") // n2 reports another state than its own backup has, but the others confirm it
	})
}

func TestBackupNeedsAMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), dead)
		h.wantBackupFrom("n1", "n3")
		h.fake.setReach(h.node(3), hanging)
		h.wantNoBackup(dems.Unavailable, members.NodeTimeout)
		h.fake.setReach(h.node(2), up)
		started := time.Now()
		h.wantBackupFrom("n1", "n2")
		if took := time.Since(started); took > members.NodeTimeout {
			t.Errorf("it took %v", took)
		}
		h.fake.setReach(h.node(3), up)
		h.wantBackupFrom("n1", "n2", "n3")
	})
}

// A backup contains the writes that another front end has acknowledged. A lagging node must not provide one that lacks
// them.
func TestBackupContainsWhatOthersAcknowledged(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		other := h.start("fe2")
		h.awaitReady(other)
		h.fake.setLagging(h.node(2), true)
		h.fake.setLagging(h.node(3), false)
		reply := h.mustSucceedAt(other, addEvent(1, 5), time.Second)
		started := time.Now()
		info := h.wantBackupFrom("n1", "n3")
		if info.ID.Index < reply.Sequence {
			t.Errorf("%+v, and %d was acknowledged", info, reply.Sequence)
		}
		if took := time.Since(started); took > backups.HeadTimeout+time.Second { // n2 is asked first, in vain
			t.Errorf("it took %v", took)
		}
		h.fake.setLagging(h.node(2), false)
		h.wantBackupFrom("n2", "n3")
	})
}

// A node invents a backup of an index that does not exist. The backup then comes from another node.
func TestNodeInventsABackup(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		reply := h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{
			status:         func(status *cluster.NodeStatus) { status.Applied = 1 << 60 },
			part:           func(_ int, part *cluster.BackupPart) error { part.ID.Index++; return nil },
			inventsBackups: true,
		})
		started := time.Now()
		if info := h.wantBackupFrom("n3"); info.ID.Index < reply.Sequence {
			t.Errorf("%+v, and %d was acknowledged", info, reply.Sequence)
		}
		if took := time.Since(started); took > backups.ConfirmTimeout+time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

// A node hides a write that it has acknowledged, and another is lagging. No backup that lacks the write may be
// returned.
func TestNodeDeniesAWrite(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{
			status:  func(status *cluster.NodeStatus) { status.Applied = 1 },
			stateAt: func(_ uint64, digest *cluster.Digest) { digest[0]++ },
			part:    func(int, *cluster.BackupPart) error { return &cluster.ReplicaError{Kind: cluster.BadRequest} },
		})
		// The limit allows for finding the newest index, asking each of the three nodes, and one failed confirmation.
		h.wantNoBackup(dems.NoMajority, members.NodeTimeout+3*backups.HeadTimeout+backups.ConfirmTimeout)
		h.fake.setLagging(h.node(3), false)
		h.wantBackupFrom("n1", "n3")
	})
}

// Of the two nodes that have acknowledged a write, one is dead and the other has restarted. Until
// it has applied its log again, its claim does not count.
func TestClaimOfARestartedNodeDoesNotCount(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(1), dead)
		h.fake.change(func() { h.node(2).unready = true })
		h.fake.setLies(h.node(2), lies{status: func(status *cluster.NodeStatus) { status.Applied = 1 }})
		h.wantNoBackup(dems.Unavailable, members.NodeTimeout)
	})
}

// A voter that confirms the backup reaches its index later.
func TestBackupWaitsForLaggingVoters(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{part: func(number int, _ *cluster.BackupPart) error {
			if number == 0 { // after the snapshot, before the others are asked
				// n1 and n3 seem to have applied only the first entry. A second later, n1 catches up.
				h.fake.change(func() { h.node(1).states, h.node(3).states = h.node(1).states[:1], h.node(3).states[:1] })
				time.AfterFunc(time.Second, func() {
					h.fake.change(func() { h.node(1).states = h.node(2).states })
				})
			}
			return nil
		}})
		started := time.Now()
		h.wantBackupFrom("n2")
		if took := time.Since(started); took < time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

// A node is slow to describe its backup, or to send the first part of it.
func TestBackupSkipsASlowNode(t *testing.T) {
	for slowPart, timeout := range map[int]time.Duration{0: backups.HeadTimeout, 1: backups.PartTimeout} {
		withReadyFrontEnd(t, 3, func(h *harness) {
			h.mustSucceed(addEvent(1, 5), immediately)
			h.fake.setLies(h.node(2), lies{part: func(number int, _ *cluster.BackupPart) error {
				if number == slowPart {
					time.Sleep(timeout + time.Second)
				}
				return nil
			}})
			h.wantBackupFrom("n3")
		})
	}
}

// A backup that breaks off in the middle is not continued by another node.
func TestBackupBreaksOff(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{part: func(number int, _ *cluster.BackupPart) error {
			if number == 3 { // parts 1 and 2 have already brought data
				return errors.New("gone")
			}
			return nil
		}})
		_, data, err := h.requestBackup()
		if err == nil || len(data) == 0 {
			t.Errorf("%v after %d bytes", err, len(data))
		}
		if _, _, err := backup.Verify(bytes.NewReader(data)); !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("the partial backup: %v", err)
		}
		if h.node(3).backups+h.node(1).backups > 0 {
			t.Error("another node was asked")
		}
		h.wantBackupFrom("n3") // the next backup comes from another node
	})
}

// Errors of begin and of the writer are returned as they are.
func TestBackupReturnsErrorsOfTheCaller(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		errOfCaller := errors.New("enough")
		err := h.core.Backup(context.Background(), func(Backup) (io.Writer, error) { return nil, errOfCaller })
		if !errors.Is(err, errOfCaller) {
			t.Errorf("%v", err)
		}
		err = h.core.Backup(context.Background(), func(Backup) (io.Writer, error) {
			return writerFunc(func([]byte) (int, error) { return 0, errOfCaller }), nil
		})
		if !errors.Is(err, errOfCaller) {
			t.Errorf("%v", err)
		}
		if asked := h.node(1).backups + h.node(2).backups + h.node(3).backups; asked != 2 { // one for each request
			t.Errorf("%d backups were given", asked)
		}
		ctx, cancel := context.WithCancel(context.Background())
		err = h.core.Backup(ctx, func(Backup) (io.Writer, error) {
			return writerFunc(func(data []byte) (int, error) { cancel(); <-ctx.Done(); return 0, ctx.Err() }), nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%v", err)
		}
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(data []byte) (int, error) { return f(data) }

// The front end stops while a client reads a backup slowly.
func TestStoppingEndsBackups(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		stopping := make(chan struct{})
		err := h.core.Backup(context.Background(), func(Backup) (io.Writer, error) {
			go func() {
				h.stops[0]() // stops h.core
				close(stopping)
			}()
			return writerFunc(func(data []byte) (int, error) {
				<-h.core.workers.Done()
				return 0, errors.New("the connection is closed")
			}), nil
		})
		<-stopping
		if dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("%v", err)
		}
		h.wantNoBackup(dems.Unavailable, immediately)
	})
}
