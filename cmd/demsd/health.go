package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/cluster"
	"dems/internal/wait"
	"dems/transport"
)

const (
	// healthTimeout is how long one health check may take.
	healthTimeout = 2 * time.Second
	// healthInterval is the pause between two attempts with --wait.
	healthInterval = 100 * time.Millisecond
	// maxHealthReport is the maximum number of bytes that are read from a front end's response.
	maxHealthReport = 4 << 10
)

// healthFlags are the flags that demsd health node and demsd health frontend share.
type healthFlags struct {
	listen string
	wait   time.Duration
	live   bool // ask only whether the process runs and does not hang
}

func newHealthCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "health",
		Short: "Check the health of the node or front end on this machine",
		Long: `Check the node or front end that runs on this machine, and exit with status 0 if it is healthy. Pass
the same flags or environment variables that you started it with. You can use this command as the
health check for a container that has no shell.

With --live, as in demsd health node --live, the command checks only that the process responds,
regardless of the state of the other servers. Use --live if a failed check causes your system to
restart the process.`,
		Example: `  demsd health node --id n1 --listen 127.0.0.1:7001
  demsd health node --id n1 --listen 127.0.0.1:7001 --live
  demsd health frontend --listen 127.0.0.1:8080 --wait 1m`,
		RunE: func(command *cobra.Command, _ []string) error { return command.Help() },
	}
	var flags healthFlags
	var id, pkiDir, dataDir, tlsCert, acmeDomain string
	node := &cobra.Command{
		Use:   "node",
		Short: "Check whether a node is responding and has replayed its log",
		Long: `Connect to a node's port, using that node's own certificate, and check its health. The check passes
once the node responds and has replayed its own log. The node may still be behind the other nodes or
disagree with them. To find out, run demsctl cluster status.

With --live, the check also passes while the node is loading its data directory, waiting for its
peers, catching up or being replaced. A --live check fails only if the node does not respond, if it
has hit a fatal error, or if it is the leader and its disk is not responding.`,
		Example: "  demsd health node --id n1 --listen 127.0.0.1:7001",
		PreRunE: required("id", "listen"),
		RunE: func(command *cobra.Command, _ []string) error {
			if err := checkID(id); err != nil {
				return usageError{err}
			}
			if dataDir != "" && wasRemoved(dataDir, cluster.NodeID(id)) {
				return fmt.Errorf("%s was removed from the cluster, and will never respond again", id)
			}
			return flags.report(command, func(ctx context.Context, address string) (string, error) {
				if flags.live {
					return askNodeLive(ctx, pkiDir, cluster.NodeID(id), address)
				}
				return askNode(ctx, pkiDir, cluster.NodeID(id), address)
			})
		},
	}
	node.Flags().StringVar(&id, "id", "", "the node's ID (required)")
	node.Flags().StringVar(&flags.listen, "listen", "", "HOST:PORT that the node listens on (required)")
	node.Flags().StringVar(&pkiDir, "pki-dir", defaultPKIDir, "directory with the node's certificate")
	node.Flags().StringVar(&dataDir, "data-dir", "",
		"the node's data directory, used to detect whether the node was removed from the cluster")
	frontEnd := &cobra.Command{
		Use:   "frontend",
		Short: "Check whether a front end is ready",
		Long: `Check a front end by requesting /readyz. The check passes if the front end can reach a majority of
the nodes and its writes are not failing repeatedly. With --live, the command requests /livez
instead, which does not depend on any node.`,
		Example: "  demsd health frontend --listen 127.0.0.1:8080 --wait 1m",
		RunE: func(command *cobra.Command, _ []string) error {
			return flags.report(command, func(ctx context.Context, address string) (string, error) {
				url := "http://" + address
				if tlsCert != "" || acmeDomain != "" {
					url = "https://" + address
				}
				if flags.live {
					return askPath(ctx, url+"/livez", "live")
				}
				return askFrontEnd(ctx, url)
			})
		},
	}
	frontEnd.Flags().StringVar(&tlsCert, "tls-cert", "", "the front end's --tls-cert, if it has one")
	frontEnd.Flags().StringVar(&acmeDomain, "acme-domain", "", "the front end's --acme-domain, if it has one")
	frontEnd.Flags().StringVar(&flags.listen, "listen", defaultListen, "HOST:PORT that the front end listens on")
	for _, each := range []*cobra.Command{node, frontEnd} {
		each.Flags().DurationVar(&flags.wait, "wait", 0, "if the check fails, keep retrying for up to this long")
		each.Flags().BoolVar(&flags.live, "live", false, "check only that the process responds (a liveness probe)")
		command.AddCommand(each)
	}
	return command
}

// report calls ask until it succeeds or --wait has passed, but at least once. If ask succeeds, report prints its
// result.
func (f *healthFlags) report(
	command *cobra.Command, ask func(ctx context.Context, address string) (string, error),
) error {
	address, err := reachable(f.listen)
	if err != nil {
		return usageError{err}
	}
	if f.wait < 0 {
		return usageError{errors.New("--wait: use a positive duration, for example 1m")}
	}
	for deadline := time.Now().Add(f.wait); ; {
		ctx, cancel := context.WithTimeout(command.Context(), healthTimeout)
		description, err := ask(ctx, address)
		cancel()
		switch {
		case err == nil:
			_, err = fmt.Fprintln(command.OutOrStdout(), description)
			return err
		case f.wait == 0:
			return err
		case time.Now().After(deadline):
			return fmt.Errorf("not healthy within %v: %w", f.wait, err)
		case !wait.For(command.Context(), healthInterval):
			return err
		}
	}
}

// reachable returns the address at which this machine can reach a local server that listens on listen. It replaces a
// wildcard host with the loopback address.
func reachable(listen string) (string, error) {
	host, port, err := net.SplitHostPort(listen)
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
		if ip != nil && ip.To4() == nil {
			host = "::1"
		}
	}
	address := net.JoinHostPort(host, port)
	if err != nil || checkAddress(address) != nil {
		return "", fmt.Errorf("--listen %q: use the HOST:PORT that the server listens on", listen)
	}
	return address, nil
}

// askNode returns a one-line description of node id if it is healthy, and otherwise an error with the reason.
func askNode(ctx context.Context, pkiDir string, id cluster.NodeID, address string) (string, error) {
	status, err := nodeStatus(ctx, pkiDir, id, address)
	switch {
	case err != nil:
		return "", err
	case !status.Ready && status.Fresh && status.Incarnation == 1:
		return "", fmt.Errorf("%s has not caught up yet: it is waiting for the other initial nodes or for demsctl "+
			"cluster add; see its log", id)
	case !status.Ready:
		return "", fmt.Errorf("%s has not caught up yet: it has applied log entry %d", id, status.Applied)
	}
	return fmt.Sprintf("%s is healthy: incarnation %d, applied %d", id, status.Incarnation, status.Applied), nil
}

// askNodeLive returns a one-line description of node id if it is running and does not hang. A node needs the lock on
// its state to report its status, so a response shows that more than its network code works.
func askNodeLive(ctx context.Context, pkiDir string, id cluster.NodeID, address string) (string, error) {
	status, err := nodeStatus(ctx, pkiDir, id, address)
	switch {
	case isStarting(err):
		return fmt.Sprintf("%s is live: it is opening its data directory", id), nil
	case err != nil:
		return "", err
	}
	return fmt.Sprintf("%s is live: incarnation %d, applied %d", id, status.Incarnation, status.Applied), nil
}

// isStarting reports whether err is a node's response that it is opening its data directory, which it does when it
// starts and after a replacement. It compares messages, because the cause of an error crosses the network as text.
func isStarting(err error) bool {
	answer, ok := errors.AsType[*cluster.ReplicaError](err)
	return ok && answer.Kind == cluster.NotReady && answer.Err != nil && answer.Err.Error() == cluster.ErrStarting.Error()
}

// nodeStatus asks a node for its status, with the node's own certificate.
func nodeStatus(
	ctx context.Context, pkiDir string, id cluster.NodeID, address string,
) (status cluster.NodeStatus, err error) {
	credentials, err := transport.LoadCredentials(pkiDir, transport.RoleNode, string(id))
	if err != nil {
		return status, err
	}
	endpoint, err := openEndpoint(transport.Config{
		Credentials: credentials,
		Resolve:     func(cluster.NodeID) (string, bool) { return address, true },
	})
	if err != nil {
		return status, err
	}
	defer func() { err = errors.Join(err, endpoint.Close()) }()

	node := endpoint.Peer(id)
	defer func() { err = errors.Join(err, node.Close()) }()
	status, err = node.Status(ctx)
	if err != nil {
		return status, fmt.Errorf("%s does not respond: %w", id, err)
	}
	return status, nil
}

// askFrontEnd is like askNode for the front end at url.
func askFrontEnd(ctx context.Context, url string) (string, error) {
	return askPath(ctx, url+"/readyz", "ready")
}

// askPath requests url from a front end, and succeeds if the response has status 200. state is "ready" or "live", and
// is used only in the result and the error.
func askPath(ctx context.Context, url, state string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	client := &http.Client{Transport: &http.Transport{ // unlike the default transport, this ignores HTTP_PROXY
		DisableKeepAlives: true,
		// The certificate is for the public domain, so it would not match this local address. Skipping the verification
		// is safe, because the request contains no secret.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
	response, err := client.Do(request)
	if err != nil {
		return "", fmt.Errorf("the front end does not respond: %w", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxHealthReport))
	if err != nil {
		return "", fmt.Errorf("the front end does not respond: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the front end is not %s:\n%s", state, strings.TrimSpace(string(body)))
	}
	return "the front end is " + state, nil
}
