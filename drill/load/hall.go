package load

import (
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/client"
)

// rowPlaces is the number of seats in each row. It is a multiple of seatsOfItem, so a sale leaves no single seats.
const rowPlaces = 50

// putHall uploads a seating plan of the maximum size as id, unless it has already done so. Each of saleCategories gets
// an equal share of the seats.
func (s *stage) putHall(ctx context.Context, api *client.Client, id dems.PlanID) error {
	if slices.Contains(s.plans, id) {
		return nil
	}
	s.plans = append(s.plans, id)

	plan := dems.Plan{ID: id}
	for _, category := range saleCategories {
		for row := range dems.MaxPlaces / len(saleCategories) / rowPlaces {
			plan.Rows = append(plan.Rows, dems.PlanRow{
				Section: category, Row: fmt.Sprint(row + 1), Category: category, Places: fmt.Sprint("1-", rowPlaces),
			})
		}
	}

	// The request is never cancelled. Otherwise it might take effect after the cleanup, and leave the plan behind.
	_, err := api.As(hallManager(id)).PutPlan(context.WithoutCancel(ctx), plan)
	return err
}

func (s *stage) removeHalls(ctx context.Context, api *client.Client) error {
	for _, id := range s.plans {
		_, err := api.As(hallManager(id)).RemovePlan(ctx, id)
		if err != nil && dems.CodeOf(err) != dems.PlanNotFound {
			return fmt.Errorf("load: the plan %s cannot be removed: %w", id, err)
		}
	}
	return nil
}

func hallManager(id dems.PlanID) dems.UserID {
	return dems.UserID{City: id.City(), Role: dems.Manager, Number: 1}
}
