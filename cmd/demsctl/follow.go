package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// following holds the flags of a command that shows a list and can go on with what is new.
type following struct {
	from     uint64
	follow   bool
	interval time.Duration
}

// addFlags adds the flags for a list of things, of which from names the first one.
func (f *following) addFlags(command *cobra.Command, from, things string) {
	flags := command.Flags()
	flags.Uint64Var(&f.from, "from", 0, from)
	flags.BoolVar(&f.follow, "follow", false, "keep printing new "+things+" until interrupted")
	flags.DurationVar(&f.interval, "interval", time.Second,
		"with --follow: how often to check for new "+things)
}

// run shows the list, once or until ctx ends, which is no error. With --follow it goes on asking
// while no front end answers or the nodes have no majority.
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
