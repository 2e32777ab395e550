package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"dems"
	"dems/cluster"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
	"dems/internal/stored/durable"
	"dems/internal/stored/memberfile"
	"dems/node"
	"dems/node/storage"
	"dems/transport"
)

// defaultPKIDir is the default directory for the cluster's certificates and keys.
const defaultPKIDir = "dems-pki"

type nodeFlags struct {
	node.Config
	listen, peers, pkiDir, cities, metricsListen string
	literalCities, idleWhenRemoved               bool
	level                                        int
	cityLogs                                     cityLogFlags
	electionTimeout                              electionTimeoutFlag
}

func newNodeCommand() *cobra.Command {
	command, _ := nodeCommand()
	return command
}

// nodeCommand returns the command demsd node, and the struct into which it parses its flags.
func nodeCommand() (*cobra.Command, *nodeFlags) {
	flags := nodeFlags{Config: node.DefaultConfig()}
	command := &cobra.Command{
		Use:   "node",
		Short: "Run a node, which stores the cluster's data",
		Long: `Run a node, the service that stores the data. Each node keeps a copy of the replicated log and the
data, executes every request, and reports its result for comparison with the other nodes. It needs a
certificate issued by the cluster CA. See demsd pki.

To bootstrap a new cluster, start all its initial nodes with the same --peers. To add a node later,
list both the new node and the current members in its --peers. The new node then waits until you run
demsctl cluster add.

These exit statuses have a special meaning:
  0  The node stopped normally, for example after demsctl cluster remove. It keeps its data directory.
  5  The node was started again after being removed from the cluster.
  6  The data directory is a copy, and the original node is still responding.
  7  The node hit a bug in DEMS. Start it again, and see docs/operating/bugs.md.`,
		Example: `  demsd pki all --nodes n1,n2,n3 --frontends fe1
  demsd node --id n1 --data-dir data/n1 --listen 127.0.0.1:7001 \
    --peers n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003`,
		PreRunE: required("id", "data-dir", "listen", "peers"),
		RunE:    func(command *cobra.Command, _ []string) error { return runOrIdle(command.Context(), flags) },
	}
	set := command.Flags()
	set.StringVar((*string)(&flags.ID), "id", "", "the node's ID, for example n1 (required)")
	set.StringVar(&flags.DataDir, "data-dir", "", "directory for the node's data (required)")
	set.StringVar(&flags.listen, "listen", "", "HOST:PORT to listen on (UDP; required)")
	set.StringVar(&flags.peers, "peers", "",
		"all nodes of the cluster, including this one, as ID=HOST:PORT,… (required)")
	set.StringVar(&flags.MembersFile, "members-file", "",
		"record the cluster's members in this file, outside the data directory, so that the node does not bootstrap a "+
			"second cluster if the directory is lost (default: a file in --pki-dir)")
	set.StringVar(&flags.BackupStamp, "backup-stamp", "",
		"the same file as for this server's front end, so that holds don't expire after a rollback (default: none)")
	set.StringVar(&flags.pkiDir, "pki-dir", defaultPKIDir, "directory with the cluster's certificates")
	set.StringVar(&flags.cities, "cities", dems.DefaultCities().String(),
		"cities of a new cluster, which must be the same on every initial node; to add cities later, use demsctl "+
			"city add")
	commandline.Accumulate(set, "cities")
	addLevelFlag(command, &flags.level)
	flags.cityLogs.add(command)
	flags.electionTimeout.add(command)
	set.BoolVar(&flags.idleWhenRemoved, "idle-when-removed", false,
		"if the node is removed from the cluster, release its port and data directory but do not exit; use this in a "+
			"container that is restarted whenever it exits")
	set.BoolVar(&flags.literalCities, "literal-cities", false,
		"allow city names in --cities to contain =; by default, they are rejected, because an extra = usually means that "+
			"a comma is missing")
	set.StringVar(&flags.metricsListen, "metrics-listen", "", "HOST:PORT to serve /metrics on (TCP; default: disabled)")
	set.BoolVar(&flags.EnableFaults, "enable-faults", false,
		"let front ends inject faults into this node, for drills; never use this with data that matters")
	set.DurationVar(&flags.SnapshotInterval, "snapshot-interval", flags.SnapshotInterval,
		"how often to check whether a Raft snapshot is due")
	set.Uint64Var(&flags.SnapshotThreshold, "snapshot-threshold", flags.SnapshotThreshold,
		"take a Raft snapshot after this many log entries, or after 8 MiB of entries")
	set.Uint64Var(&flags.TrailingLogs, "trailing-logs", flags.TrailingLogs,
		"number of log entries to keep after a Raft snapshot, so that lagging nodes can catch up; at most 8 MiB of "+
			"entries are kept")
	return command, &flags
}

// parsePeers parses n1=HOST:PORT,n2=HOST:PORT.
func parsePeers(text string) (map[cluster.NodeID]string, error) {
	if err := checkCommas(text); err != nil {
		return nil, fmt.Errorf("--peers: %w", err)
	}

	peers := map[cluster.NodeID]string{}
	for _, part := range input.List(text) {
		id, address, ok := strings.Cut(part, "=")
		id, address = input.Trim(id), input.Trim(address)
		if !ok || !cluster.ValidName(id) {
			return nil, fmt.Errorf("--peers %q: use ID=HOST:PORT,ID=HOST:PORT,…; an ID can contain a-z, 0-9 and "+
				"hyphens", part)
		}
		if err := checkAddress(address); err != nil {
			return nil, fmt.Errorf("--peers %s: %w", id, err)
		}
		if _, twice := peers[cluster.NodeID(id)]; twice {
			return nil, fmt.Errorf("--peers: %s is listed twice", id)
		}
		peers[cluster.NodeID(id)] = address
	}
	return peers, nil
}

// checkID returns an error unless id is a valid ID for a node or front end.
func checkID(id string) error {
	if !cluster.ValidName(id) {
		return fmt.Errorf("--id %q: use 1 to 32 characters from a-z, 0-9 and hyphen, beginning with a letter", id)
	}
	return nil
}

// checkAddress returns an error unless address is HOST:PORT with a numeric port.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("address %q: use HOST:PORT", address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || host == "" {
		return fmt.Errorf("address %q: use HOST:PORT with a host and a port from 0 to 65535", address)
	}
	return nil
}

// parse checks the flags, and sets the fields of f.Config that are derived from them.
func (f *nodeFlags) parse() (err error) {
	if err := checkID(string(f.ID)); err != nil {
		return err
	}
	if _, err := isLoopback(f.listen); err != nil {
		return err
	}
	if err := checkLevel(f.level); err != nil {
		return err
	}
	f.Level = cluster.Level(f.level)
	f.CityLogBytes, f.NoCityLogs = int64(f.cityLogs.maxSize), f.cityLogs.off
	f.PauseTolerance = f.electionTimeout.tolerance
	if f.Peers, err = parsePeers(f.peers); err != nil {
		return err
	}
	if f.Peers[f.ID] == "" {
		return fmt.Errorf("--peers does not include this node, %s", f.ID)
	}
	if f.Cities, err = parseCities(f.cities); err != nil {
		return fmt.Errorf("--cities: %w", err)
	}
	// The nodes of demsd dev have no members file, so that deleting their data is enough to start afresh.
	if isOfDev := os.Getenv(lifelineVariable) != ""; f.MembersFile == "" && !isOfDev {
		if f.MembersFile, err = memberfile.DefaultPath(f.pkiDir, f.ID, f.DataDir); err != nil {
			return fmt.Errorf("--members-file: %w", err)
		}
	}
	return f.checkNewCities()
}

// checkSoleData returns an error if the only node of a cluster has lost its data directory. The node would refuse to
// bootstrap anyway, but only after filling the directory, which keeps a restore from using it. A node with peers must
// get that far, because they may be about to replace it.
func (f *nodeFlags) checkSoleData() error {
	record := memberfile.Read(f.MembersFile)
	if !record.Exists || len(f.Peers) > 1 || len(record.Others()) > 0 {
		return nil
	}

	entries, err := os.ReadDir(f.DataDir)
	hasFiles := slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return entry.Name() != "lost+found" })
	if hasFiles || err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return memberfile.Refusal(node.ErrLostData, f.MembersFile, f.DataDir)
}

// errRemovedWhileRunning is the error of a node that was removed from the cluster while it was running. The process
// then exits successfully. Starting the node again later fails with statusRemoved.
var errRemovedWhileRunning = fmt.Errorf("%w just now", node.ErrRemoved)

// replaceAdvicePrefix separates the cause from the advice in the error of a node that has to be replaced. Both are on
// one line, because demsd dev reports only the last line that a node has written.
const replaceAdvicePrefix = ". To replace it while the other nodes keep running,"

// runOrIdle runs a node under systemd's watchdog. If the node is removed from the cluster and --idle-when-removed is
// set, it waits until ctx is done instead of returning.
func runOrIdle(ctx context.Context, flags nodeFlags) error {
	defer startAll([]func(context.Context){watchdog(flags.isAlive)})()

	err := runNode(ctx, flags)
	switch {
	case errors.Is(err, node.ErrRemoved) && flags.idleWhenRemoved:
		slog.Warn("the node was removed from the cluster, so this process does nothing until you stop it", "node", flags.ID, "why", err)
		<-ctx.Done()
		return nil
	case errors.Is(err, errRemovedWhileRunning):
		return nil
	case errors.Is(err, storage.ErrReplace) && !errors.Is(err, storage.ErrRecover):
		return fmt.Errorf("%w%s run demsctl cluster replace %s --wait=false and start it with an empty data directory",
			err, replaceAdvicePrefix, flags.ID)
	}
	return err
}

func runNode(ctx context.Context, flags nodeFlags) (err error) {
	exitWithSupervisor()
	ignoreSIGPIPE()
	if err := flags.parse(); err != nil {
		return usageError{err}
	}
	tuneCollector(nodePercent)
	registry := newRegistry()
	flags.Version = programVersion()
	flags.Logger = slog.With("node", flags.ID)
	flags.Metrics = registry
	credentials, err := transport.LoadCredentials(flags.pkiDir, transport.RoleNode, string(flags.ID))
	if err != nil {
		return err
	}
	flags.Logger.Info("the node is starting", "version", flags.Version, "electionTimeout", flags.electionTimeout.String())
	defer context.AfterFunc(ctx, func() { flags.Logger.Info("the node was asked to stop") })()
	certificates := newCertificates(flags.Logger, registry)
	certificates.add("servers", credentials)
	flags.Verifier, err = flags.newVerifier(flags.Logger)
	if err != nil {
		return err
	}
	if err := flags.checkSoleData(); err != nil {
		return err
	}
	if err := os.MkdirAll(flags.DataDir, 0o700); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	socket, err := net.ListenPacket("udp", flags.listen)
	if err != nil {
		return fmt.Errorf("listen on %s (UDP): %w", flags.listen, err)
	}
	resolve := func(id cluster.NodeID) (string, bool) {
		address, ok := flags.Peers[id]
		return address, ok
	}
	flags.Endpoint, err = transport.Listen(transport.Config{
		Credentials: credentials, PacketConn: socket, Resolve: resolve, Logger: flags.Logger,
		Faulty: flags.EnableFaults, Nodes: slices.Sorted(maps.Keys(flags.Peers)),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeEndpoint(flags.Endpoint)) }()
	flags.RecordCrashes = true
	flags.StartChecks = startChecks(&flags, nodeCommand)
	if flags.EnableFaults {
		flags.Failpoint = failpoint(os.Getenv(failpointsVariable), string(flags.ID))
	}
	n, err := node.Open(ctx, flags.Config)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	removePID, err := writePID(flags.DataDir)
	if err != nil {
		return err
	}
	defer removePID()
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return runIncarnations(groupCtx, n, flags.Config) })
	for _, run := range []func(context.Context){certificates.run, flags.Verifier.Run} {
		group.Go(func() error {
			run(groupCtx)
			return nil
		})
	}
	if flags.metricsListen != "" {
		group.Go(func() error { return serveMetrics(groupCtx, flags.metricsListen, registry) })
	}
	return group.Wait()
}

// closeTimeout is how long closeEndpoint waits for calls from other servers to return after their connections have been
// closed.
const closeTimeout = 200 * time.Millisecond

// closeEndpoint closes endpoint. It gives up after closeTimeout, so that a call that hangs cannot keep the process from
// exiting.
func closeEndpoint(endpoint *transport.Endpoint) error {
	closed := make(chan error, 1)
	go func() { closed <- endpoint.Close() }()

	select {
	case err := <-closed:
		return err
	case <-time.After(closeTimeout):
		return nil
	}
}

// runIncarnations runs n, and opens the node again within this process in three cases:
//   - The cluster has replaced the node. Its data directory is emptied first, and it returns as its next incarnation.
//   - A running cluster has admitted the node, so its data directory now has that cluster's ID and cities.
//   - The node is stuck at a log entry. Once reopened, it reports that problem.
func runIncarnations(ctx context.Context, n *node.Node, config node.Config) error {
	for {
		err := n.Run(ctx)
		replaced, ok := errors.AsType[*node.Replaced](err)
		switch {
		case ok:
			err = node.Empty(ctx, config, replaced)
		case errors.Is(err, node.ErrAdmitted), errors.Is(err, node.ErrStuck):
			err = nil
		case errors.Is(err, node.ErrRemoved) && wasRemoved(config.DataDir, config.ID):
			// wasRemoved distinguishes this from a node that was started with a removed ID and an empty data directory.
			// That node has no record of the removal, so it takes the default case, and exits with statusRemoved.
			return errRemovedWhileRunning
		default:
			return err
		}
		if err == nil {
			n, err = node.Open(ctx, config)
		}
		if ctx.Err() != nil && err != nil {
			return nil // the node was asked to stop; its next start completes the work
		}
		if err != nil {
			return err
		}
	}
}

// wasRemoved reports whether the data directory dir records that node id was removed from the cluster.
func wasRemoved(dir string, id cluster.NodeID) bool {
	topology, err := storage.StoredTopology(dir)
	return err == nil && topology.Site(id).Phase == cluster.Removed
}

func newRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(droppedLines, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	promauto.With(registry).NewGauge(prometheus.GaugeOpts{
		Name: "dems_build_info", Help: "Always 1. The labels show the running version.",
		ConstLabels: prometheus.Labels{"version": programVersion(), "goversion": runtime.Version()},
	}).Set(1)
	return registry
}

// serveUntil runs server on listener until ctx is done. It then gives the requests in progress up to drainTimeout to
// finish.
func serveUntil(ctx context.Context, server *http.Server, listener net.Listener, drainTimeout time.Duration) error {
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
		defer cancel()
		if server.Shutdown(drain) != nil {
			_ = server.Close() // cuts off requests that are still in progress
		}
	})
	err := server.Serve(listener)
	if stop() { // not stopped by the context: Serve itself failed
		return err
	}
	<-stopped
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// writePID atomically writes the process ID to the file pid in dir, and returns a function that removes the file.
// Drills use the file to find the process.
func writePID(dir string) (remove func(), err error) {
	file := filepath.Join(dir, "pid")
	err = os.MkdirAll(dir, 0o755)
	if err == nil {
		err = durable.Write(file, 0o644, []byte(strconv.Itoa(os.Getpid())+"\n"))
	}
	if err != nil {
		return nil, fmt.Errorf("write the process ID: %w", err)
	}
	return func() { _ = os.Remove(file) }, nil // a stale file is harmless: drills check the process's command line
}
