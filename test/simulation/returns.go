package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/node/offline"
	"dems/node/storage"
	"dems/quorum"
)

// returnFolders has the folders of some nodes return from an earlier moment. A minority only catches up. A
// majority may go on with another history: the others then have to keep theirs, and show it.
func (s *simulation) returnFolders(ctx context.Context, random *rand.Rand) error {
	ids := s.shuffled(random)
	majority := quorum.Majority(len(ids))

	// Every second time exactly a majority returns, and else any other number.
	other := 1 + random.IntN(len(ids))
	if other == majority {
		other = max(1, majority-1)
	}
	returning := ids[:[]int{other, majority}[random.IntN(2)]]
	staying := s.besides(returning)

	if err := s.snapshotDisks(ctx, random, returning); err != nil {
		return err
	}
	later, codes, err := s.workOn(ctx, random)
	if err != nil {
		return err
	}

	if len(returning) < majority {
		s.savedLog.saveNewest(ctx) // the returning nodes lack that entry
	}

	isCutOff := len(returning) >= majority && random.IntN(3) == 0
	if err := s.putDisksBack(random, returning, isCutOff); err != nil {
		return err
	}
	if len(returning) < majority {
		s.logger.Info("some folders return", "nodes", returning)
		s.startInAnyOrder(random)
		return s.killOneOfTheHealthy(ctx, s.shuffled(random)[0])
	}

	s.logger.Info("most folders return", "nodes", returning, "the others are cut off", isCutOff)
	s.history.close()
	if isCutOff || random.IntN(4) > 0 {
		s.runAlone(ctx, random, returning)
	}
	s.heal()
	s.startInAnyOrder(random)
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return fmt.Errorf("%v after folders have returned: %w", RecoveryTime, err)
	}
	if err := s.checkReturn(ctx, staying, later); err != nil {
		return err
	}
	return s.checkNewCodes(ctx, codes)
}

// issueCodes books the largest order of an event that no client knows, and returns its codes by their tickets.
func (s *simulation) issueCodes(ctx context.Context, event dems.EventKey) (map[uint64]dems.TicketCode, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	patch := dems.NewPatch(dems.Details{SeatsPerCustomer: dems.MaxSeats})
	order := dems.Command{Op: dems.PutOrder, Customer: dems.UserID{City: event.ID.City, Role: dems.Customer}}
	order.OrderID, order.Items = event.ID.String(), &[]dems.Item{{Event: event, Seats: dems.MaxSeats}}

	var booked *dems.Order
	for _, c := range []dems.Command{{Op: dems.AddEvent, Event: event, Capacity: dems.MaxSeats, Patch: patch}, order} {
		s.probes++
		c.By = managerOf(event)
		c.Time = time.Now()
		c.Key = fmt.Sprint("probe-", s.probes)
		reply, err := s.frontEnds[0].Do(ctx, c)
		if err != nil || reply.Result.Code != dems.OK {
			return nil, fmt.Errorf("no tickets are issued: %v, %w", reply.Result.Code, err)
		}
		booked = reply.Result.Order
	}

	codes := make(map[uint64]dems.TicketCode)
	for _, ticket := range booked.Items[0].Tickets {
		codes[ticket.Number] = ticket.Code
	}
	return codes, nil
}

// checkNewCodes checks that new tickets do not get the codes of some that may be lost, although they get their numbers.
func (s *simulation) checkNewCodes(ctx context.Context, lost map[uint64]dems.TicketCode) error {
	codes, err := s.issueCodes(ctx, laterEvent(5))
	hasLostNumber := false
	for number, code := range codes {
		former, isLost := lost[number]
		if code == former {
			return fmt.Errorf("the code of the lost ticket %d is issued again", number)
		}
		hasLostNumber = hasLostNumber || isLost
	}

	if hasLostNumber {
		s.logger.Info(codesAfterReturn)
	}
	return err
}

// diskSnapshot returns where the copy of a node's folder is.
func (s *simulation) diskSnapshot(id cluster.NodeID) string { return s.Dir(id) + ".snapshot" }

// snapshotDisks copies the folders of some nodes under load. A disk's snapshot is like the folder after a crash.
func (s *simulation) snapshotDisks(ctx context.Context, random *rand.Rand, ids []cluster.NodeID) error {
	stopClients := s.startClients(ctx)
	defer stopClients()

	time.Sleep(upTo(random, faultInterval))
	for _, id := range ids {
		s.stop(id, true)
	}
	for _, id := range ids {
		if err := os.CopyFS(s.diskSnapshot(id), os.DirFS(s.Dir(id))); err != nil {
			return err
		}
	}
	s.startAll()
	return nil
}

// workOn has leaders change and clients write. It returns an event that is added last, once all nodes have it.
// It also returns the codes of some tickets from just before.
func (s *simulation) workOn(
	ctx context.Context, random *rand.Rand,
) (later dems.EventKey, codes map[uint64]dems.TicketCode, err error) {
	stopClients := s.startClients(ctx)
	for range random.IntN(3) {
		time.Sleep(upTo(random, 2*faultInterval))
		s.operate(ctx, "transfer", func(ctx context.Context) error { return s.frontEnds[0].Transfer(ctx, "") })
	}
	stopClients()
	if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
		return later, nil, fmt.Errorf("after the disks' snapshots: %w", err)
	}

	if codes, err = s.issueCodes(ctx, laterEvent(4)); err != nil {
		return later, nil, err
	}

	later = laterEvent(1)
	if err := s.addEvent(ctx, 0, later); err != nil {
		return later, nil, err
	}
	time.Sleep(faultInterval)
	return later, codes, s.awaitHealth(ctx, RecoveryTime)
}

// laterEvent returns an event that no client knows.
func laterEvent(day int) dems.EventKey {
	event := testEvent(0)
	event.ID.Date = dems.Date{Year: 99, Month: 1, Day: uint8(day)}
	return event
}

// addEvent adds an event through a front end. The history does not get the answer.
func (s *simulation) addEvent(ctx context.Context, frontEnd int, event dems.EventKey) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	s.probes++
	reply, err := s.frontEnds[frontEnd].Do(ctx, dems.Command{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 100, Time: time.Now(),
		Key: fmt.Sprint("probe-", s.probes),
	})
	if err != nil || reply.Result.Code != dems.OK {
		return fmt.Errorf("%s does not add an event: %v, %w", frontEndName(frontEnd), reply.Result.Code, err)
	}
	return nil
}

// putDisksBack kills some nodes and replaces their folders. The others are cut off, or else may be killed, too.
func (s *simulation) putDisksBack(random *rand.Rand, ids []cluster.NodeID, cutsOff bool) error {
	var apart []string
	killsAll := len(ids) >= quorum.Majority(len(s.IDs())) || random.IntN(2) == 0
	for _, id := range s.besides(ids) {
		apart = append(apart, s.Address(id))
		if killsAll && !cutsOff {
			s.stop(id, true)
		}
	}
	if cutsOff {
		s.cut(apart, false)
	}

	for _, id := range ids {
		s.stop(id, true)
		if err := errors.Join(os.RemoveAll(s.Dir(id)), os.Rename(s.diskSnapshot(id), s.Dir(id))); err != nil {
			return err
		}
	}
	return nil
}

// runAlone starts the nodes whose folders have returned. They may get as far as an election, or as a snapshot.
func (s *simulation) runAlone(ctx context.Context, random *rand.Rand, ids []cluster.NodeID) {
	for _, id := range ids {
		s.start(id)
	}

	time.Sleep(upTo(random, 3*time.Second))
	for range random.IntN(2) * random.IntN(4*snapshotThreshold) {
		if err := s.addEvent(ctx, 0, laterEvent(2)); err != nil {
			s.history.fail("a majority runs alone: %v", err)
			return
		}
	}
	time.Sleep(upTo(random, time.Second))
}

// checkReturn checks that every front end serves, and that no node that stayed has lost the later event:
// the cluster has it, or else the node shows the problem and has a backup of all that it has applied.
func (s *simulation) checkReturn(ctx context.Context, staying []cluster.NodeID, later dems.EventKey) error {
	ctx, cancel := context.WithTimeout(ctx, RecoveryTime)
	defer cancel()

	for number, frontEnd := range s.frontEnds {
		if err := s.addEvent(ctx, number, laterEvent(3)); err != nil {
			return err
		}
		if _, err := frontEnd.Registry(ctx); err != nil { // is never ordered through the log
			return fmt.Errorf("%s answers no read after folders have returned: %w", frontEndName(number), err)
		}
	}

	reply, err := s.frontEnds[0].Read(ctx, getEvent(later))
	if err != nil || reply.Result.Code == dems.OK {
		return err
	}

	s.logger.Info("acknowledged entries are lost")
	for _, view := range s.frontEnds[0].Status(ctx).Nodes {
		hasStayed := slices.Contains(staying, view.ID)
		if hasStayed && !view.Problems.Has(cluster.RolledBack) {
			return fmt.Errorf("%s had acknowledged entries that the cluster has lost, and shows no problem", view.ID)
		}
	}
	for _, id := range staying {
		recovered, err := offline.Recover(ctx, filepath.Join(s.Dir(id), storage.ReplacedFolder), 0, io.Discard)
		if err != nil {
			return fmt.Errorf("%s has not kept what the cluster has lost: %w", id, err)
		}
		s.history.recovered(id, recovered.Head.ID)
	}
	return nil
}

// checkNoRollback returns an error if a server has claimed that history went back, although it never did.
// A node logs that before it shows the problem.
func (s *simulation) checkNoRollback(trace string) error {
	if s.history.isClosed() {
		return nil
	}

	for line := range strings.Lines(trace) {
		if strings.Contains(line, "directories were rolled back to an earlier moment") || strings.Contains(line, "other nodes were rolled back") {
			return fmt.Errorf("no majority of the folders has returned, but: %s", line)
		}
	}
	return nil
}
