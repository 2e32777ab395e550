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

// JoinOptions are what the operator asks of a join.
type JoinOptions struct {
	Address  string            // of the node, as CheckAddress takes it; "" finds it
	FrontEnd map[string]string // variables in which this server differs from the inviting one
	SetAside bool              // the machine's former data and keys may be set aside
}

// join is one run of Join.
type join struct {
	*Host
	JoinOptions
	invitation    *invitation
	nodes         *nodes
	topology      cluster.Topology // as the leader has last reported it
	found, wanted *config
	record        memberfile.Record // as it was found
	claim         claim
}

// Join reads an invitation, and makes this machine a further server of that cluster.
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
	if errors.Is(err, errInviterBehind) { // this machine has to go on selling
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

// dial connects to the cluster under a passing name, because the ID is not chosen yet. The keys for that lie in
// memory-backed /run for a moment.
func (j *join) dial() error {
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
	known := j.membership(j.found) // before the look, so that it is not newer
	if _, err := j.refreshTopology(ctx); err != nil {
		return nil, err
	}
	if err := checkInviter(known, &j.topology); err != nil {
		return nil, err
	}
	if err := j.checkClaim(ctx); err != nil {
		return nil, err
	}
	if j.claim != confirmed { // the node of an unfinished join may get its vote while the cluster settles
		if err := firstFailure(ctx, j.checkUnused, j.checkMembers, j.awaitPendingChanges, j.checkClaim); err != nil {
			return nil, err
		}
	}

	finish := []step{
		{"start the front end, now and at every boot", j.startFrontEnd},
		{"save a backup into " + backupDir + ", now and every hour", j.startBackups},
	}
	if j.claim == confirmed { // an earlier join has come this far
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
	if j.claim == vacated {
		steps = append(steps, step{fmt.Sprintf("remove %s, which this server replaces", j.nodes.vacated), j.vacate})
	}
	return slices.Concat(steps, []step{
		{fmt.Sprintf("store the keys and the settings of %s and %s in %s", id, j.wanted.frontEndID(), configDir), j.install},
		{fmt.Sprintf("start %s, now and at every boot", id), j.startNewcomer},
		{fmt.Sprintf("add it at %s, and wait until it has the data and is a voting member", j.Address), j.add},
	}, finish), nil
}

// refreshTopology updates the topology, and returns the leader's address.
func (j *join) refreshTopology(ctx context.Context) (string, error) {
	leader, err := j.nodes.leader(ctx)
	if err != nil {
		return "", err
	}
	j.topology = leader.Topology
	return j.topology.Site(leader.ID).Address, nil
}

// freeID returns an ID whose number is above that of every node, and that no front end has.
func freeID(topology *cluster.Topology, frontEnds []string) cluster.NodeID {
	number := 1
	for _, site := range topology.Sites {
		taken, _ := strconv.Atoi(strings.TrimPrefix(string(site.Node), "n")) // 0 for other names
		number = max(number, taken+1)
	}
	for slices.Contains(frontEnds, fmt.Sprint("fe", number)) {
		number++
	}
	return cluster.NodeID(fmt.Sprint("n", number))
}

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
	// The node records its vote a moment after the leader.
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

// revokeFormerIdentity revokes the IDs under which this machine was a member before. Otherwise the status would go on
// missing its former front end.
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

// startBackups expects the first copy to fail, because its key has not travelled.
func (j *join) startBackups(ctx context.Context) error {
	err := j.startTimers(ctx)
	if errors.Is(err, errBackup) && j.invitation.Settings[backupConf]["DEMSCTL_COPY"] != "" {
		j.invitation.note("The first backup, or copying it, failed: see systemctl status %s.", backupUnit)
		return nil
	}
	return err
}

// routingAdvice says how to get visitors to the server whose node has address.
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

// printSummary says what remains to do.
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
