package rest

import (
	"context"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/spelling"
)

// maxCountedSchedules is how many accounts of one address get the number of their bookings. Each needs a read.
const maxCountedSchedules = 10

// accountChoice is one of the accounts of an address, with what tells it from a namesake.
type accountChoice struct {
	accountBody
	City      dems.City `json:"city"`
	UpdatedAt time.Time `json:"updatedAt,omitzero"`
	Bookings  *int      `json:"bookings,omitzero"` // only for namesakes, and only if it could be read
}

// describeChoices returns accounts as a guest needs them to choose one.
func (s *signInRoutes) describeChoices(ctx context.Context, accounts []cluster.Contact) []accountChoice {
	named := map[string]int{}
	for i := range accounts {
		named[foldedName(accounts[i].Name)]++
	}

	choices := make([]accountChoice, len(accounts))
	reads := 0
	for i, account := range accounts {
		customer := account.Customer
		choices[i] = accountChoice{accountBody: accountBody{customer, account.Name}, City: customer.City, UpdatedAt: account.UpdatedAt}
		if named[foldedName(account.Name)] == 1 || reads == maxCountedSchedules {
			continue
		}

		reads++
		schedule, err := s.schedules.Peek(ctx, dems.Command{Op: dems.GetBookingSchedule, By: customer, Customer: customer})
		if err == nil && schedule.Code == dems.OK {
			choices[i].Bookings = new(len(schedule.Bookings))
		}
	}
	return choices
}

func foldedName(name string) string { return strings.Join(spelling.FoldedWords(name), " ") }
