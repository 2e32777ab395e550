package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dems/test/compare/internal/caller"
	"dems/test/compare/internal/peer"
	"dems/test/compare/internal/postgres"
	"dems/test/compare/internal/redis"
	"dems/test/internal/launch"
)

// restCommand is the first argument of a process that is the front end of a peer.
const restCommand = "rest"

// peerCluster is the running servers of a peer.
type peerCluster interface {
	Address() string
	Processes() []int
	Stop() error
}

// peers are the stores that -peers can name.
var peers = map[string]struct {
	check func() error
	start func(ctx context.Context, dir string) (peerCluster, error)
	open  func(ctx context.Context, address string) (peer.Store, error)
}{
	"postgres": {postgres.CheckInstalled, func(ctx context.Context, dir string) (peerCluster, error) {
		return postgres.Start(ctx, dir, postgres.StoreConnections)
	}, postgres.Open},
	"redis": {redis.CheckInstalled, func(ctx context.Context, dir string) (peerCluster, error) {
		return redis.Start(ctx, dir)
	}, redis.Open},
}

func (s *settings) setPeers(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if _, isKnown := peers[name]; !isKnown {
			return fmt.Errorf("%q is not one of %s", name, strings.Join(slices.Sorted(maps.Keys(peers)), ", "))
		}
		s.peers = append(s.peers, name)
	}
	return nil
}

// peerSystems returns the peers that were chosen, if they are installed.
func peerSystems(s settings, stderr io.Writer) (systems []system, err error) {
	for _, name := range s.peers {
		if err := peers[name].check(); err != nil {
			return nil, err
		}

		systems = append(systems, system{name, func(ctx context.Context, use func(service) error) error {
			cluster, err := peers[name].start(ctx, s.dir)
			if err != nil {
				return err
			}
			return errors.Join(withREST(ctx, name, cluster, stderr, use), cluster.Stop())
		}})
	}
	return systems, nil
}

// restSettings are the first line of a front end's input. A command line would show the password.
type restSettings struct {
	Peer, Address string
	Key           ed25519.PublicKey
}

// withREST runs a peer's front end while use runs. It is a process, so that its processor time is not the load's.
func withREST(ctx context.Context, name string, cluster peerCluster, stderr io.Writer, use func(service) error) (err error) {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}

	settings, err := json.Marshal(restSettings{name, cluster.Address(), public})
	if err != nil {
		return err
	}

	rest := exec.Command(executable, restCommand)
	rest.Stdin, rest.Stderr = bytes.NewReader(settings), stderr
	process, url, err := launch.Ready(ctx, rest)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, process.Stop()) }()

	return use(service{
		url: url, signer: caller.Signer{Key: private},
		frontEnd: []int{rest.Process.Pid}, nodes: withChildren(cluster.Processes()),
	})
}

// runREST is a peer's front end. It prints its URL when it is ready, and runs until ctx ends.
func runREST(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
	var s restSettings
	if err := json.NewDecoder(stdin).Decode(&s); err != nil {
		return err
	}
	chosen, isKnown := peers[s.Peer]
	if !isKnown {
		return fmt.Errorf("there is no peer %q", s.Peer)
	}
	store, err := chosen.open(ctx, s.Address)
	if err != nil {
		return err
	}
	defer store.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}

	server := &http.Server{Handler: peer.NewHandler(store, s.Key)}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	fmt.Fprintf(stdout, "ready: http://%s\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// withChildren adds the processes that some have started. PostgreSQL has one for each connection. It needs Linux.
func withChildren(parents []int) []int {
	all := slices.Clone(parents)
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := os.ReadFile(file) // empty if the process has ended
		isChild := slices.ContainsFunc(parents, func(parent int) bool {
			return strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent))
		})
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file))); err == nil && isChild {
			all = append(all, pid)
		}
	}
	return all
}
