package main

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"

	"dems/test/compare/internal/hall"
	"dems/test/compare/internal/postgres"
)

// inHall returns the scenario in which the orders of one event get their seats in some way.
func inHall(choice hall.Choice) scenario { return scenario{name: string(choice), events: 1} }

// runPlaces sells a hall in DEMS with each choice of seats, and in PostgreSQL with picked places, in turns.
func runPlaces(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	defer debug.SetGCPercent(debug.SetGCPercent(generatorGC))

	if err := postgres.CheckInstalled(); err != nil {
		return err
	}
	systems, err := versions(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	// Each choice has its own servers, so none meets a larger state than the others.
	choices := []hall.Choice{hall.Picked, hall.Best, hall.Counted}
	turns, err := allInTurns(len(choices)+1, s.rounds, stderr, func(side int, f figures) error {
		if side == len(choices) {
			return sellInPostgres(ctx, s, stderr, f)
		}
		return systems[0].serve(ctx, func(running service) error { return sellHall(ctx, s, running, choices[side], f) })
	})
	if err != nil {
		return err
	}
	return writePlaces(stdout, s, turns)
}

func sellHall(ctx context.Context, s settings, running service, choice hall.Choice, f figures) error {
	for _, connections := range s.demsPoints() {
		if err := awaitQuiet(ctx, running.dataDir); err != nil {
			return err
		}

		name := inHall(choice).rate(connections)
		sale := hall.Sale{URL: running.url, Signer: running.signer, Choice: choice, Connections: connections}
		err := withProfiles(s.profile, string(name), running, func() (err error) {
			f[name], err = sale.Sell(ctx)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// writePlaces compares picked places with PostgreSQL, and the best places with counted seats.
func writePlaces(w io.Writer, s settings, turns []turn) error {
	var besidePostgres, besideCounted []turn
	for _, t := range turns {
		picked, peer := t[0], t[3]
		besidePostgres = append(besidePostgres, turn{picked, peer})
		best, counted := t[1], t[2]
		besideCounted = append(besideCounted, turn{best, counted})
	}
	if err := writeOrders(w, s, besidePostgres); err != nil {
		return err
	}

	var rows []pairing
	for _, n := range s.demsPoints() {
		rows = append(rows, pairing{over(n), inHall(hall.Best).rate(n), inHall(hall.Counted).rate(n)})
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return writeTurns(w, "best places", "counted seats", besideCounted, rows)
}
