package election

import (
	"errors"
	"fmt"

	"dems/cluster"
	"dems/node/internal/decoding"

	"github.com/hashicorp/raft"
)

// Correction: data that cannot be decoded never reaches the log.
//
// Without it:
//  1. A broken or hostile member sends a configuration or a command that cannot be decoded.
//  2. Raft stores the entry without looking at it.
//  3. Raft panics when it decodes the configuration, or the node stops when it applies the command.
//  4. The entry is still in the log, so the same happens after every restart.
//
// Removal: the test covers only a configuration in the log, not one in a snapshot or entries that are out of order.
// Always keep the checks of commands and of a configuration's time, because they concern DEMS's own formats.
//
// Library: Raft.appendEntries, Raft.installSnapshot, DecodeConfiguration.
// Test: TestMalformedConfigurationIsNotStored.

// check returns an error if message has entries that are out of order, or data that cannot be decoded.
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
		stamp.Time(&entry.AppendedAt) // incident records include this time, so it must be encodable
		return errors.Join(stamp.Err(), checkConfiguration(entry.Data))
	case raft.LogCommand:
		_, release, err := decoding.Entry(entry.Data)
		release()
		return err
	}
	return fmt.Errorf("unknown type %d", entry.Type)
}

// checkConfiguration returns an error if raft.DecodeConfiguration panics on data.
func checkConfiguration(data []byte) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%v", cause)
		}
	}()
	raft.DecodeConfiguration(data)
	return nil
}
