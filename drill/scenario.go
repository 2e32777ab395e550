package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/report"
	"dems/drill/target"
	"dems/internal/wait"
)

// All stands for every scenario, in turns.
const All = "all"

type scenario struct {
	name   string
	about  string // what is done and what has to follow, for people
	faults bool   // whether nodes and front ends need --enable-faults
	// run does one round: it breaks something, waits for the effect, repairs it, and waits until
	// the cluster is whole.
	run func(ctx context.Context, r *round) error
}

// scenarios are in the order in which All has them.
var scenarios = []scenario{
	{"leader-kill", "kills the leader's process (SIGKILL). Another node takes over, and the killed one restarts with " +
		"its data.", false, killLeader},
	{"node-kill", "kills a random node, which may be the leader.", false, killNode},
	{"pause", "freezes a node (with SIGSTOP or docker pause) and then resumes it. Rounds alternate between the leader " +
		"and a follower. The other nodes don't wait for the frozen one.", false, stop},
	{"partition", "breaks the network in a different way in each of five rounds: it isolates the leader, separates a " +
		"minority that includes the leader, drops the leader's outgoing traffic, drops its incoming traffic, or " +
		"cuts it off from the front ends only. If the majority cannot reach the leader, it elects another. No " +
		"node is convicted for being unreachable.",
		true, partition},
	{"slow-network", "delays all traffic to and from a follower in the first round, the leader in the second, and " +
		"every node in the third.",
		true, slowNetwork},
	{"wrong-results", "makes the leader or a follower return wrong results, in alternate rounds. Clients still get " +
		"correct responses, and the other nodes convict and replace the faulty one.", true, wrongResults},
	{"wrong-state", "silently alters a record on the leader or a follower, in alternate rounds. The other nodes notice, " +
		"and convict and replace the faulty one.", true, wrongState},
	{"rolling-restart", "restarts the nodes one at a time (SIGTERM), and waits for a healthy cluster after each. A " +
		"leader hands over its role first.", false, restart},
}

// chosen returns the scenarios with that name.
func chosen(name string) []scenario {
	if name == OnSale {
		return saleScenarios()
	}
	if name == SharedBug {
		return []scenario{sharedBug}
	}
	return slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool { return name != All && name != s.name })
}

// Scenarios returns the names of the scenarios that All stands for.
func Scenarios() []string {
	var names []string
	for _, s := range scenarios {
		names = append(names, s.name)
	}
	return names
}

// About describes a scenario for people.
func About(name string) string {
	if name == OnSale {
		return aboutSale
	}
	for _, s := range chosen(name) {
		return s.about
	}
	return ""
}

func killLeader(ctx context.Context, r *round) error { return r.kill(ctx, r.leader()) }
func killNode(ctx context.Context, r *round) error   { return r.kill(ctx, r.shuffled()[0]) }

// kill kills a node, and starts it again once clients are answered without it.
func (r *round) kill(ctx context.Context, id cluster.NodeID) error {
	r.breaks(id, "killed %s")
	return inOrder(ctx, r.do(target.Kill, id), r.awaitElection, r.awaitAnswers, r.do(target.Start, id), r.awaitRepaired)
}

// stop freezes a node's process, and resumes it once clients get responses without it.
func stop(ctx context.Context, r *round) error {
	id := []cluster.NodeID{r.leader(), r.followers()[0]}[r.variant(2)]
	r.breaks(id, "paused %s")
	return inOrder(ctx, r.do(target.Pause, id), r.awaitElection, r.awaitDown, r.awaitAnswers, r.do(target.Resume, id),
		r.awaitRepaired)
}

func restart(ctx context.Context, r *round) error {
	order := r.shuffled()
	r.breaks("", fmt.Sprintf("restarted %v, one after the other", order))
	for _, id := range order {
		r.does("restarting %s", r.name(id))
		if err := inOrder(ctx, r.do(target.Restart, id), r.awaitWhole); err != nil {
			return err
		}
	}
	return inOrder(ctx, r.awaitAnswers, r.awaitRepaired)
}

const (
	cutTime     = 2 * time.Second // length of a partition that no front end can reach the node to clear
	longestCut  = time.Minute     // other partitions expire after this, in case the drill is killed
	slowTime    = 2 * time.Second // the minimum length of a network delay
	longestSlow = time.Minute
)

func partition(ctx context.Context, r *round) error {
	leader, others := r.leader(), []string{}
	for _, id := range r.Target.Nodes() {
		if id != leader {
			others = append(others, string(id))
		}
	}
	everybody := append([]string{cluster.FrontEnds}, others...)
	switch r.variant(5) {
	case 0:
		return r.cut(ctx, "cut %s off from all other nodes and front ends", cluster.BothWays, everybody)
	case 1:
		return r.cutMinority(ctx)
	case 2:
		return r.cut(ctx, "dropped all traffic from %s", cluster.Outgoing, everybody)
	case 3:
		return r.cut(ctx, "dropped all traffic to %s", cluster.Incoming, everybody)
	}
	return r.cut(ctx, "cut %s off from the front ends", cluster.BothWays, everybody[:1])
}

// cut disconnects the leader from peers, which include the front ends. No front end can then clear the fault, so it
// expires after cutTime. The round does not wait for an election: the leader may be back before it is missed.
func (r *round) cut(ctx context.Context, what string, direction cluster.Direction, peers []string) error {
	leader := r.leader()
	r.breaks(leader, what)
	fault := cluster.Fault{Kind: cluster.Partition, Lasts: cutTime, Direction: direction, Peers: peers}
	err := inOrder(ctx, r.inject(fault, leader), pause(cutTime))
	r.healed()
	if err != nil {
		return err
	}
	return inOrder(ctx, r.awaitAnswers, r.awaitRepaired)
}

// cutMinority separates the largest possible minority that includes the leader from the other nodes. Of five nodes,
// that is the leader and one follower. Front ends reach both sides.
func (r *round) cutMinority(ctx context.Context) error {
	leader, followers := r.leader(), r.followers()
	beside, majority := followers[:(len(r.Target.Nodes())-1)/2-1], followers[(len(r.Target.Nodes())-1)/2-1:]
	fault := cluster.Fault{Kind: cluster.Partition, Lasts: longestCut}
	for _, id := range majority {
		fault.Peers = append(fault.Peers, string(id))
	}
	what := "cut %s off from the majority of the nodes"
	if len(beside) > 0 {
		what = fmt.Sprintf("cut %%s with %v off from the majority of the nodes", beside)
	}
	r.breaks(leader, what)
	inject := r.inject(fault, append(beside, leader)...) // the leader last: until then nothing happens
	return inOrder(ctx, inject, r.awaitElection, r.awaitAnswers, r.endFaults, r.awaitRepaired)
}

// slowNetwork delays what nodes send and get, as between continents.
func slowNetwork(ctx context.Context, r *round) error {
	nodes := [][]cluster.NodeID{r.followers()[:1], {r.leader()}, r.Target.Nodes()}[r.variant(3)]
	if len(nodes) == 1 {
		r.breaks("", "delayed the network of "+r.name(nodes[0]))
		r.Node = string(nodes[0])
	} else {
		r.breaks("", "delayed the network of all nodes")
	}
	fault := cluster.Fault{Kind: cluster.Latency, Delay: 25 * time.Millisecond, Jitter: 10 * time.Millisecond,
		Lasts: longestSlow}
	if err := inOrder(ctx, r.inject(fault, nodes...), pause(slowTime), r.awaitAnswers, r.endFaults); err != nil {
		return err
	}
	r.healed()
	return r.awaitWhole(ctx)
}

func wrongResults(ctx context.Context, r *round) error {
	return r.makeWrong(ctx, cluster.WrongResults, "made %s return wrong results")
}

func wrongState(ctx context.Context, r *round) error {
	return r.makeWrong(ctx, cluster.WrongState, "altered the state of %s")
}

// makeWrong makes a node wrong, leader and follower in turns, and waits until it was convicted and
// votes again. It takes the node that was removed least often in the last hour, because nodes that
// are removed too often go into quarantine, and hands leadership over accordingly.
func (r *round) makeWrong(ctx context.Context, kind cluster.FaultKind, what string) error {
	nodes := r.shuffled()
	slices.SortStableFunc(nodes, func(a, b cluster.NodeID) int { return r.removals[a] - r.removals[b] })
	// nodes[0] gets the fault. In variant 0 it is also the leader, and in variant 1 another node is.
	if err := r.transfer(ctx, nodes[r.variant(2)]); err != nil {
		return err
	}
	wrong := cluster.Incarnation{Node: nodes[0]}
	r.watch.update(func(o *observation) {
		wrong.Number = o.node(wrong.Node).Incarnation
		o.wrong[wrong] = true
	})
	r.breaks(wrong.Node, what)
	if err := r.inject(cluster.Fault{Kind: kind}, wrong.Node)(ctx); err != nil {
		return err
	}
	convicted, err := r.awaitIncident(ctx, effectTimeout, notReplaced, cluster.ConvictionIncident, wrong)
	if err != nil {
		return err
	}
	r.ConvictMS = report.Milliseconds(convicted.at - r.at)
	if err := r.awaitReplaced(ctx, wrong); err != nil {
		return err
	}
	if err := r.endFaults(ctx); err != nil { // the replaced node has none left
		return err
	}
	r.healed()
	return r.awaitWhole(ctx)
}

// awaitReplaced waits until a convicted incarnation was removed and the next one votes. A node in
// quarantine is replaced by hand, as an operator would do.
func (r *round) awaitReplaced(ctx context.Context, wrong cluster.Incarnation) error {
	if _, err := r.awaitIncident(ctx, effectTimeout, notReplaced, cluster.RemovalIncident, wrong); err != nil {
		return err
	}
	r.removals[wrong.Node]++
	next := cluster.Incarnation{Node: wrong.Node, Number: wrong.Number + 1}
	if _, quarantined := r.watch.incident(cluster.QuarantineIncident, wrong, r.since); quarantined {
		r.byHand[next] = true // a manual replacement is recorded as a conviction
		r.What += "; " + string(wrong.Node) + " was quarantined, and then replaced manually"
		if err := r.replaceByHand(ctx, wrong.Node); err != nil {
			return err
		}
	}
	back, err := r.awaitIncident(ctx, wholeTimeout, notReplaced, cluster.ReadditionIncident, next)
	if err == nil {
		r.RepairMS = report.Milliseconds(back.at - r.at)
	}
	return err
}

// replaceByHand asks for a node to be replaced until the cluster accepts.
func (r *round) replaceByHand(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	for {
		_, err := r.api.ReplaceNode(ctx, id)
		if dems.CodeOf(err) != dems.Unavailable || !wait.For(ctx, retryInterval) {
			return err
		}
	}
}
