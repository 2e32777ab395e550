// Program consumer is compiled against the source of a release that knows level 2. It runs after
// program shop, uses the box office, the feed and a backup, and prints what it learns.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"

	"dems"
	"dems/client"
)

func main() {
	ctx, url, backup := context.Background(), os.Args[1], os.Args[2]
	manager, first, second := user("OTWM0001"), user("OTWC0011"), user("OTWC0012")
	id, _ := dems.ParseEventID("OTWE010631")
	event := dems.EventKey{Type: dems.Seminar, ID: id}
	api := must(client.New(client.Config{Endpoints: []string{url}, User: manager}))
	defer api.Close()

	lines := 0
	exported := must(api.As(user("TORM0001")).Export(ctx, func(dems.ExportLine) error { lines++; return nil }))
	fmt.Println("exported", lines, "of", exported.Lines, "lines")

	title, isNew := dems.NewPatch(dems.Details{Title: "Hamlet"}), dems.Precondition{Absent: true}
	added := must(api.PutEvent(ctx, event, 1, title, isNew))
	fmt.Println(added.Outcome, added.Event.Title)
	_, err := api.PutEvent(ctx, event, 1, title, dems.Precondition{Revision: added.Event.Revision + 1})
	fmt.Println("refused", dems.CodeOf(err))

	join := dems.Command{Op: dems.JoinWaitlist, Customer: second, Event: event}
	commands := []dems.Command{{Op: dems.HoldSeat, Customer: first, Event: event, Seconds: 3600}, join, join}
	for answer, err := range api.Batch(ctx, slices.Values(commands)) {
		fmt.Println("batch", must(answer, err).Line, answer.Status)
	}
	fmt.Println(must(api.ReleaseHold(ctx, first, event)).Outcome)

	query := client.ChangesQuery{After: &exported.Position, Cluster: exported.Cluster, Limit: 3}
	var last dems.Position
	for change, err := range api.Changes(ctx, query) {
		last = must(change, err).ID
		fmt.Println("changed", change.Name(), len(change.Effects))
	}

	must(api.CancelEvent(ctx, second, event))
	query.After, query.Follow = &last, true
	for change, err := range api.Changes(ctx, query) {
		fmt.Println("followed", must(change, err).Op)
		break
	}

	query.Cluster = strings.Repeat("1", 32)
	for _, err := range api.Changes(ctx, query) {
		fmt.Println("refused", dems.CodeOf(err))
	}

	records := must(api.CityLog(ctx, id.City, 0)).Records
	fmt.Println("logged", len(slices.DeleteFunc(records, func(record []byte) bool {
		return !strings.Contains(string(record), id.String())
	})))
	fmt.Println("saved level", must(api.SaveBackup(ctx, backup, client.SaveOptions{})).Level)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func user(text string) dems.UserID {
	id, _ := dems.ParseUserID(text)
	return id
}
