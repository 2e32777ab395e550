package main

import "github.com/spf13/cobra"

// sheetCommands returns import and export.
func (p *program) sheetCommands() []*cobra.Command { return nil }
