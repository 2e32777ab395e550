package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/transport"
)

// JoinOptions are the operator's choices for Join.
type JoinOptions struct {
	Address  string            // the node's HOST or HOST:PORT; "" to detect it
	FrontEnd map[string]string // variables for frontend.conf that override those of the inviting server
	SetAside bool              // the machine's previous data and keys may be moved aside
}

// join is the state of one run of Join. found is the machine's configuration before the run, and wanted is the one to
// write.
//
// A newcomer is a server that has begun to join, but whose node is not yet a voting member.
type join struct {
	*Host
	JoinOptions
	invitation    *invitation
	nodes         *nodes
	topology      cluster.Topology // as the leader has last reported it
	found, wanted *config
	record        memberfile.Record // the members file before the run
	claim         claim             // whether this machine already is a member, or only appears to be one
}

// Join reads an invitation, and adds this machine to the invitation's cluster as another server. It tests the network
// before it changes the cluster. It asks the nodes directly to add the new node, so it needs neither DNS nor a front
// end.
func (h *Host) Join(ctx context.Context, from io.Reader, options JoinOptions) error {
	invitation, err := readInvitation(from, h.Version)
	if err != nil {
		return unchanged(err)
	}
	lock, err := h.lockMachine(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()

	j := &join{Host: h, JoinOptions: options, invitation: invitation}
	if j.found, err = h.readConfig(); err != nil {
		return err
	}
	j.record = h.members()
	if err := j.dial(); err != nil {
		return unchanged(err)
	}
	defer j.nodes.endpoint.Close()

	fmt.Fprintln(h.Out, "- check the version, the clock, the disk, the ports, and UDP in both directions")
	steps, err := j.plan(ctx)
	if errors.Is(err, errInviterBehind) {
		// This machine has newer data than the inviting server, so it must keep running. Leave out the advice below,
		// which could tell the operator to stop it.
		return unchanged(err)
	}
	if err == nil {
		err = h.perform(ctx, steps)
	}
	if err != nil {
		return fmt.Errorf("%w\n"+
			"%sNothing is lost. Fix the cause, and run demsd invite and demsd join again", err, j.describeIndependentSales(ctx))
	}
	return j.printSummary()
}

// dial sets j.nodes to a client for the invitation's cluster. The node's ID has not been chosen yet, so the client uses
// a certificate with a temporary random name. Issuing it requires the invitation's keys as files, so dial briefly
// writes them to scratchDir, which is in memory.
func (j *join) dial() error {
	// The invitation may be old, so this detects only a local clock that is behind.
	if err := checkClock("the inviting server", j.invitation.Made, time.Time{}, time.Now()); err != nil {
		return err
	}

	dir := j.Root + scratchDir
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for _, name := range []string{pkiDir + "/ca.crt", authorityKey, tokenKey} {
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), j.invitation.Files[name], 0o600); err != nil {
			return err
		}
	}

	signer, err := access.LoadSigner(filepath.Join(dir, filepath.Base(tokenKey)))
	if err != nil {
		return err
	}
	name := "join-" + strings.ToLower(rand.Text()[:8])
	if err := transport.Issue(dir, dir, transport.RoleNode, name); err != nil {
		return fmt.Errorf("check this server's clock: %w", err)
	}
	if j.nodes, err = dialNodes(dir, cluster.NodeID(name), j.invitation.Cluster, j.invitation.Members); err != nil {
		return err
	}
	j.nodes.signer = signer
	return nil
}

// plan checks the machine and the cluster, and returns the steps that remain.
func (j *join) plan(ctx context.Context) ([]step, error) {
	// Read this machine's list of members before the leader's topology. In the other order, a server that joins in
	// between would be in the list but not in the topology, and checkInviter would wrongly conclude that the inviting
	// server was rolled back to a disk snapshot.
	known := j.membership(j.found)
	if _, err := j.refreshTopology(ctx); err != nil {
		return nil, err
	}
	if err := checkInviter(known, &j.topology); err != nil {
		return nil, err
	}
	if err := j.checkClaim(ctx); err != nil {
		return nil, err
	}
	if j.claim != confirmed {
		// checkClaim runs again, because the node from this machine's unfinished join may become a voting member during
		// awaitPendingChanges.
		if err := firstFailure(ctx, j.checkUnused, j.checkMembers, j.awaitPendingChanges, j.checkClaim); err != nil {
			return nil, err
		}
	}

	finish := []step{
		{"start the front end, now and at every boot", j.startFrontEnd},
		{backupsTitle, j.startBackups},
	}
	if j.claim == confirmed { // an earlier run has already made this machine a voting member
		j.Address = j.topology.Site(j.record.Node).Address
		j.wanted = j.wantedConfig(j.record.Node)
		return append([]step{{fmt.Sprintf("%s is already a member, and keeps its settings", j.record.Node), j.resume}}, finish...), nil
	}

	id := freeID(&j.topology, j.invitation.FrontEnds)
	if err := j.findAddress(ctx); err != nil {
		return nil, err
	}
	j.wanted = j.wantedConfig(id)
	if err := j.checkMachine(ctx); err != nil {
		return nil, err
	}

	var steps []step
	if j.claim == vacated { // this machine takes the place of a member whose data is lost or unreachable
		steps = append(steps, step{fmt.Sprintf("remove %s, which this server replaces", j.nodes.vacated), j.vacate})
	}
	return slices.Concat(steps, []step{
		{fmt.Sprintf("store the keys and the settings of %s and %s in %s", id, j.wanted.frontEndID(), configDir), j.install},
		{fmt.Sprintf("start %s, now and at every boot", id), j.startNewcomer},
		{fmt.Sprintf("add it at %s, and wait until it has the data and is a voting member", j.Address), j.add},
	}, finish), nil
}

// refreshTopology sets j.topology to the leader's topology, and returns the leader's address.
func (j *join) refreshTopology(ctx context.Context) (string, error) {
	leader, err := j.nodes.leader(ctx)
	if err != nil {
		return "", err
	}
	j.topology = leader.Topology
	return j.topology.Site(leader.ID).Address, nil
}

// freeID returns the ID for the new node: "n" and a number that is higher than that of any node in topology. It skips
// numbers for which the matching front end ID, such as fe4 for n4, is in frontEnds.
func freeID(topology *cluster.Topology, frontEnds []string) cluster.NodeID {
	number := 1
	for _, site := range topology.Sites {
		taken, _ := strconv.Atoi(strings.TrimPrefix(string(site.Node), "n")) // 0 for an ID that is not of the form nNUMBER
		number = max(number, taken+1)
	}
	for slices.Contains(frontEnds, fmt.Sprint("fe", number)) {
		number++
	}
	return cluster.NodeID(fmt.Sprint("n", number))
}

// findAddress completes j.Address. The host defaults to the local address from which this machine reaches a member, and
// the port to nodePort.
func (j *join) findAddress(ctx context.Context) (err error) {
	if j.Address == "" {
		if j.Address, err = addressTowards(ctx, j.nodes.addresses[j.nodes.ids()[0]]); err != nil {
			return err
		}
	}
	j.Address = withPort(j.Address, nodePort)
	return nil
}

func (j *join) startFrontEnd(ctx context.Context) error {
	// The node learns that it is a voting member slightly later than the leader. Wait until it has written that to the
	// members file.
	err := j.await(ctx, nodeUnit, func(context.Context) error {
		if j.members().IsNewcomer() {
			return fmt.Errorf("it has not recorded its voting membership in %s", membersFile)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := j.systemctl(ctx, "enable", "--now", nodeUnit, frontEndUnit); err != nil {
		return err
	}

	api, err := j.connect(j.wanted, byOwnPort)
	if err != nil {
		return err
	}
	defer api.Close()
	return j.await(ctx, frontEndUnit, func(ctx context.Context) error {
		if _, err := api.Registry(ctx); err != nil {
			return err
		}
		return j.revokeFormerIdentity(ctx, api)
	})
}

// revokeFormerIdentity revokes the node and the front end that this machine replaces, or that it ran as a previous
// member. Otherwise the cluster status would keep reporting the previous front end as unreachable.
func (j *join) revokeFormerIdentity(ctx context.Context, api *client.Client) error {
	node, frontEnd := j.nodes.vacated, frontEndOf(j.nodes.vacated)
	wasMember := j.record.Cluster == j.topology.Cluster && !j.record.IsNewcomer()
	if wasMember && j.topology.Site(j.record.Node).Phase == cluster.Removed && (node == "" || node == j.record.Node) {
		node, frontEnd = j.record.Node, cmp.Or(j.found.frontEnd.Get("DEMSD_ID"), frontEndOf(j.record.Node))
	}
	if node == "" {
		return nil
	}

	_, err := api.Revoke(ctx, "node/"+string(node))
	if err == nil {
		_, err = api.Revoke(ctx, "frontend/"+frontEnd)
	}
	return err
}

// startBackups calls startJobs. If backups are copied to another machine, a failure of the first one is only noted. It
// is expected then, because the invitation does not include the key for copying.
func (j *join) startBackups(ctx context.Context) error {
	err := j.startJobs(ctx)
	if errors.Is(err, errBackup) && j.invitation.Settings[backupConf]["DEMSCTL_COPY"] != "" {
		j.invitation.note("The first backup, or copying it, failed: see systemctl status %s.", backupUnit)
		return nil
	}
	return err
}

// routingAdvice tells the operator how to direct visitors to the server whose node is at address.
func (c *config) routingAdvice(address string) string {
	if c.isBehindBalancer() {
		return "add this server to your load balancer, with the PROXY protocol turned on."
	}

	public := "this server's public address"
	if ip := net.ParseIP(hostOf(address)); ip.IsGlobalUnicast() && !ip.IsPrivate() {
		public = ip.String()
	}
	return fmt.Sprintf("add %s to the DNS records of %s.", public, strings.Join(c.domains(), " and "))
}

// printSummary prints the result of the join and the next steps.
func (j *join) printSummary() error {
	servers := len(j.nodes.addresses)

	var text strings.Builder
	fmt.Fprintf(&text, "joined: %s is a voting member at %s, and %s serves %s. Servers: %d.\n",
		j.wanted.nodeID(), j.Address, j.wanted.frontEndID(), j.wanted.url(), servers)
	fmt.Fprintln(&text, "Next:", j.wanted.routingAdvice(j.Address))
	for _, note := range j.invitation.Notes {
		fmt.Fprintln(&text, "note:", note)
	}
	if servers == 2 {
		text.WriteString("warning: two servers are less safe than one, because losing either stops sales. Join a third now.\n")
	}
	_, err := fmt.Fprint(j.Out, text.String())
	return err
}
