package boxoffice

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/contact"
	"dems/node"
	"dems/test/internal/story"
)

var annsAddress = contact.Address{Typed: "Ann@example.org", Canonical: "ann@example.org"}

func accountID(number uint16) dems.UserID {
	return dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: number}
}

// Ten sign-ups with the same email address alternate between two front ends. Each then searches through the other one.
func TestSimultaneousSignUpsCreateOneAccount(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := story.Start(t, 3)
		cores := []*frontend.Core{c.Core("fe1"), c.Core("fe2")}

		var group sync.WaitGroup
		for i := range uint16(10) {
			group.Go(func() {
				_, writeErr := cores[i%2].Do(t.Context(), contact.AddAccount(accountID(i), "Ann", annsAddress, time.Now()))
				found, _, readErr := cores[1-i%2].Contacts(t.Context(), cluster.ContactSearch{Address: annsAddress.Canonical})
				if err := errors.Join(writeErr, readErr); err != nil || len(found.Contacts) != 1 {
					t.Errorf("sign-up %d finds %d accounts, want 1: %v", i, len(found.Contacts), err)
				}
			})
		}
		group.Wait()
	})
}

// Nodes that are short of disk space reject new contacts, but must still erase existing ones.
func TestFullNodesStillEraseContacts(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		var scarceResource atomic.Value
		scarceResource.Store("") // none yet
		c := story.Start(t, 3, func(config *node.Config) { config.ShortOf = func() string { return scarceResource.Load().(string) } })
		core, ann := c.Core("fe1"), accountID(1)
		signUp := contact.AddAccount(ann, "Ann", annsAddress, time.Now())
		if _, err := core.Do(t.Context(), signUp); err != nil {
			t.Fatal(err)
		}

		scarceResource.Store(cluster.LogDisk)
		c.Eventually("no contact can be added", func(ctx context.Context) error {
			if _, err := core.Do(ctx, signUp); !errors.Is(err, dems.Unavailable) {
				return fmt.Errorf("got %v, want unavailable", err)
			}
			return nil
		})

		erasure, _ := contact.Command(ann, dems.ContactWrite{Customer: ann, Erase: true}, time.Now())
		if reply, err := core.Do(t.Context(), erasure); reply.Result.Outcome != dems.Erased {
			t.Errorf("the erasure got %v, %v", reply.Result.Code, err)
		}
	})
}
