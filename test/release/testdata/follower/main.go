// Program follower is compiled against the released source. It follows the changes of a cluster with own IDs, one
// a page, and exports it. It prints how far it gets.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"dems"
	"dems/client"
)

func main() {
	ctx := context.Background()
	manager, _ := dems.ParseUserID("TORM0001")
	api, err := client.New(client.Config{Endpoints: os.Args[1:], User: manager})
	if err != nil {
		log.Fatal(err)
	}
	defer api.Close()

	for change, err := range api.Changes(ctx, client.ChangesQuery{Follow: true, Limit: 1}) {
		if err != nil {
			fmt.Println("followed", dems.CodeOf(err), strings.Contains(err.Error(), "too old"))
			break
		}
		fmt.Println("changed", change.Event)
	}

	_, err = api.Export(ctx, func(line dems.ExportLine) error {
		fmt.Println("exported", line.Event.Key)
		return nil
	})
	fmt.Println("export", dems.CodeOf(err), strings.Contains(fmt.Sprint(err), "too old"))
}
