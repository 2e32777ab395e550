package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// following holds the flags of a command that prints a list, and with --follow keeps printing new entries.
type following struct {
	from     uint64
	follow   bool
	interval time.Duration
}

// addFlags adds --from, --follow and --interval to command. from is the help text for --from, and things is the plural
// noun for the list's entries.
func (f *following) addFlags(command *cobra.Command, from, things string) {
	flags := command.Flags()
	flags.Uint64Var(&f.from, "from", 0, from)
	flags.BoolVar(&f.follow, "follow", false, "keep printing new "+things+" until interrupted")
	flags.DurationVar(&f.interval, "interval", time.Second,
		"with --follow: how often to check for new "+things)
}

// run calls show once, or with --follow repeatedly until ctx is done, which is not an error. When following, it
// continues after temporary errors, such as an unreachable front end or nodes without a majority.
func (f *following) run(ctx context.Context, p *cli.Program, show func(ctx context.Context) error) error {
	if f.interval <= 0 {
		return fmt.Errorf("--interval %v: use a positive duration, such as 1s", f.interval)
	}
	for troubled := false; ; {
		err := show(ctx)
		switch {
		case !f.follow:
			return err
		case ctx.Err() != nil:
			return nil
		case err != nil && !cli.Passes(err):
			return err
		case err != nil && !troubled:
			fmt.Fprintf(p.Stderr, "demsctl: %s\ndemsctl: will continue as soon as the cluster responds\n",
				cli.Printable(err.Error()))
		}
		troubled = err != nil
		if !wait.For(ctx, f.interval) {
			return nil
		}
	}
}
