package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/test/race"
	"dems/test/testscale"
)

// TestAgainstModel applies random batches to two machines and to the model. After every entry the
// results are the model's, the two machines agree in everything, and the digest is that of the
// records. One of the machines is now and then replaced by one restored from a snapshot, and
// snapshots are written again long after they were taken.
//
// The tests for higher feature levels, from TestLevel2AgainstModel on, build on this one. They compare every result,
// change and page, also across raises. Without the model, from results and exports alone, they also check that no event
// is oversold, that no order is applied only in part, that nobody stays on a waiting list while there are suitable
// seats, and that a rejected command changes nothing.
func TestAgainstModel(t *testing.T) {
	operations := 100_000 / max(race.Slowdown, testscale.Of(4, 1)) // a quarter of these usually suffices
	for seed := range *modelSeeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			c := newComparison(t, seed)
			for c.operations < operations/4 {
				c.step()
			}
			// This refusal is so rare that the short run of the race detector can miss it.
			for c.codes[dems.InvalidCapacity] == 0 && c.operations < operations {
				c.step()
			}
			if seed < completeSeeds {
				c.checkCoverage()
			}
		})
	}
}

// checkCoverage checks that everything happened often enough to mean something.
func (c *comparison) checkCoverage() {
	for code := dems.OK; code <= dems.IdempotencyKeyReused; code++ {
		switch code {
		case dems.MalformedRequest, dems.Unauthenticated, dems.NotFound, dems.MethodNotAllowed, dems.PayloadTooLarge,
			dems.UnsupportedMediaType: // only front ends return these, or the generated commands cannot cause them
		default:
			if c.codes[code] == 0 {
				c.t.Errorf("%s never happened", code)
			}
		}
	}
	for _, op := range dems.Ops() {
		if !c.succeeded[op] && op.Describe().Level <= 1 {
			c.t.Errorf("%s is never compared with the model: draw it in operation or compareQueries", op)
		}
	}
	if c.codes[dems.OK] < c.operations/10 || c.replays < c.operations/1000 || c.checked < 5 {
		c.t.Errorf("%d successes, %d replays, %d snapshots of %d operations", c.codes[dems.OK], c.replays, c.checked, c.operations)
	}
}

// comparison is two machines and the model that are given the same commands.
type comparison struct {
	closes map[dems.EventKey]time.Time // the end of sales after each event's last addEvent

	longReads
	t      *testing.T
	random *rand.Rand
	model  *modelMachine
	first  *Machine
	second *Machine
	index  uint64
	batch  uint64
	now    time.Time
	last   []byte                   // the last entry that was applied
	keyed  []dems.Command           // recent commands with idempotency keys, to be retried
	logs   map[dems.City]cityLog    // computed from the records that Apply has returned
	seen   map[dems.Command]version // the last answer to each query
	held   []heldSnapshot
	undo   undoLog

	picture *Picture // that was taken a while ago, and what it answered
	browse  dems.Browse
	page    cluster.Answer

	operations, replays, checked int // checked counts the snapshots that were written again
	codes                        map[dems.Code]int
	succeeded                    map[dems.Op]bool
	watched                      map[dems.Command]version // queries that are asked after every step
	looked                       uint64                   // the index at which they were last asked

	// Level 2.

	confirmed    time.Time      // of the voters' clocks
	script       []dems.Command // the next batch, if it is not random
	facts        []cluster.Fact // that the model expects of the entry
	feedConsumer *feedConsumer
	historyModel *historyModel
	happened     map[string]int // how often each situation has occurred, to check the coverage

	// Level 3.

	drawsOwn  bool    // random commands include custom IDs and types, dates, and targets for removals
	catalogue version // the last answer
	reader    reader

	drawsOrders bool                       // commands have parties, orders and tickets, shops and doors
	exported    []dems.ExportLine          // after the last entry
	issued      map[dems.TicketCode]uint64 // the ticket of each code that any cluster has shown
	strayCodes  []dems.TicketCode          // that the former cluster issued after the backup
	awaitsKey   bool                       // the cluster is restored, and has not been raised yet

	// Level 4.

	drawsPlaces bool         // commands have plans, places, conditions on orders, replacements and check-outs
	seatings    []pastAnswer // of the pictures of the last step

	drawsTypes  bool // events and items have ticket types
	drawsLevel8 bool // orders have overLimit, and the model knows the time zones

	drawsLateScans bool // check-ins have scannedAt, and check-outs and undos have checkedIn
}

type cityLog struct {
	records uint64
	chain   cluster.Digest
}

// version is the answer to a query, with its version number.
type version struct {
	number uint64
	result []byte
}

type heldSnapshot struct {
	snapshot *Snapshot
	digest   cluster.Digest
	index    uint64
	written  []byte
}

const termEntries = 40 // length of a simulated leader's term; each term has another salt for ticket codes

const comparedKeys = 64 // how many keys the machines and the model remember

func newComparison(t *testing.T, seed uint64) *comparison {
	c := &comparison{
		t: t, random: rand.New(rand.NewPCG(seed, 1)), model: newModel(comparedKeys), now: testTime,
		first: New(dems.DefaultCities()), second: New(dems.DefaultCities()),
		logs: map[dems.City]cityLog{}, seen: map[dems.Command]version{}, codes: map[dems.Code]int{},
		succeeded: map[dems.Op]bool{}, watched: map[dems.Command]version{}, issued: map[dems.TicketCode]uint64{},
	}
	c.setLimits(c.first)
	c.setLimits(c.second)
	c.registerFrontEnd()
	return c
}

func (c *comparison) registerFrontEnd() {
	registration := cluster.Registration{ID: "fe1", Session: testSession}
	c.apply(&cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration})
}

// apply applies an entry to both machines and compares them.
func (c *comparison) apply(entry *cluster.Entry) Applied {
	c.t.Helper()
	c.index += 1 + c.random.Uint64N(3) // Raft has entries of its own in between
	if c.model.has(feature.Tickets) && !entry.Time.IsZero() {
		entry.Salt = 1 + c.index/termEntries
	}
	data := cluster.AppendEntry(nil, entry)
	c.last = data
	return c.applyData(data)
}

func (c *comparison) applyData(data []byte) Applied {
	c.t.Helper()
	first, err := c.first.Apply(c.index, data)
	if err != nil {
		c.t.Fatal(err)
	}
	c.second = c.undo.before(c.t, c.second, c.index, data)
	second, err := c.second.Apply(c.index, data)
	if err != nil {
		c.t.Fatal(err)
	}
	if !reflect.DeepEqual(first, second) {
		c.t.Fatalf("at %d the machines differ:\n%+v\n%+v", c.index, first, second)
	}
	if computed := c.first.Recompute(); computed != first.StateDigest || computed != c.first.Digest() {
		c.t.Fatalf("at %d the digest is %s and its records have %s", c.index, first.StateDigest, computed)
	}
	return first
}

// step applies a random batch, or c.script if it is set, and runs the comparisons for the cluster's level. The slower
// checks run only for every 16th batch.
func (c *comparison) step() {
	c.t.Helper()
	commands := make([]dems.Command, 1+c.random.IntN(20))
	for i := range commands {
		commands[i] = c.command()
	}
	if c.script != nil {
		commands, c.script = c.script, nil
	}

	applied := c.propose(commands)
	c.compareQueries()
	c.compareBookings()
	c.comparePages()
	c.compareSchedulePages()
	c.compareFrozen()
	if c.batch%16 == 0 {
		if err := auditOf(c.first); err != nil {
			c.t.Fatal(err)
		}
	}
	if c.random.IntN(20) == 0 {
		c.proposeAgain(applied)
	}
	c.handleSnapshots()

	if c.model.has(feature.BoxOffice) {
		c.compareWaitlist()
		c.passTime()
		c.compareVersions()
		c.trim()
	}
	if c.model.has(feature.BoxOffice) && c.batch%16 == 0 {
		c.feedConsumer.compare(c.first.Picture())
	}
	if c.drawsOwn {
		c.changeCatalogue()
		c.compareCatalogue()
		c.turnPage()
	}
	if c.drawsOrders {
		c.watchOrders()
		c.auditCommand()
	}
	if c.drawsPlaces {
		c.watchTickets()
		c.compareSeating()
	}
}

// propose applies commands as one batch, and checks its results, its history, the versions of reads and the city logs.
func (c *comparison) propose(commands []dems.Command) Applied {
	c.t.Helper()
	for i := range commands {
		commands[i] = admitted(c.first, commands[i])
	}

	c.batch++
	batch := cluster.Batch{Session: testSession, Number: c.batch, Commands: commands}
	applied := c.apply(&cluster.Entry{Kind: cluster.BatchEntry, Batch: batch, Time: c.stampOf(&batch)})

	c.expectOpenings()
	c.compareResults(commands, applied.Results)
	c.compareFacts(applied)
	c.compareVersions()
	c.compareLogs(applied.Records)
	return applied
}

// difference describes where two values differ.
func difference(want, got any) string {
	return cmp.Diff(want, got, cmp.Exporter(func(reflect.Type) bool { return true }))
}

func (c *comparison) compareResults(commands []dems.Command, encoded []byte) {
	c.t.Helper()
	results, err := cluster.DecodeResults(encoded)
	if err != nil || len(results) != len(commands) {
		c.t.Fatalf("%d results of %d commands: %v", len(results), len(commands), err)
	}
	timed := len(c.facts) // facts that the entry's time has caused come before those of its commands
	for i := range commands {
		c.learnCodes(&results[i])
		results[i].Version = 0 // the model has none; see TestGuestListVersion

		var want dems.Result
		if code := c.first.Cities().Check(&commands[i]); code != dems.OK {
			want = dems.Result{Code: code, Sequence: c.index}
			c.model.now = later(c.model.now, commands[i].Time)
		} else {
			want = c.model.apply(c.index, commands[i])
		}
		if !reflect.DeepEqual(results[i], want) {
			c.t.Fatalf("at %d, command %d: %+v %v\ndiffers from the model (-):\n%s",
				c.index, i, commands[i], commands[i].OrderItems(), difference(want, results[i]))
		}
		c.expectFact(timed+i, &commands[i], want)
		c.operations++
		c.codes[want.Code]++
		c.answered(commands[i].Op, want.Code)
		if want.Replayed {
			c.replays++
		}
	}
	c.model.endOfBatch()
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// compareLogs checks that records are numbered and chained as the state says.
func (c *comparison) compareLogs(records []Record) {
	c.t.Helper()
	for _, record := range records {
		log := c.logs[record.City]
		if record.Number != log.records {
			c.t.Fatalf("record %d of %s after %d records", record.Number, record.City, log.records)
		}
		c.logs[record.City] = cityLog{log.records + 1, ChainRecord(log.chain, record.Line)}
	}
	for _, named := range c.first.Cities() {
		count, chain := c.first.CityLog(named.City)
		if (cityLog{count, chain}) != c.logs[named.City] {
			c.t.Fatalf("the log of %s has %d records and chain %s, the state says %d and %s", named.City,
				c.logs[named.City].records, c.logs[named.City].chain, count, chain)
		}
	}
}

// compareQueries sends three random reads, and checks that equal versions mean equal answers, and that versions never
// go back.
func (c *comparison) compareQueries() {
	c.t.Helper()
	for range 3 {
		query := dems.Command{Op: dems.GetBookingSchedule, By: c.manager(), Customer: c.customer()}
		switch c.random.IntN(5) {
		case 2:
			query.Op, query.Event = dems.GetBooking, c.bookedEvent(query.Customer)
			if c.random.IntN(2) == 0 {
				query.Event = dems.EventKey{ID: query.Event.ID}
			}
		case 3:
			query = dems.Command{Op: dems.PreviewRemoval, Event: c.event(), Bookings: c.anyPolicy()}
			query.By = c.managerOf(query.Event)
			if c.drawsOwn && query.Bookings.Rebooks() {
				query = c.removal(dems.PreviewRemoval, query.Event)
			}
		case 0:
			query = dems.Command{Op: dems.GetEvent, By: c.manager(), Event: c.event()}
		case 1:
			query = dems.Command{Op: dems.ListEventAvailability, By: c.manager()}
			query.Event.Type = dems.EventTypes[c.random.IntN(3)]
			if c.drawsOwn {
				query.Event = dems.KeyOf(c.anyType(), dems.EventID{})
			}
		}
		c.compareQuery(query)
	}
}

// compareQuery compares the answers of both machines with the model's, and checks their version.
func (c *comparison) compareQuery(query dems.Command) {
	c.t.Helper()
	query = admitted(c.first, query)
	answer := c.first.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query})
	other := c.second.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query})
	if !reflect.DeepEqual(answer, other) {
		c.t.Fatalf("at %d %+v gives %v and %v", c.index, query, answer, other)
	}

	got := c.resultOf(answer)
	c.learnCodes(&got)
	modelled := c.model.execute(query)
	c.answered(query.Op, modelled.Code)
	want := cluster.AppendResults(nil, []dems.Result{modelled})
	if !bytes.Equal(answer.Result, want) {
		c.t.Fatalf("at %d %+v differs from the model (-):\n%s", c.index, query, difference(modelled, got))
	}

	before := c.seen[query]
	if answer.Version < before.number || answer.Version > c.index {
		c.t.Fatalf("at %d %+v has version %d after %d", c.index, query, answer.Version, before.number)
	}
	if before.result != nil && answer.Version == before.number && !bytes.Equal(answer.Result, before.result) {
		c.t.Fatalf("at %d %+v has another answer with the same version %d", c.index, query, answer.Version)
	}
	c.seen[query] = version{answer.Version, answer.Result}
}

func (c *comparison) resultOf(answer cluster.Answer) dems.Result {
	c.t.Helper()
	results, err := cluster.DecodeResults(answer.Result)
	if err != nil || len(results) != 1 {
		c.t.Fatalf("at %d an answer has %d results: %v", c.index, len(results), err)
	}
	return results[0]
}

// compareBookings reads the bookings of an event in pages.
func (c *comparison) compareBookings() {
	c.t.Helper()
	query := dems.Command{Op: dems.ListBookings, Event: c.event(), Limit: 1 + c.random.IntN(3)}
	query.By = c.managerOf(query.Event)
	query.OnlyHeld = c.drawsOrders && c.random.IntN(2) == 0
	want, got := c.model.execute(query), dems.Result{}
	c.answered(query.Op, want.Code)
	for {
		results, err := cluster.DecodeResults(c.first.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: query}).Result)
		if err != nil || len(results[0].Seats) > query.Limit {
			c.t.Fatalf("%d bookings on a page of %d, %v", len(results[0].Seats), query.Limit, err)
		}
		got.Code, got.Event = results[0].Code, results[0].Event
		for _, seat := range results[0].Seats {
			if query.OnlyHeld {
				seat.Number = 0 // it only orders the list
			}
			got.Seats = append(got.Seats, seat)
		}
		query.After = results[0].Next
		if query.After == 0 {
			break
		}
	}
	if !reflect.DeepEqual(got, want) {
		c.t.Fatalf("at %d %s has the bookings %+v and by the model %+v", c.index, query.Event, got, want)
	}
}

// comparePages browses, and browses again in a picture that was taken a while ago.
func (c *comparison) comparePages() {
	c.t.Helper()
	browse := dems.Browse{Limit: 1 + c.random.IntN(5), Available: c.random.IntN(2) == 0}
	var after dems.EventView
	if last := c.event(); c.random.IntN(2) == 0 && !last.ID.IsOwn() { // turnPage has the cursors of custom IDs
		browse.After, after = last, dems.EventView{Key: last}
	}
	if of := c.event(); c.random.IntN(2) == 0 {
		browse.City = of.ID.City
		browse.Type = of.Type
		browse.TypeName = of.TypeName
	}
	if c.random.IntN(2) == 0 {
		browse.From, browse.Until = c.event().ID.Date, c.event().ID.Date
	}
	if c.model.has(feature.BoxOffice) && c.random.IntN(2) == 0 {
		browse.Query = c.anyWord("JAZZ", "café", "all", "One")
	}
	if c.random.IntN(20) == 0 {
		if c.picture != nil && !reflect.DeepEqual(c.picture.Browse(&c.browse), c.page) {
			c.t.Fatalf("the picture at %d changed by %d", c.picture.Index(), c.index)
		}
		c.picture, c.browse = c.first.Picture(), browse
		c.page = c.picture.Browse(&browse)
	}
	c.comparePage(browse, c.model.browse(browse, after))
}

// comparePage checks that both machines answer with the events of the model.
func (c *comparison) comparePage(browse dems.Browse, events []dems.EventView) {
	c.t.Helper()
	want := []dems.Result{{Sequence: c.index, Events: events}}
	for _, m := range []*Machine{c.first, c.second} {
		answer := m.Picture().Browse(&browse)
		if answer.Version != c.index || !bytes.Equal(answer.Result, cluster.AppendResults(nil, want)) {
			got, _ := cluster.DecodeResults(answer.Result)
			c.t.Fatalf("at %d %+v gives version %d and\n%+v\nand by the model\n%+v",
				c.index, browse, answer.Version, got, want)
		}
	}
}

// proposeAgain applies the last batch once more, under a new index, as after a lost answer.
func (c *comparison) proposeAgain(last Applied) {
	c.t.Helper()
	c.index++
	again := c.applyData(c.last)
	if !bytes.Equal(again.Results, last.Results) || len(again.Records)+len(again.Facts) != 0 {
		c.t.Fatalf("batch %d proposed again gave other results, or %d records", last.Batch, len(again.Records))
	}
}

// handleSnapshots takes snapshots, writes old ones again, and puts a restored machine into the
// place of the second.
func (c *comparison) handleSnapshots() {
	c.t.Helper()
	if c.random.IntN(25) == 0 {
		s := c.first.Snapshot()
		c.held = append(c.held, heldSnapshot{s, c.first.Digest(), c.index, snapshotBytes(c.t, s)})
		if c.random.IntN(2) == 0 {
			restored, err := Restore(bytes.NewReader(c.held[len(c.held)-1].written), c.first.Cities())
			if err != nil {
				c.t.Fatal(err)
			}
			c.setLimits(restored)
			c.second = restored
		}
	}
	if len(c.held) > 0 && c.random.IntN(25) == 0 {
		at := c.random.IntN(len(c.held))
		h := c.held[at]
		if h.snapshot.Index() != h.index || h.snapshot.Digest() != h.digest || h.snapshot.Recompute() != h.digest {
			c.t.Fatalf("the snapshot at %d changed by %d", h.index, c.index)
		}
		if !bytes.Equal(snapshotBytes(c.t, h.snapshot), h.written) {
			c.t.Fatalf("the snapshot at %d is written differently at %d", h.index, c.index)
		}
		c.held[at] = c.held[len(c.held)-1]
		c.held = c.held[:len(c.held)-1]
		c.checked++
	}
}
