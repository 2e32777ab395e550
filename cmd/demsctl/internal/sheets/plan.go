package sheets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/planfile"
	"dems/internal/program/commandline"
	"dems/internal/seating"
	"dems/internal/wait"
)

// PlanCommand returns demsctl plan, which manages seating plans.
func PlanCommand(p *cli.Program) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List seating plans", Example: "  demsctl plan list",
		RunE: func(command *cobra.Command, _ []string) error { return listPlans(command.Context(), p) },
	}

	command := &cobra.Command{Use: "plan", Short: "Upload, list, show and remove seating plans", Example: list.Example}
	command.AddCommand(putPlanCommand(p), list, showPlanCommand(p), removePlanCommand(p))
	return command
}

func parsePlanID(text string) (dems.PlanID, error) {
	id, valid := dems.ParsePlanID(text)
	if !valid {
		return "", fmt.Errorf("%q is not a seating plan ID: specify a city, a colon and a name made of a-z 0-9 . "+
			"_ -, such as TOR:main", text)
	}
	return id, nil
}

func listPlans(ctx context.Context, p *cli.Program) error {
	api, err := p.Connect()
	if err != nil {
		return err
	}
	list, err := api.Plans(ctx)
	if err != nil {
		return err
	}

	return p.EmitText(list.Body, func(page io.Writer) {
		fmt.Fprintln(page, "PLAN\tPLACES\tNAME")
		for _, plan := range list.Plans {
			fmt.Fprintf(page, "%s\t%d\t%s\n", plan.ID, plan.Places, plan.Name)
		}
	})
}

func showPlanCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use: "show [ID]", Short: "Show a seating plan, or the available seats for an event",
		Long: `Show a seating plan as a text seat map, from the front row to the back. A | marks an aisle.

With --event, the map also marks that event's taken seats with x and its blocked seats with #, and
you can omit ID. Seat availability can be slightly out of date, so the command first waits for one
second to be sure that the map includes all earlier bookings.

With -o json and without --event, the output is a file that you can upload with "plan put".`,
		Example: "  demsctl plan show TOR:main\n  demsctl plan show --event play/TOR:hamlet",
	}
	event := command.Flags().String("event", "", "show which seats are taken or blocked for this `event`")

	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		var id dems.PlanID
		var key dems.EventKey
		if len(arguments) > 0 {
			id, err = parsePlanID(arguments[0])
		} else if *event == "" {
			err = errors.New("specify a seating plan ID, or pass --event")
		}
		if err == nil && *event != "" {
			key, err = cli.ParseWholeEvent(*event)
		}
		if err != nil {
			return err
		}
		return showPlan(command.Context(), p, id, key)
	}
	return command
}

// shownPlan is the JSON of plan show, and of a dry run.
type shownPlan struct {
	Plan  dems.Plan `json:"plan"`
	State string    `json:"state,omitzero"`
}

// showPlan prints the seating plan id, or the seat map of event. One of the two can be zero.
func showPlan(ctx context.Context, p *cli.Program, id dems.PlanID, event dems.EventKey) error {
	api, err := p.Connect()
	if err != nil {
		return err
	}

	state := ""
	if event.Valid() {
		wait.For(ctx, importer.MaxPageAge) // Places can lag, so wait until it includes all earlier bookings
		places, err := api.Places(ctx, event)
		if err != nil {
			return err
		}
		if id != "" && id != places.Plan {
			return fmt.Errorf("%s uses the seating plan %s, not %s: omit the ID", event, places.Plan, id)
		}
		id, state = places.Plan, places.State
	}

	view, err := api.GetPlan(ctx, id)
	if err != nil {
		return err
	}
	layout, err := seating.Compile(view.Plan.Rows)
	if err != nil {
		return fmt.Errorf("this demsctl cannot draw the plan: %w", err)
	}
	if state != "" && len(state) != layout.Len() {
		return cli.Failuref(dems.Unavailable, "The event's seating plan has just changed. Run the command again.")
	}
	return drawPlan(p, shownPlan{view.Plan, state}, layout)
}

func drawPlan(p *cli.Program, shown shownPlan, layout *seating.Plan) error {
	if p.Output == "json" {
		return p.EmitValue(shown, nil)
	}

	text := fmt.Sprintf("%s%s\n%s%s.\n", shown.Plan.ID, cli.Prefixed(": ", shown.Plan.Name),
		planfile.Draw(layout, shown.State), planfile.Summary(layout))
	if count := func(letter rune) int { return strings.Count(shown.State, string(letter)) }; shown.State != "" {
		text += fmt.Sprintf("%d free, %d taken (x), %d blocked (#).\n",
			count(seating.LetterFree), count(seating.LetterTaken), count(seating.LetterBlocked))
	}
	return p.Print(cli.Legible(text))
}

func removePlanCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use: "remove ID", Short: "Remove a seating plan that no event uses", Example: "  demsctl --user TORM2345 plan remove TOR:main",
	}
	key := keyFlag(p, command)

	command.RunE = func(command *cobra.Command, arguments []string) error {
		id, err := parsePlanID(arguments[0])
		if err != nil {
			return err
		}
		result, err := send(command.Context(), p, dems.Command{Op: dems.RemovePlan, Plan: &dems.Plan{ID: id}, Key: *key})
		if err != nil {
			return err
		}
		return p.EmitText(result.Body, func(page io.Writer) { fmt.Fprintf(page, "Removed: plan %s\n", id) })
	}
	return command
}

// keyFlag adds --idempotency-key to command. An empty key is probably an unset shell variable. Other commands reject
// it, but the plan commands only warn, because existing scripts may pass one.
func keyFlag(p *cli.Program, command *cobra.Command) *string {
	key := command.Flags().String("idempotency-key", "",
		"unique key that makes retries safe: if you retry with the same key, DEMS returns the original outcome and does "+
			"not repeat the operation")
	commandline.KeepQuotes(command.Flags().Lookup("idempotency-key"))
	commandline.Before(command, func() error {
		if *key == "" && command.Flags().Changed("idempotency-key") {
			p.Note("warning: --idempotency-key is empty, so this is a new request and not a retry")
		}
		return nil
	})
	return key
}

func send(ctx context.Context, p *cli.Program, command dems.Command) (*client.Result, error) {
	api, err := p.ConnectUser(ctx)
	if err != nil {
		return nil, err
	}
	return api.Do(ctx, command)
}
