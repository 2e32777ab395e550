package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/test/faultnet"
)

const (
	// resumeTime bounds how long the first faulty leader may hold up a valid entry. slowLeaderTime bounds how long one
	// that keeps delaying writes may lead.
	resumeTime     = 3 * time.Second
	slowLeaderTime = 15 * time.Second
	// lastingWrites is how many writes have to succeed after a leader has mistreated one. They fill more than three
	// batches, so a leader that is still in office mistreats another.
	lastingWrites = 5
	// crashWindow bounds the time from a deposal until the crash that follows it. An election takes about as long.
	crashWindow = 10 * time.Millisecond
)

// nearby is the link between near servers. An election over it takes time, so a crash can interrupt it.
var nearby = faultnet.Link{Delay: time.Millisecond}

// casualty is the node that crashes just after a leader is deposed.
type casualty string

const (
	nobody        casualty = ""
	newLeader     casualty = "the new leader"
	complainer    casualty = "a complainer"
	deposedLeader casualty = "the deposed leader"
)

var casualties = []casualty{newLeader, complainer, deposedLeader}

// badLeadership is one episode with a faulty leader in an otherwise healthy cluster.
type badLeadership struct {
	leaderFault
	casualty     casualty
	isContagious bool // the next leader has the same fault
}

// playLeaders gives a healthy cluster either a faulty leader, or a correct one that is slandered.
func (s *simulation) playLeaders(ctx context.Context) error {
	if len(s.IDs()) < 3 {
		return nil
	}
	if err := s.awaitLateConvictions(ctx); err != nil {
		return err
	}
	if err := s.forgetDeposals(ctx); err != nil {
		return err
	}

	random := s.stream(leaderStream)
	if random.IntN(3) == 0 {
		return s.slanderLeader(ctx, random, random.IntN(2) == 0)
	}

	episode := badLeadership{leaderFault: drawLeaderFault(random)}
	switch {
	case len(s.IDs()) >= 5 && episode.target != verdicts && random.IntN(2) == 0:
		episode.isContagious = true
	case random.IntN(3) > 0:
		episode.casualty = pick(random, casualties)
	}
	return s.leadBadly(ctx, random, episode)
}

// forgetDeposals restarts all nodes if a leader was deposed earlier in the run. The nodes would otherwise hesitate to
// depose another, and the limits on time are for the first.
func (s *simulation) forgetDeposals(ctx context.Context) error {
	if s.leaders.deposals.Load() > 0 {
		for _, id := range s.IDs() {
			s.stop(id, true)
		}
		s.startAll()
	}
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("before a leader is judged: %w", err)
	}
	return s.probe(ctx)
}

// limit returns how long a valid entry may take in a cluster of that many nodes.
func (b badLeadership) limit(nodes int) time.Duration {
	switch {
	case b.isContagious:
		return 3 * resumeTime // the second deposal may need more evidence
	case b.casualty == nobody:
		return resumeTime
	case b.casualty == deposedLeader || nodes >= 5:
		return resumeTime + electionTime
	}
	// The correct nodes are no majority while one of them is down. The faulty one may lead again, and then look like a
	// bug that all nodes share.
	return RecoveryTime
}

// leadBadly plays episode. The entries that the leader mistreats have to be executed while it still has its fault.
func (s *simulation) leadBadly(ctx context.Context, random *rand.Rand, episode badLeadership) error {
	s.Network.SetAll(nearby)
	leader, mistreated := s.WaitLeader(), s.leaders.mistreated.Load()
	select {
	case <-s.leaders.deposing: // from earlier in the run
	default:
	}

	s.leaders.afflict(leader, episode.leaderFault, episode.isContagious)
	trial := &leaderTrial{
		badLeadership: episode, client: newClient(s, 0), leader: leader, limit: episode.limit(len(s.IDs())),
		mistreatedBefore: mistreated,
	}
	switch episode.target {
	case registrations:
		trial.client.frontEnd = s.Core(officeFrontEnd)
		defer s.StopCore(officeFrontEnd)
	case verdicts:
		trial.incarnation = s.Status(leader).Incarnation
		s.inject(ctx, leader, cluster.Fault{Kind: cluster.WrongResults})
	}

	err := s.superviseDuring(ctx, random, trial)
	if err == nil && !trial.hasStruck() {
		err = errors.New("the fault has never struck")
	}
	if err := cmp.Or(err, s.checkBlame(ctx)); err != nil {
		return fmt.Errorf("%v (%s, crash of %q, contagious %t): %w",
			episode.leaderFault, leader, episode.casualty, episode.isContagious, err)
	}

	s.endFaults(ctx)
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after %v: %w", RecoveryTime, episode.leaderFault, err)
	}
	return nil
}

// superviseDuring runs trial. Meanwhile it restarts nodes that exit, and has the trial's casualty crash.
func (s *simulation) superviseDuring(ctx context.Context, random *rand.Rand, trial *leaderTrial) error {
	ended := make(chan error, 1)
	go func() { ended <- trial.run(ctx) }()

	for deposing := s.leaders.deposing; ; s.supervise() {
		select {
		case err := <-ended:
			return err
		case by := <-deposing:
			deposing = nil
			s.crashAfterDeposal(ctx, random, trial.casualty, trial.leader, by)
		case <-time.After(pollInterval):
		}
	}
}

// crashAfterDeposal kills who, and starts it again. The node by has just begun to depose the node deposed.
func (s *simulation) crashAfterDeposal(ctx context.Context, random *rand.Rand, who casualty, deposed, by cluster.NodeID) {
	var victim cluster.NodeID
	switch who {
	case complainer:
		victim = by
	case deposedLeader:
		victim = deposed
	case newLeader:
		s.await(electionTime, time.Millisecond, func() bool {
			for _, id := range s.besides([]cluster.NodeID{deposed}) {
				if s.statusOf(ctx, id).Leader == id {
					victim = id
				}
			}
			return victim != ""
		})
	}
	if victim == "" {
		return
	}

	time.Sleep(upTo(random, crashWindow))
	s.logger.Info(string(who)+" crashes after a deposal", "node", victim)
	s.stop(victim, true)
	time.Sleep(upTo(random, 2*electionTime))
	s.start(victim)
}

// checkBlame returns an error if a front end calls a node that leads correctly unable to lead.
func (s *simulation) checkBlame(ctx context.Context) error {
	for _, view := range s.frontEnds[0].Status(ctx).Nodes {
		if view.Problems.Has(cluster.CannotLead) && !s.leaders.leadsBadly(view.ID) && s.statusOf(ctx, view.ID).Ready {
			return fmt.Errorf("%s leads correctly, and has the problems %v", view.ID, view.Problems)
		}
	}
	return nil
}

// leaderTrial is a client that needs the entries that a faulty leader mistreats. It doesn't use the cluster's methods,
// so it can run beside the simulation's goroutine.
type leaderTrial struct {
	badLeadership
	client           *client
	leader           cluster.NodeID
	incarnation      uint64        // of leader, if it has wrong results
	limit            time.Duration // for each entry
	mistreatedBefore int64         // by earlier leaders
	sent             int
}

func (t *leaderTrial) hasStruck() bool {
	return t.client.simulation.leaders.mistreated.Load() > t.mistreatedBefore
}

func (t *leaderTrial) run(ctx context.Context) error {
	leaders, history := t.client.simulation.leaders, t.client.simulation.history

	var err error
	switch t.target {
	case timeEntries:
		err = t.awaitExpiry(ctx)
	case verdicts:
		err = cmp.Or(t.sellUntil(ctx, "a verdict is due", slowLeaderTime, t.hasStruck),
			t.sellUntil(ctx, "it is convicted", t.limit, func() bool {
				roster := history.roster()
				status, _ := roster.Of(t.leader)
				hasRestarted := !leaders.leadsBadly(t.leader) // that has ended its wrong results, too
				return status.Condition != cluster.Correct || status.Incarnation > t.incarnation || hasRestarted
			}))
	case registrations:
		err = t.sellUntil(ctx, "the front end has registered", t.limit, func() bool { return t.sent > 0 })
	default:
		err = t.sellUntil(ctx, "the fault strikes", slowLeaderTime, t.hasStruck)
		if err == nil && t.manner == delays {
			err = t.sellUntil(ctx, "another node leads", slowLeaderTime, func() bool { return leaders.lastProposer() != t.leader })
		}
		if err == nil && t.manner == delays && t.isContagious {
			err = t.sellUntil(ctx, "a correct node leads", slowLeaderTime, func() bool { return !leaders.leadsBadly(leaders.lastProposer()) })
		}
	}
	if err != nil {
		return err
	}

	last := t.sent + lastingWrites
	hasYielded := leaders.lastProposer() != t.leader
	if err := t.sellUntil(ctx, "the last write", RecoveryTime, func() bool { return t.sent >= last }); err != nil {
		return err
	}
	if hasYielded && t.casualty == nobody && leaders.lastProposer() == t.leader && leaders.leadsBadly(t.leader) {
		return errors.New("it has won leadership back")
	}
	return nil
}

// sellUntil sends writes until isReached returns true, which must happen within atMost. goal describes that condition.
func (t *leaderTrial) sellUntil(ctx context.Context, goal string, atMost time.Duration, isReached func() bool) error {
	event, customer := testEvent(0), testCustomer(0)
	for deadline := time.Now().Add(atMost); !isReached(); time.Sleep(writeInterval) {
		if time.Now().After(deadline) {
			return fmt.Errorf("it takes more than %v until %s", atMost, goal)
		}

		command := dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}
		if t.target == orders {
			command = dems.Command{Op: dems.PutOrder, By: customer, Customer: customer, Party: dems.Party{OrderID: "trial"}}
			command.Items = &[]dems.Item{{Event: event, Seats: 1}}
		}
		if err := t.send(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// send returns an error unless command gets its result within the limit. Only a crash excuses a failed attempt.
func (t *leaderTrial) send(ctx context.Context, command dems.Command) error {
	ctx, cancel := context.WithTimeout(ctx, t.limit)
	defer cancel()

	t.sent++
	command.Key = fmt.Sprint("trial-", t.sent)
	began, floor := time.Now(), t.client.simulation.history.acknowledged()
	err := t.client.ask(ctx, &command, floor)
	for err != nil && t.casualty != nobody && wait.For(ctx, pollInterval) {
		err = t.client.ask(ctx, &command, floor)
	}
	if err != nil {
		return fmt.Errorf("%v fails after %v: %w", command.Op, time.Since(began), err)
	}

	if took := time.Since(began); took > electionTime {
		t.client.simulation.logger.Info("sales resume despite a faulty leader", "after", took, "limit", t.limit)
	}
	return nil
}

// awaitExpiry creates a hold, and waits until it has expired. It sends nothing meanwhile, because any batch would make
// a time entry unnecessary.
func (t *leaderTrial) awaitExpiry(ctx context.Context) error {
	event, customer := officeEvent(officeEvents+2), testCustomer(204) // at home, so no monthly limit refuses it
	err := errors.Join(
		t.send(ctx, dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1}),
		t.send(ctx, dems.Command{Op: dems.HoldSeat, By: customer, Customer: customer, Event: event, Seconds: 1}))
	if err != nil {
		return err
	}

	for due := time.Now().Add(time.Second); t.client.simulation.history.holds(event); time.Sleep(writeInterval) {
		if time.Since(due) > t.limit {
			return fmt.Errorf("a hold has not expired %v after its time", t.limit)
		}
	}
	return nil
}

// slanderLeader has a front end tell every lie about a correct leader. If hasComplainers, the largest minority of the
// nodes also complains, so that a single deceived follower would complete a majority. The leader has to stay.
func (s *simulation) slanderLeader(ctx context.Context, random *rand.Rand, hasComplainers bool) error {
	defer s.leaders.calm()
	if hasComplainers {
		s.transfer(ctx, "") // early in a term, the nodes ask each other for complaints without having one
		if err := s.probe(ctx); err != nil {
			return err
		}
	}

	leader := s.WaitLeader()
	term := s.statusOf(ctx, leader).Term
	deposals, complaints := s.leaders.deposals.Load(), s.leaders.falseComplaints.Load()
	if hasComplainers {
		followers := slices.DeleteFunc(s.shuffled(random), func(id cluster.NodeID) bool { return id == leader })
		for _, id := range followers[:len(s.IDs())/2] {
			s.leaders.incite(id)
		}
	}

	for _, name := range lieNames() {
		if isTold := s.hostile.tell(ctx, name, random); !isTold {
			return fmt.Errorf("a front end could not ask the nodes to time %s", name)
		}
	}
	if err := s.checkSteady(ctx); err != nil { // it takes longer than quorum.FailureMargin
		return fmt.Errorf("a correct leader is slandered: %w", err)
	}

	switch now := s.statusOf(ctx, leader); {
	case now.Term != term || s.leaders.deposals.Load() != deposals:
		return fmt.Errorf("lies have deposed %s in term %d, and %q leads in term %d", leader, term, now.Leader, now.Term)
	case hasComplainers && s.leaders.falseComplaints.Load() == complaints:
		return errors.New("no server has heard the false complaints")
	}
	s.logger.Info("a slandered leader stays", "node", leader, "complainers", hasComplainers)
	return s.history.found()
}
