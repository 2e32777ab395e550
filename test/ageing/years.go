package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/internal/launch"
	"dems/transport"
)

const (
	// comparedYear is the first that begins with an archived season behind it, as all later ones do.
	comparedYear = 3
	// mostGrowth is by how much a cost of the last year may exceed that of comparedYear.
	mostGrowth = 1.2
	// rewritesAtOnce is how many descriptions fit into a batch.
	rewritesAtOnce = 48

	onlyNode cluster.NodeID = "n1"
)

// cost is what a year costs the node when it has most: two seasons.
type cost struct {
	memory   int64         // the highest resident size during the year
	snapshot int64         // bytes
	restart  time.Duration // from the start of the process until it has every operation
}

// playYears plays some seasons, and adds a row to the table for comparedYear and for the last one.
func playYears(ctx context.Context, dir string, years, tickets, rounds int, table *tabwriter.Writer) error {
	program, err := version{}.build(ctx, dir)
	if err != nil {
		return err
	}

	c, err := startCluster(ctx, program, dir, onlyNode)
	defer c.close()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, c.lastLines())
	}
	shop, err := c.startReceiver()
	if err != nil {
		return err
	}
	defer shop.close()

	fmt.Fprintln(table, "year\tmemory\tsnapshot\trestart\thistory")
	t := &theatre{nodes: c, random: rand.New(rand.NewPCG(1, 1))}
	var last season
	var costs []cost
	for year := 1; year <= years; year++ {
		t.peak = 0
		next, err := t.sell(ctx, year, max(tickets/eventTickets, 1))

		var measured cost
		isMeasured := year == comparedYear || year == years
		if err == nil && isMeasured {
			measured, err = t.measure(ctx, next.events[0], rounds)
		}
		if err == nil && year > 1 {
			err = t.clearOut(ctx, year-1, last, next.events[0], shop)
		}
		if err == nil {
			err = t.admit(ctx, next)
		}
		if err != nil {
			return fmt.Errorf("in year %d: %w\n%s", year, err, c.lastLines())
		}

		last, measured.memory = next, t.peak
		fmt.Fprintf(os.Stderr, "year %d: %d tickets, at most %d MiB\n", year, len(next.tickets), t.peak>>20)
		if isMeasured {
			costs = append(costs, measured)
			fmt.Fprintf(table, "%d\t%d MiB\t%.1f MiB\t%.2f s\t%d MiB\n", year, measured.memory>>20,
				float64(measured.snapshot)/(1<<20), measured.restart.Seconds(), c.bytesOf("history/*.zst")>>20)
		}
	}
	return compareCosts(costs[0], costs[len(costs)-1])
}

func compareCosts(early, late cost) error {
	check := func(what string, before, after int64) error {
		if growth := float64(after) / float64(before); growth > mostGrowth {
			return fmt.Errorf("the %s has grown %.2f times since year %d", what, growth, comparedYear)
		}
		return nil
	}
	return errors.Join(check("memory", early.memory, late.memory), check("snapshot", early.snapshot, late.snapshot),
		check("time of a restart", int64(early.restart), int64(late.restart)))
}

// clearOut archives a year while the shop follows the feed, and then shows its tickets at the door of an event.
func (t *theatre) clearOut(ctx context.Context, year int, s season, at dems.EventKey, shop *receiver) error {
	before := dems.Position{Index: t.index, Offset: cluster.MaxBatchCommands}
	if err := t.archive(ctx, year, s); err != nil {
		return err
	}
	if err := shop.follow(ctx, before, s); err != nil {
		return err
	}
	return t.turnAway(ctx, s, at)
}

// measure returns the size of the snapshot and the time of a restart. A restart takes longer with each entry since the
// last snapshot, so it first rewrites the description of an event until the node has taken a new one.
func (t *theatre) measure(ctx context.Context, event dems.EventKey, rounds int) (measured cost, _ error) {
	rewrite := dems.Command{
		Op: dems.AddEvent, Time: t.now, By: manager, Event: event,
		Patch: dems.NewPatch(dems.Details{Description: strings.Repeat("word ", 199) + "end"}),
	}
	for sold := t.index; t.newestSnapshot().index < sold; time.Sleep(pollInterval) {
		if _, err := t.order(ctx, slices.Repeat([]dems.Command{rewrite}, rewritesAtOnce), dems.OK); err != nil {
			return measured, err
		}
	}

	measured.snapshot = t.newestSnapshot().size
	for range rounds { // the quickest counts, because each includes an election after a random time
		took, err := t.restart(ctx)
		if err != nil {
			return measured, err
		}
		measured.restart = min(cmp.Or(measured.restart, took), took)
	}
	return measured, nil
}

// receiver is a shop that follows the feed as docs/coding/checkout.md says, through a front end of its own.
type receiver struct {
	frontEnd *launch.Process
	api      *client.Client
}

func (c *nodes) startReceiver() (*receiver, error) {
	const name = "fe2"

	pki := filepath.Join(c.dir, "pki")
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	address := free.Addr().String()
	sign, err := client.SignedTokens(filepath.Join(pki, "tokens.key"), "ageing")
	if err := errors.Join(err, free.Close(), transport.Issue(pki, pki, transport.RoleFrontEnd, name)); err != nil {
		return nil, err
	}

	api, err := client.New(client.Config{Endpoints: []string{"http://" + address}, User: webshop, Token: sign, Timeout: stepTimeout})
	if err != nil {
		return nil, err
	}
	command := exec.Command(c.program, "frontend", "--id", name, "--listen", address, "--nodes", c.addresses[onlyNode], "--pki-dir", pki)
	process, err := launch.Logged(command, filepath.Join(c.dir, name+".log"))
	return &receiver{frontEnd: process, api: api}, err
}

func (r *receiver) close() {
	r.api.Close()
	_ = r.frontEnd.End(syscall.SIGKILL) // it is gone either way
}

// follow reads the changes since a position. They have to remove the events of a season, and to call for no refund.
func (r *receiver) follow(ctx context.Context, since dems.Position, s season) error {
	events, tickets := 0, 0
	for change, err := range r.api.Changes(ctx, client.ChangesQuery{After: &since}) {
		switch {
		case err != nil:
			return err
		case len(change.Affected) > 0:
			return fmt.Errorf("the change %s has a shop refund or move %d bookings", change.ID, len(change.Affected))
		case change.Archived != nil:
			events, tickets = events+1, tickets+int(change.Archived.Tickets)
		}
	}

	if events != len(s.events) || tickets != len(s.tickets) {
		return fmt.Errorf("the feed archives %d of %d events, and %d of %d tickets", events, len(s.events), tickets, len(s.tickets))
	}
	return nil
}
