package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
)

func incidentsCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "incidents",
		Short: "Show cluster incidents, such as node failures, replacements and leader changes",
		Long: `Show the cluster's incidents, oldest first, as a majority of the nodes recorded them.

With --follow, the command keeps printing new incidents until you interrupt it. If no front end
responds, it waits until one does. With --follow -o json, each incident is printed as one line.

If the same thing happens to a node again within a minute, it counts as the same incident. A marker
such as ×3 shows how many times it happened, and the other columns describe the latest occurrence.`,
		Example: `  demsctl incidents
  demsctl incidents --from 1000 -o json
  demsctl incidents --follow`,
	}
	var following following
	following.addFlags(command, "start at the incident with this sequence number", "incidents")
	command.RunE = func(command *cobra.Command, _ []string) error {
		api, err := p.Connect()
		if err != nil {
			return err
		}
		return following.run(command.Context(), p, func(ctx context.Context) error {
			list, err := api.Incidents(ctx, following.from)
			if err != nil {
				return err
			}
			if !following.follow {
				return p.Emit(list.Body, func(page io.Writer) { writeIncidents(page, list) })
			}
			if len(list.Incidents) == 0 {
				return nil
			}
			following.from = list.Incidents[len(list.Incidents)-1].Sequence + 1

			var sent struct {
				Incidents []jsontext.Value `json:"incidents"` // raw, to preserve a newer cluster's kinds and fields
			}
			if err := json.Unmarshal(list.Body, &sent); err != nil {
				return err
			}

			var lines bytes.Buffer
			encoder := jsontext.NewEncoder(&lines)
			for _, incident := range sent.Incidents {
				if err := encoder.WriteValue(incident); err != nil {
					return err
				}
			}
			return p.Emit(lines.Bytes(), func(page io.Writer) { writeIncidents(page, list) })
		})
	}
	return command
}

// writeIncidents prints a line for each incident, with its details below. The column widths are fixed, so that later
// output from --follow lines up.
func writeIncidents(page io.Writer, list *client.IncidentList) {
	for i, incident := range list.Incidents {
		who := string(incident.Node)
		if incident.Incarnation > 0 {
			who += fmt.Sprintf("  incarnation %d", incident.Incarnation)
		}
		if incident.Count > 1 {
			who += fmt.Sprintf("  ×%d", incident.Count)
		}
		fmt.Fprintf(page, "%s %9d  %-13s  %s\n", incident.Time.UTC().Format("2006-01-02T15:04:05.000Z"),
			incident.Sequence, list.Unknown.Text(cli.Element("incidents", i)+"/kind", incident.Kind), who)
		fmt.Fprintln(page, cli.Fold("    ", describeIncident(&incident)))
	}
}

// describeIncident returns the reporter and the details of an incident, with the evidence.
func describeIncident(incident *cluster.Incident) string {
	text := strings.TrimSuffix(incident.Detail, ".")
	if lacksSubject(incident) {
		text = string(incident.Node) + " " + text
	}
	switch {
	case incident.Kind == cluster.NoMajorityIncident && incident.Answered != "": // no particular result was expected
		text += fmt.Sprintf(" (%s)", strings.TrimRight(incident.Answered, "; "))
	case incident.Expected+incident.Answered != "":
		text += fmt.Sprintf("; expected %s, answered %s", cmp.Or(incident.Expected, "nothing"),
			cmp.Or(incident.Answered, "nothing"))
	}
	if incident.Kind == cluster.VerdictIncident { // its detail names the reporter and the index
		return text
	}
	if incident.Index > 0 {
		text += fmt.Sprintf(", at index %d", incident.Index)
	}
	if incident.By != "" {
		text = incident.By + ": " + text
	}
	return text
}

// lacksSubject reports whether the detail is one node's remark on another that begins with its verb, such
// as "does not answer". After the reporter's name it would read as if it were about the reporter.
func lacksSubject(incident *cluster.Incident) bool {
	isRemark := incident.Kind == cluster.SuspicionIncident || incident.Kind == cluster.RecoveryIncident
	return isRemark && incident.Node != "" && strings.IndexFunc(incident.Detail, unicode.IsLower) == 0
}
