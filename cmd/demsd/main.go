// Command demsd is the DEMS server: a node, a front end, or a whole cluster on one machine for
// development.
//
// It wires packages together and owns flags, signals and processes; it decides nothing about
// bookings. Its goroutines end before run returns, unless its output blocks.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"dems/cmd/demsd/internal/logqueue"
	"dems/internal/program/commandline"
	"dems/internal/program/crash"
	"dems/internal/program/input"
	"dems/internal/stored/owner"
	"dems/node"
	"dems/node/storage"
)

// version replaces the program's version if the linker sets it.
var version = ""

// ballastBytes is memory that the garbage collector counts as live. It is never written, so it
// costs only the garbage that it allows. Without it, a busy front end has so small a heap that it
// collects thirty times a second. A higher GOGC would let large heaps grow, too.
const ballastBytes = 16 << 20

func main() {
	crash.BySignal()
	relaxTimers()
	ballast := make([]byte, ballastBytes)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	runtime.KeepAlive(ballast)
	os.Exit(status)
}

// Exit statuses.
const (
	statusDone   = 0
	statusFailed = 1
	statusUsage  = 2
	// A node that ends with one of these has to be replaced.
	statusDamaged  = 3 // its data folder cannot be used
	statusLostData = 4 // its data folder is empty, though it was a member

	// statusRemoved refuses the start of a node that was removed. The removal itself ends it with statusDone.
	statusRemoved = 5
	// statusTwin ends a node that runs already, with another copy of its data folder.
	statusTwin = 6
	// statusBug ends a node that has met a bug. Its data folder must be kept.
	statusBug = 7
)

// usageError marks errors in the command line.
type usageError struct{ error }

// run is the whole program: it returns the exit status when the command is done or the context has
// ended.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	queue := logqueue.New(stderr, droppedLines.Inc)
	defer queue.Flush()
	stderr = queue

	parsed := false // the arguments and the environment were right
	root := newRootCommand()
	root.PersistentPreRunE = func(command *cobra.Command, _ []string) error {
		err := commandline.FromEnvironment(command, "DEMSD_", nil, os.Getenv)
		if err == nil {
			err = setLogger(command, queue)
		}
		parsed = err == nil
		return err
	}
	root.SetArgs(input.Arguments(args))
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return statusDone
	}
	if _, usage := errors.AsType[usageError](err); usage || !parsed {
		reportFailure(root, stderr, err, "Run demsd --help for the commands and demsd COMMAND --help for examples.\n")
		return statusUsage
	}
	reportFailure(root, stderr, owner.Explain(err), "")
	switch {
	case errors.Is(err, node.ErrRemoved):
		return statusRemoved
	case errors.Is(err, node.ErrTwin):
		return statusTwin
	case errors.Is(err, node.ErrBug):
		return statusBug
	case errors.Is(err, node.ErrLostData):
		return statusLostData
	case errors.Is(err, storage.ErrReplace):
		return statusDamaged
	}
	return statusFailed
}

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "demsd",
		Short: "The DEMS server",
		Long: `demsd is the server for DEMS, a fault-tolerant store for events and bookings. A cluster consists of
nodes, which store the data, and front ends, which handle web and API requests. Every node executes
every request, and clients receive only results that a majority of the nodes agree on.

You can set any flag with an environment variable, such as DEMSD_DATA_DIR for --data-dir.`,
		Example: `  demsd dev                      # run a complete cluster on this machine
  demsd setup --help             # set up DEMS on a single server
  demsd join --help              # add another server
  demsd node --help              # run a node of a manually deployed cluster
  demsd frontend --help          # run a front end of such a cluster
  demsd pki --help               # create certificates for nodes and front ends
  demsd restore --help           # restore a backup
  demsd recover --help           # create a backup from a surviving data directory`,
	}
	addLogFlags(root)
	root.AddCommand(newDevCommand(), withProfiles(newNodeCommand()), withProfiles(newFrontEndCommand()),
		newPKICommand(), newHealthCommand())
	for _, command := range []*cobra.Command{
		newSetupCommand(), newInviteCommand(), newJoinCommand(), newMoveCommand(), newGoAloneCommand(), newRestoreCommand(),
		newRecoverCommand(),
	} {
		root.AddCommand(withSudoHints(command))
	}
	supportLegacy(root)
	commandline.Suggest(root, guesses)
	commandline.Finish(root, programVersion())
	return root
}

// required refuses a command without these flags.
func required(names ...string) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, _ []string) error {
		for _, name := range names {
			if flag := command.Flag(name); !flag.Changed || flag.Value.String() == "" {
				return usageError{fmt.Errorf("--%s is required", name)}
			}
		}
		return nil
	}
}

func programVersion() string { return commandline.Version(version) }
