package main

import (
	"github.com/spf13/cobra"

	"dems/node"
)

// cityLogFlags are the flags for the files of the city logs, which node and dev share.
type cityLogFlags struct {
	maxSize byteSize
	off     bool
}

func (f *cityLogFlags) add(command *cobra.Command) {
	f.maxSize = byteSize(node.DefaultConfig().CityLogBytes)
	command.Flags().Var(&f.maxSize, "city-log-max-size",
		"maximum disk space for each city's log files; the history still keeps every record")
	command.Flags().BoolVar(&f.off, "no-city-logs", false,
		"do not write city log files or logs of read requests; demsctl log still shows every write operation")
}
