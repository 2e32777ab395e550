// Command demsd is the DEMS server. It runs a node, a front end, or a whole development cluster on one machine. It also
// has the commands that set up, join and restore servers, and that create certificates and tokens.
//
// The package connects other packages, and owns flags, signals and child processes. It contains no booking rules. The
// goroutines of a server, such as its listeners and the reloading of certificates, stop before run returns. Only those
// that are blocked, for example on standard input or output, can last until the process exits.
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

// ballastBytes is the size of an unused allocation that the garbage collector counts as live, which makes collections
// less frequent. Without it, a busy front end has such a small heap that it collects thirty times a second. The ballast
// is never written, so it takes no physical memory; its only cost is the additional garbage between collections. A
// higher GOGC would also inflate large heaps.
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
	// A node that exits with one of the next two statuses has to be replaced.
	statusDamaged  = 3 // its data directory cannot be used
	statusLostData = 4 // its data directory is empty, although it has been a member

	// statusRemoved means that a node was started again after its removal from the cluster. A node that is removed
	// while it runs exits with statusDone.
	statusRemoved = 5
	// statusTwin means that the same node is already running elsewhere, with another copy of the data directory.
	statusTwin = 6
	// statusBug means that a node has hit a bug in DEMS. Its data directory must be kept.
	statusBug = 7
)

// usageError marks errors in the command line.
type usageError struct{ error }

// run runs the command in args until it finishes or ctx is done, and returns the exit status.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	queue := logqueue.New(stderr, droppedLines.Inc)
	defer queue.Flush()
	stderr = queue

	parsed := false // whether the arguments and the environment variables were valid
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
every write, and clients receive only results that a majority of the nodes agree on.

You can set any flag with an environment variable, such as DEMSD_DATA_DIR for --data-dir.`,
		Example: `  demsd dev             # run a complete cluster on this machine
  demsd setup --help    # set up DEMS on a single server`,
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

	commandline.Group(root, "developers", "dev")
	commandline.Group(root, "operators of Debian servers", "setup", "invite", "join", "move")
	commandline.Group(root, "operators of containers and manually deployed clusters", "node", "frontend", "pki", "health")
	commandline.Group(root, "operators after a disaster", "restore", "recover", "go-alone")

	refuseLegacy(root)
	commandline.Suggest(root, guesses)
	commandline.Finish(root, programVersion())
	return root
}

// required returns a PreRunE function that fails if one of the flags in names is missing or empty.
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
