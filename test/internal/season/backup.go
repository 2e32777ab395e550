package season

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/stored/segment"
)

// sale is a state machine with the history that it has sealed.
type sale struct {
	machine *fsm.Machine
	batches uint64
	packer  segment.Packer
	packed  [][]byte // the segments, from number 1
}

// WriteBackup plays the whole year on a state machine, without a cluster, and writes its backup.
func (y *Year) WriteBackup(to io.Writer) error {
	s := &sale{machine: fsm.New(dems.DefaultCities())}
	if err := s.found(y.Begins); err != nil {
		return err
	}
	for day := range Days {
		for commands := range slices.Chunk(slices.Collect(y.Day(day)), cluster.MaxBatchCommands) {
			if err := s.execute(commands); err != nil {
				return fmt.Errorf("day %d: %w", day, err)
			}
		}
	}

	state := s.machine.Snapshot()
	w, err := backup.NewWriter(to, backup.HeadOf(state))
	if err != nil {
		return err
	}
	_, _ = state.WriteTo(w.State()) // the writer keeps its first error
	for i, packed := range s.packed {
		_ = w.Segment(uint64(i+1), packed)
	}
	return w.Close()
}

// found gives the machine a node, the highest level and a session.
func (s *sale) found(at time.Time) error {
	const address = "127.0.0.1:7000"

	_, err := s.machine.ApplyConfiguration(1, at, []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}})
	if err != nil {
		return err
	}
	_, raising := s.apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: cluster.Change{
		Kind: cluster.Raise, Time: at, Level: cluster.MaxLevel, Cluster: cluster.ID{1}, Secret: [16]byte{1},
		Sites: []cluster.Site{{Node: "n1", Phase: cluster.Joined, Address: address}},
	}})
	_, registering := s.apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
		ID: "fe1", Address: "http://" + address, Version: "season", Time: at, Session: 1,
	}})
	return errors.Join(raising, registering)
}

func (s *sale) execute(commands []dems.Command) error {
	s.batches++
	at := commands[0].Time
	applied, err := s.apply(cluster.Entry{
		Kind: cluster.BatchEntry, Time: cluster.Time{AtLeast: at, AtMost: at},
		Batch: cluster.Batch{Session: 1, Number: s.batches, Commands: commands},
	})
	if err != nil {
		return err
	}

	results, err := cluster.DecodeResults(applied.Results)
	for i := range results {
		if results[i].Code != dems.OK {
			return fmt.Errorf("%s is refused: %s", commands[i].Op, results[i].Code)
		}
	}
	return err
}

func (s *sale) apply(entry cluster.Entry) (fsm.Applied, error) {
	applied, err := s.machine.Apply(s.machine.Index()+1, cluster.AppendEntry(nil, &entry))
	if applied.Refused != "" {
		err = errors.New(applied.Refused)
	}
	for _, sealed := range applied.Sealed {
		s.packed = append(s.packed, s.packer.Pack(sealed.Facts))
	}
	return applied, err
}
