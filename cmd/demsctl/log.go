package main

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func logCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "log CITY",
		Short: "Print a city's log of write operations",
		Long: `Print the write operations in a city's log, oldest first, as a majority of the nodes recorded them.
Each line shows the time, the sequence number (seq), the user, the operation and its result. With
-o json, each record is printed as one line of JSON.

All cities share one series of sequence numbers, so the numbers in one city's log have gaps.
Operations that were committed together have the same number. To start the output at a sequence
number, pass --from-seq. To skip a number of records instead, pass --from. For example, --from 10
skips the first ten records in the city's log.

Records that were trimmed or lost are reported on standard error. --timeout applies to each page
of the log.`,
		Example: `  demsctl log TOR
  demsctl log TOR --from-seq 812
  demsctl log Toronto --from 1000 -o json
  demsctl log TOR --follow`,
	}
	var following following
	reader := &logReader{p: p}
	following.addFlags(command, "skip this many records; this is not the sequence number that the log shows", "records")
	command.Flags().Uint64Var(&reader.minSeq, "from-seq", 0, "start at this sequence number, as shown in the log")

	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		if following.from != 0 && reader.minSeq != 0 {
			return errors.New("--from and --from-seq cannot be combined: pass one of them")
		}
		if reader.api, err = p.Connect(); err != nil {
			return err
		}
		reader.next = following.from

		hasStarted := false
		return following.run(command.Context(), p, func(ctx context.Context) error {
			if !hasStarted { // inside the loop, so that --follow also waits out an outage at the start
				if err := reader.start(ctx, arguments[0]); err != nil {
					return err
				}
				hasStarted = true
			}
			return reader.print(ctx)
		})
	}
	return command
}

// logReader prints a city's log. The API addresses records by their position in the log, counted from 0.
type logReader struct {
	p      *cli.Program
	api    *client.Client
	city   dems.City
	next   uint64 // the position of the next record to read
	minSeq uint64 // records with a lower sequence number are not printed

	hasRead bool // a page has arrived
}

// start looks up the city, and moves next close to the first record with minSeq.
func (r *logReader) start(ctx context.Context, city string) (err error) {
	r.city, err = cli.FindCity(ctx, r.api, city)
	if err != nil || r.minSeq == 0 {
		return err
	}

	// Sequence numbers never decrease, so a binary search needs only a few pages of a long log. The records before
	// r.next are below minSeq, and those from end on are not. The first page reveals the length of the log.
	for probe, end := r.next, ^uint64(0); r.next < end; probe = r.next + (end-r.next)/2 {
		page, err := r.api.CityLog(ctx, r.city, probe)
		if err != nil {
			return err
		}

		old := slices.IndexFunc(page.Records, r.wants)
		switch {
		case old > 0:
			r.next = page.First + uint64(old)
			return nil
		case old == 0 || len(page.Records) == 0:
			end = probe
		default:
			r.next = page.First + uint64(len(page.Records))
			end = min(end, page.Total)
		}
	}
	return nil
}

// wants reports whether record has at least the sequence number minSeq.
func (r *logReader) wants(record []byte) bool {
	var head struct {
		Seq uint64 `json:"seq"`
	}
	// An unreadable record is printed, because it may be one of those that the user wants.
	return r.minSeq == 0 || json.Unmarshal(record, &head) != nil || head.Seq >= r.minSeq
}

// print prints the records from next to the end of the log, and moves next there.
func (r *logReader) print(ctx context.Context) error {
	for total := r.next + 1; r.next < total; {
		page, err := r.api.CityLog(ctx, r.city, r.next)
		if err != nil {
			return err
		}
		if !r.hasRead {
			r.noteBeyondEnd(page)
		}
		r.hasRead = true

		if page.First > r.next {
			fmt.Fprintf(r.p.Stderr, "demsctl: records %d to %d of %s were trimmed or lost\n", r.next, page.First-1, r.city)
			r.next = page.First
		}
		if len(page.Records) == 0 {
			return nil
		}

		total = page.Total
		var text strings.Builder
		for _, record := range page.Records {
			if r.wants(record) {
				text.WriteString(formatRecord(r.p, record) + "\n")
			}
		}
		if err := r.p.Print(text.String()); err != nil {
			return err
		}
		r.next += uint64(len(page.Records))
	}
	return nil
}

// noteBeyondEnd explains an empty first page after --from, whose value was probably meant as a sequence number.
func (r *logReader) noteBeyondEnd(page *client.CityLogPage) {
	if r.minSeq == 0 && r.next > 0 && r.next >= page.Total {
		r.p.Note(fmt.Sprintf("--from %[1]d skips every record in the log of %[2]s, which has %[3]d. "+
			"To start at the sequence number shown in the log, use --from-seq %[1]d.", r.next, r.city, page.Total))
	}
}

// logRecord has the fields of a record that formatRecord shows.
type logRecord struct {
	Time, Op, By, CustomerID, EventType, EventID, NewEventType, NewEventID, OrderID, PlanID, Status string

	Seq, Ticket uint64
	Response    struct{ Code, Text string }
}

// subject returns the event, type, order, seating plan or ticket that the operation applies to, or "".
func (r *logRecord) subject() string {
	event := strings.Trim(r.EventType+r.NewEventType+"/"+r.EventID+r.NewEventID, "/")
	ticket := ""
	if r.Ticket != 0 {
		ticket = fmt.Sprint("ticket ", r.Ticket)
	}
	return cmp.Or(event, ticket, r.OrderID, r.PlanID)
}

// formatRecord returns a record as one line for people, or unchanged if it cannot be parsed.
func formatRecord(p *cli.Program, record []byte) string {
	if p.Output == "json" {
		return string(record)
	}
	var r logRecord
	if err := json.Unmarshal(record, &r, json.MatchCaseInsensitiveNames(true)); err != nil || r.Op == "" {
		return cli.Printable(string(record))
	}

	who := cmp.Or(r.By, "time") // a timed change has no user
	if r.CustomerID != "" && r.CustomerID != r.By {
		who += " for " + r.CustomerID
	}
	what := strings.TrimSpace(r.Op + " " + r.subject())
	result := strings.TrimSpace(r.Status + " " + r.Response.Code)
	return cli.Printable(fmt.Sprintf("%s %7d  %s %s: %s: %s", r.Time, r.Seq, who, what, result, r.Response.Text))
}
