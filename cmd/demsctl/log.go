package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
)

func logCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "log CITY",
		Short: "Print a city's log: its ordered operations",
		Long: `Print the ordered operations in a city's log, as a majority of the nodes has them.
With -o json the records are printed as they stand in the log, a line each. --timeout is for one
page of the log. Records that were trimmed or lost are named on standard error.`,
		Example: `  demsctl log TOR
  demsctl log Toronto --from 1000 -o json
  demsctl log TOR --follow`,
	}
	var following following
	following.addFlags(command, "number of the first record, counted from 0", "records")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		api, err := p.Connect()
		if err != nil {
			return err
		}

		var city dems.City
		return following.run(command.Context(), p, func(ctx context.Context) error {
			if !city.Valid() { // in here, so that --follow outlasts an outage at its start
				city, err = cli.FindCity(ctx, api, arguments[0])
				if err != nil {
					return err
				}
			}
			return printLog(p, ctx, api, city, &following.from)
		})
	}
	return command
}

// printLog prints the records from a number on, up to the end that the log has at first, and moves
// the number there.
func printLog(p *cli.Program, ctx context.Context, api *client.Client, city dems.City, from *uint64) error {
	for total := *from + 1; *from < total; {
		page, err := api.CityLog(ctx, city, *from)
		if err != nil {
			return err
		}

		if page.First > *from {
			fmt.Fprintf(p.Stderr, "demsctl: records %d to %d of %s were trimmed or lost\n", *from, page.First-1, city)
			*from = page.First
		}
		if len(page.Records) == 0 {
			return nil
		}

		total = page.Total
		var text strings.Builder
		for _, record := range page.Records {
			text.WriteString(formatRecord(p, record) + "\n")
		}
		if err := p.Print(text.String()); err != nil {
			return err
		}
		*from += uint64(len(page.Records))
	}
	return nil
}

// formatRecord returns a record as one line for people, or as it stands where it cannot be read.
func formatRecord(p *cli.Program, record []byte) string {
	var r struct {
		Time, Op, By, CustomerID, EventType, EventID, NewEventType, NewEventID, OrderID, Status string

		Seq      uint64
		Response struct{ Code, Text string }
	}
	if p.Output == "json" {
		return string(record)
	}
	if err := json.Unmarshal(record, &r, json.MatchCaseInsensitiveNames(true)); err != nil || r.Op == "" {
		return cli.Printable(string(record))
	}
	who := cmp.Or(r.By, "time") // nobody asks for a timed change
	if r.CustomerID != "" && r.CustomerID != r.By {
		who += " for " + r.CustomerID
	}
	event := strings.Trim(r.EventType+r.NewEventType+"/"+r.EventID+r.NewEventID, "/")
	event = cmp.Or(event, r.OrderID)
	result := strings.TrimSpace(r.Status + " " + r.Response.Code)
	return cli.Printable(fmt.Sprintf("%s %7d  %s %s %s: %s: %s", r.Time, r.Seq, who, r.Op, event, result, r.Response.Text))
}
