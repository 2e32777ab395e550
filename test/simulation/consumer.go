package simulation

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"dems"
	api "dems/client"
	"dems/frontend"
	"dems/internal/oracle/ledger"
	"dems/internal/wait"
)

// consumer rebuilds the state from the changes, which it asks any front end for. If they are gone, it
// begins again with an export. The replay of the log checks its pages and exports.
type consumer struct {
	*office
	random *rand.Rand
	ledger *ledger.Ledger // nil: it needs an export
	after  dems.Position  // of the next page
	check  string         // of after; the history never goes back, so no front end may refuse it
}

// page is an answer to a request for changes.
type page struct {
	after, end dems.Position
	endCheck   string
	changes    []string // in JSON
	isGone     bool     // it was history_gone
	floor      uint64   // it has to reach this index
	at         time.Time
}

// export is the state at a position, as a front end gave it.
type export struct {
	position dems.Position
	check    string
	lines    []dems.ExportLine
	at       time.Time
}

func newConsumer(o *office) *consumer {
	empty, _ := ledger.New(dems.Position{}, nil) // only lines can be wrong
	return &consumer{office: o, random: o.stream(consumerStream), ledger: empty}
}

// run reads pages until ctx ends. Sometimes it falls behind, so that it needs sealed segments or misses a trim.
func (c *consumer) run(ctx context.Context) {
	for pause := time.Duration(0); wait.For(ctx, pause); {
		core, _ := c.frontEnd(c.random)
		_, _ = c.step(ctx, core, 1+c.random.IntN(30), upTo(c.random, faultInterval)) // it asks again

		pause = upTo(c.random, faultInterval)
		if c.random.IntN(10) == 0 {
			pause *= 10
		}
	}
}

// step reads an export if it needs one, or else a page. It reports whether it has all changes.
func (c *consumer) step(ctx context.Context, core *frontend.Core, limit int, patience time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	if c.ledger == nil {
		exported, err := c.readExport(ctx, core)
		if err == nil {
			c.logger.Info("a consumer begins with an export", "position", exported.position)
			c.after, c.check = exported.position, exported.check
			c.ledger, err = ledger.New(exported.position, exported.lines)
		}
		return false, err
	}

	query := frontend.ChangesQuery{
		Start: frontend.StartAfter, After: c.after, Check: c.check, Limit: limit, Wait: patience,
	}
	got, changes, err := c.readPage(ctx, core, query)
	if got.isGone {
		c.ledger = nil
	}
	if err != nil {
		return false, err
	}

	c.after, c.check = got.end, got.endCheck
	for i := range changes {
		_ = c.ledger.Apply(&changes[i]) // the replay judges the changes, by the true time
	}
	return got.floor > 0, nil
}

// readPage reads a page and records it. The changes have been through JSON.
func (c *consumer) readPage(
	ctx context.Context, core *frontend.Core, query frontend.ChangesQuery,
) (got page, changes []dems.Change, err error) {
	floor := c.history.acknowledged()
	answer, err := core.Changes(ctx, query)
	got = page{after: query.After, end: answer.End, isGone: dems.CodeOf(err) == dems.HistoryGone, at: time.Now()}
	if got.isGone {
		c.history.paged(got)
	}
	if err != nil {
		return got, nil, err
	}

	got.endCheck = answer.EndCheck
	if query.Start == frontend.StartOldest {
		got.after = answer.After
	}
	if !answer.More {
		got.floor = max(floor, 1)
	}

	for change, err := range answer.Changes {
		if err != nil {
			return got, nil, err
		}

		text := jsonOf(change)
		decoded, err := api.ParseChange([]byte(text))
		if err != nil {
			c.history.fail("the change %s cannot be read: %v", text, err)
		}
		got.changes, changes = append(got.changes, text), append(changes, decoded)
	}

	c.history.paged(got)
	return got, changes, nil
}

// readExport reads an export and records it.
func (c *consumer) readExport(ctx context.Context, core *frontend.Core) (got export, err error) {
	var text bytes.Buffer
	err = core.Export(ctx, dems.City{}, func(head frontend.Export) (io.Writer, error) {
		got.position, got.check = head.Position, head.Check
		return &text, nil
	})
	if err != nil {
		return got, err
	}

	for data := range bytes.Lines(text.Bytes()) {
		line, err := api.ParseExportLine(data)
		if err != nil {
			c.history.fail("the line %s of an export cannot be read: %v", data, err)
		}
		got.lines = append(got.lines, line)
	}

	got.at = time.Now()
	c.history.exported(got)
	return got, nil
}

// finish reads the remaining changes, and compares the ledger with an export. Then it reads all that is kept
// once more. Run has to have ended.
func (c *consumer) finish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	core := (*c.cores.Load())[0]

	for isEqual := false; !isEqual; {
		exported, err := c.readExport(ctx, core)
		for hasAll := false; err == nil && !hasAll || dems.CodeOf(err) == dems.HistoryGone; {
			hasAll, err = c.step(ctx, core, dems.MaxPage, 0)
		}
		if err != nil {
			return fmt.Errorf("a consumer cannot catch up: %w", err)
		}

		isEqual = c.ledger.Position().Compare(exported.position) <= 0 // otherwise a hold has just ended
		if differences := c.ledger.Differences(exported.lines); isEqual && differences != nil {
			return fmt.Errorf("the changes lead to another state than the export at %s: %s", c.after, differences[0])
		}
	}

	if _, _, err := c.readPage(ctx, core, frontend.ChangesQuery{Limit: 10_000}); err != nil {
		return fmt.Errorf("the changes that are kept cannot be read: %w", err)
	}
	return nil
}
