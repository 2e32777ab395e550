package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"dems/node/election"
)

// maxElectionTimeout catches a mistaken unit, such as 500m for 500ms, with which a dead leader would stop sales for hours.
const maxElectionTimeout = time.Minute

// defaultElectionTimeout is also the minimum. A shorter timeout would gain little, because the nodes usually detect a
// dead leader well before it expires.
var defaultElectionTimeout = election.DefaultSettings().HeartbeatTimeout

// electionTimeoutFlag is the value of --election-timeout. The zero value is the default.
type electionTimeoutFlag struct {
	tolerance time.Duration // by how much the timeout exceeds the default
}

func (f *electionTimeoutFlag) add(command *cobra.Command) {
	command.Flags().Var(f, "election-timeout",
		"Raft's election timeout, from 500ms to 1m; on machines that stall, add the longest stall to the "+
			"default, on every node; sales then pause that much longer when a leader fails")
}

// Type implements pflag.Value.
func (f *electionTimeoutFlag) Type() string { return "duration" }

// String implements pflag.Value.
func (f *electionTimeoutFlag) String() string { return (defaultElectionTimeout + f.tolerance).String() }

// Set implements pflag.Value.
func (f *electionTimeoutFlag) Set(text string) error {
	timeout, err := time.ParseDuration(text)
	if err != nil || timeout < defaultElectionTimeout || timeout > maxElectionTimeout {
		return fmt.Errorf("use a duration from %v to %.0fm, such as 2s", defaultElectionTimeout, maxElectionTimeout.Minutes())
	}
	f.tolerance = timeout - defaultElectionTimeout
	return nil
}
