package transport

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

var testBackup = cluster.BackupID{Index: 812, Digest: cluster.Digest{1, 15: 2}}

// sends returns a Backup handler that sends parts. In a valid backup, the first part has the ID.
func sends(parts ...cluster.BackupPart) func(context.Context, uint64, func(cluster.BackupPart) error) error {
	return func(_ context.Context, _ uint64, send func(cluster.BackupPart) error) error {
		for _, part := range parts {
			if err := send(part); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestBackupArrives(t *testing.T) {
	const pieces = 300
	piece := bytes.Repeat([]byte("0123456789abcdef"), 16<<10)
	_, replica := pair(t, &stub{backup: func(_ context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
		err := send(cluster.BackupPart{ID: cluster.BackupID{Index: minIndex, Digest: testBackup.Digest}})
		reused := make([]byte, len(piece))
		for range pieces {
			copy(reused, piece)
			err = errors.Join(err, send(cluster.BackupPart{Data: reused}))
			clear(reused)
		}
		return err
	}})
	var got cluster.BackupID
	received := 0
	err := replica.Backup(t.Context(), 812, func(part cluster.BackupPart) error {
		switch {
		case got == cluster.BackupID{}:
			got = part.ID
		case !bytes.Equal(part.Data, piece):
			return errors.New("another piece")
		default:
			received++
		}
		return nil
	})
	if err != nil || got != testBackup || received != pieces {
		t.Errorf("%v, %d pieces: %v", got, received, err)
	}
}

func TestBackupEndedByNode(t *testing.T) {
	head := cluster.BackupPart{ID: testBackup}
	for name, test := range map[string]struct {
		parts []cluster.BackupPart
		err   error
		kind  cluster.ReplicaErrorKind
		text  string
	}{
		"before it begins":  {nil, &cluster.ReplicaError{Kind: cluster.NotReady, Err: errors.New("city logs")}, cluster.NotReady, "city logs"},
		"at once":           {nil, nil, cluster.UnknownOutcome, "nothing of a backup"},
		"in the middle":     {[]cluster.BackupPart{head, {Data: []byte("x")}}, errors.New("a page is gone"), cluster.UnknownOutcome, "a page is gone"},
		"data first":        {[]cluster.BackupPart{{Data: []byte("x")}}, nil, cluster.UnknownOutcome, "not in its place"},
		"an index of 0":     {[]cluster.BackupPart{{ID: cluster.BackupID{Digest: testBackup.Digest}}}, nil, cluster.UnknownOutcome, "not in its place"},
		"an empty piece":    {[]cluster.BackupPart{head, {}}, nil, cluster.UnknownOutcome, "not in its place"},
		"a piece too large": {[]cluster.BackupPart{head, {Data: make([]byte, maxPartBytes+1)}}, nil, cluster.UnknownOutcome, "too large"},
	} {
		_, replica := pair(t, &stub{backup: func(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
			return errors.Join(sends(test.parts...)(ctx, minIndex, send), test.err)
		}})
		err := replica.Backup(t.Context(), 0, func(cluster.BackupPart) error { return nil })
		if got := kind(t, err, test.kind); !strings.Contains(got.Error(), test.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestBackupEndsWithItsReader shows that the handler ends when the reader returns an error, or when
// its context ends.
func TestBackupEndsWithItsReader(t *testing.T) {
	for _, how := range []string{"error", "context"} {
		ended := make(chan error, 1)
		_, replica := pair(t, &stub{backup: func(_ context.Context, _ uint64, send func(cluster.BackupPart) error) error {
			err := send(cluster.BackupPart{ID: testBackup})
			for err == nil {
				err = send(cluster.BackupPart{Data: make([]byte, 64<<10)})
			}
			ended <- err
			return err
		}})
		ctx, cancel := context.WithCancel(t.Context())
		err := replica.Backup(ctx, 0, func(part cluster.BackupPart) error {
			if len(part.Data) > 0 && how == "error" {
				return errEnough
			}
			if len(part.Data) > 0 {
				cancel()
			}
			return nil
		})
		if how == "error" && !errors.Is(err, errEnough) || how == "context" && !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", how, err)
		}
		<-ended
		cancel()
	}
}

// TestBackupReaderThatStalls shows that the node aborts a backup whose client stops reading.
func TestBackupReaderThatStalls(t *testing.T) { inLab(t, testBackupReaderThatStalls) }

func testBackupReaderThatStalls(t *testing.T, lab *lab) {
	node := lab.start("n1", Config{PartTimeout: 50 * time.Millisecond})
	ended := make(chan struct{})
	node.Serve(&stub{backup: func(_ context.Context, _ uint64, send func(cluster.BackupPart) error) error {
		err := send(cluster.BackupPart{ID: testBackup})
		for err == nil {
			err = send(cluster.BackupPart{Data: make([]byte, 256<<10)})
		}
		close(ended)
		return err
	}})
	replica := lab.start("fe1", Config{}).Replica("n1")
	err := replica.Backup(t.Context(), 0, func(part cluster.BackupPart) error {
		if len(part.Data) > 0 {
			<-ended // stop reading until the node has aborted the backup
		}
		return nil
	})
	kind(t, err, cluster.UnknownOutcome)
}
