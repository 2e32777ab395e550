package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/node/storage"
	"dems/transport"
)

// Invite writes an invitation for an additional server to the given writer. The node of a single server initially
// listens only on a loopback address, so Invite first makes it reachable at address. If address is "", Invite chooses
// one.
func (h *Host) Invite(ctx context.Context, address string, to io.Writer) error {
	lock, err := h.lockMachine(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()

	c, err := h.readConfig()
	if err != nil {
		return err
	}
	if err := h.checkMayInvite(ctx, c); err != nil {
		return err
	}
	registry, err := h.registry(ctx, c)
	if err != nil {
		return err
	}
	topology, err := storage.StoredTopology(h.dataFolder(c))
	if err != nil {
		return err
	}

	record := memberfile.Of(c.nodeID(), &topology)
	own, err := dialNodes(h.pkiFolder(c), record.Node, record.Cluster, nil)
	if err != nil {
		return err
	}
	defer own.endpoint.Close()

	reachesOwnNode := func(address string) bool { return own.status(ctx, record.Node, address).err == nil }
	if address, err = chooseAddress(address, c, record, reachesOwnNode); err != nil {
		return err
	}
	if err := h.restartOutdated(ctx, c, registry, len(record.Others()) == 0); err != nil {
		return err
	}

	made := &invitation{Version: h.Version, Cluster: record.Cluster, Members: record.Members}
	for _, frontEnd := range registry.FrontEnds {
		made.FrontEnds = append(made.FrontEnds, frontEnd.ID)
	}
	if err := h.pack(ctx, c, made); err != nil {
		return err
	}

	if err := h.openNode(ctx, c, own, record, address); err != nil {
		return err
	}
	err = retry(ctx, silenceTimeout, func() (err error) {
		made.Inviter, err = own.identify(ctx, localAddress(c.node.Get("DEMSD_LISTEN")))
		return err
	})
	if err != nil {
		return fmt.Errorf("this server's node does not respond: %w", err)
	}

	made.Former = h.members().Former
	// Own is the previous address of this server's node, so it does not apply to the new server.
	made.Former.Own = ""
	made.Made, made.Members[record.Node] = time.Now(), address
	return made.write(to)
}

func (h *Host) checkMayInvite(ctx context.Context, c *config) error {
	switch {
	case c.node == "" || c.client == "" || !h.has(authorityDir):
		return errors.New("this server is not set up: run demsd invite on one that has finished demsd setup or " +
			"demsd join")
	case !h.isActive(ctx, nodeUnit) || !h.isActive(ctx, frontEndUnit):
		return fmt.Errorf("DEMS is not running on this server: run demsd invite on another member, or run "+
			"systemctl start %s %s", nodeUnit, frontEndUnit)
	}
	return c.checkPort80()
}

// registry waits until the front end responds, and returns the cluster's registry of nodes and front ends.
func (h *Host) registry(ctx context.Context, c *config) (registry *client.RegistryView, err error) {
	api, err := h.connect(c, bySocket)
	if err != nil {
		return nil, err
	}
	defer api.Close()

	err = h.await(ctx, frontEndUnit, func(ctx context.Context) (err error) {
		registry, err = api.Registry(ctx)
		return err
	})
	return registry, err
}

// chooseAddress returns the address at which other servers will reach this node. given is the value of --address, or
// "". reachesOwnNode reports whether this node responds at an address. Only a single server can change its address
// here.
func chooseAddress(given string, c *config, record memberfile.Record, reachesOwnNode func(string) bool) (string, error) {
	present, isSole := record.Members[record.Node], len(record.Others()) == 0
	if present == "" {
		return "", fmt.Errorf("%s is not a voting member of a cluster that can accept more servers: see demsctl "+
			"cluster status", record.Node)
	}

	if given == "" {
		if !isSole {
			return present, nil
		}
		all, err := net.InterfaceAddrs()
		if err != nil {
			return "", err
		}
		if given, err = soleAddress(present, all, reachesOwnNode); err != nil {
			return "", err
		}
	}

	address := withPort(given, portOf(c.node.Get("DEMSD_LISTEN")))
	if !isSole && address != present {
		return "", fmt.Errorf("the other servers reach %s at %s: omit --address, or record a new address with demsd move",
			record.Node, present)
	}
	return address, checkNotSharedDomain(address, c)
}

// soleAddress chooses the address for a single server's node if the operator has not passed --address. present is the
// node's recorded address, and all lists the addresses of the machine's interfaces.
//
// It normally keeps the recorded address. It uses the machine's only address (see onlyAddress) instead if the recorded
// one is a loopback address. It also does so if the machine has just one address, and the recorded one is different and
// does not reach the node, because it may have been mistyped in an earlier invite.
func soleAddress(present string, all []net.Addr, reachesOwnNode func(string) bool) (string, error) {
	plain, err := onlyAddress(all)
	if !isLoopback(present) && (err != nil || plain == hostOf(present) || reachesOwnNode(present)) {
		return present, nil
	}
	return plain, err
}

// restartOutdated restarts the node and the front end if the package was upgraded but they still run the previous
// version, because demsd join requires the same version everywhere. On one of several servers, it returns an error
// instead: the operator must restart those one at a time, and check the others in between.
func (h *Host) restartOutdated(ctx context.Context, c *config, registry *client.RegistryView, isSole bool) error {
	isOutdated := func(r cluster.Registration) bool {
		isHere := r.ID == string(c.nodeID()) || r.ID == c.frontEndID()
		return isHere && r.Version != h.Version
	}
	if !slices.ContainsFunc(slices.Concat(registry.Nodes, registry.FrontEnds), isOutdated) {
		return nil
	}
	if !isSole {
		return fmt.Errorf("this server still runs an older version: finish its upgrade with systemctl try-restart %s %s",
			nodeUnit, frontEndUnit)
	}

	fmt.Fprintln(h.Out, "- restart the node and the front end, which still run an older version")
	// The front end goes first. It finishes its requests before it exits, and the new node may reject its old version.
	for _, unit := range []string{frontEndUnit, nodeUnit} {
		if err := h.systemctl(context.WithoutCancel(ctx), "try-restart", unit); err != nil {
			return err
		}
	}
	_, err := h.registry(ctx, c)
	return err
}

// openNode changes the recorded address of a single server's node to address, so that other servers can reach it. The
// node then listens on all interfaces, so the front end can still reach it over loopback.
func (h *Host) openNode(ctx context.Context, c *config, own *nodes, record memberfile.Record, address string) (err error) {
	present := record.Members[record.Node]
	if address == present {
		return nil
	}

	// Restart the node if its listening address changes. Also do so while its recorded address is a loopback address,
	// because an earlier invite may have been killed after editing node.conf, but before the restart.
	listen := ":" + portOf(c.node.Get("DEMSD_LISTEN"))
	fmt.Fprintf(h.Out, "- open %s to other servers at %s (UDP)\n", record.Node, address)
	if listen != c.node.Get("DEMSD_LISTEN") || isLoopback(present) {
		if err := h.restartWith(ctx, c, "DEMSD_LISTEN", listen); err != nil {
			return err
		}
	}

	// If something else responds at address, the address is wrong. But no response proves nothing, because a router may
	// forward the port only for connections from outside. In that case, put the address into DEMSD_PEERS first: a
	// single node accepts an unreachable address for itself only if its flags list it. demsd join tests the address
	// later.
	if got := own.status(ctx, record.Node, address); got.err != nil {
		if got.ID != "" || transport.IsRejection(got.err) || isLoopback(address) || ctx.Err() != nil {
			return fmt.Errorf("the address %s does not reach this server (%w).\n"+
				"Sales are not affected. Correct --address", address, got.err)
		}
		fmt.Fprintf(h.Out, "  This server cannot reach itself at that address, which is normal behind some "+
			"routers. The new server will test it.\n")
		if err := h.restartWith(ctx, c, "DEMSD_PEERS", peerOf(record.Node, address)); err != nil {
			return err
		}
	}

	if own.signer, err = access.LoadSigner(h.Root + tokenKey); err != nil {
		return err
	}
	move := cluster.Change{Kind: cluster.PutNode, Node: record.Node, Address: address}
	if err := retry(ctx, silenceTimeout, func() error { return own.change(ctx, localAddress(listen), move) }); err != nil {
		return err
	}
	return h.edit(nodeConf, &c.node, "DEMSD_PEERS", peerOf(record.Node, address))
}

// restartWith sets the variable name in node.conf to value, restarts the node, and waits until it has caught up.
// Clients' requests are delayed meanwhile.
func (h *Host) restartWith(ctx context.Context, c *config, name, value string) error {
	if err := h.edit(nodeConf, &c.node, name, value); err != nil {
		return err
	}
	if err := h.systemctl(context.WithoutCancel(ctx), "try-restart", nodeUnit); err != nil {
		return err
	}
	return h.startNode(ctx, c)
}
