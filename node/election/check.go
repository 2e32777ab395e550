package election

import (
	"errors"
	"fmt"

	"dems/cluster"
	"dems/node/internal/decoding"

	"github.com/hashicorp/raft"
)

// check returns an error for a message that would bring something into the log that nobody can
// decode. Every node that applied it would stop, again after each restart. At a malformed
// configuration hashicorp/raft panics.
func check(message any) error {
	switch request := message.(type) {
	case *raft.AppendEntriesRequest:
		for i, entry := range request.Entries {
			if entry == nil || entry.Index != request.PrevLogEntry+uint64(i)+1 {
				return errors.New("entries are out of order")
			}
			if err := checkEntry(entry); err != nil {
				return fmt.Errorf("entry %d: %w", entry.Index, err)
			}
		}
	case *raft.InstallSnapshotRequest:
		return checkConfiguration(request.Configuration)
	}
	return nil
}

func checkEntry(entry *raft.Log) error {
	switch entry.Type {
	case raft.LogNoop, raft.LogBarrier:
		return nil
	case raft.LogConfiguration:
		stamp := cluster.NewWriter(nil)
		stamp.Time(&entry.AppendedAt) // incidents get it
		return errors.Join(stamp.Err(), checkConfiguration(entry.Data))
	case raft.LogCommand:
		_, release, err := decoding.Entry(entry.Data)
		release()
		return err
	}
	return fmt.Errorf("unknown type %d", entry.Type)
}

func checkConfiguration(data []byte) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%v", cause)
		}
	}()
	raft.DecodeConfiguration(data)
	return nil
}
