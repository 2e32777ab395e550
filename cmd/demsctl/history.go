package main

import "github.com/spf13/cobra"

// historyCommands returns the commands that manage the history.
func (p *program) historyCommands() []*cobra.Command { return nil }
