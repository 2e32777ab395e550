package load

import (
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/client"
)

// rowPlaces is how many places each row of a hall has. The items of a sale fill it.
const rowPlaces = 50

// putHall puts the largest plan that there can be, unless it has done so before. The categories of a sale share it.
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

	// A plan that is put after the stage was cleared would stay.
	_, err := api.As(hallManager(id)).PutPlan(context.WithoutCancel(ctx), plan)
	return err
}

func (s *stage) removeHalls(ctx context.Context, api *client.Client) error {
	for _, id := range s.plans {
		_, err := api.As(hallManager(id)).RemovePlan(ctx, id)
		if code := dems.CodeOf(err); err != nil && code != dems.PlanNotFound && code != dems.UpgradeRequired {
			return fmt.Errorf("load: the plan %s cannot be removed: %w", id, err)
		}
	}
	return nil
}

func hallManager(id dems.PlanID) dems.UserID {
	return dems.UserID{City: id.City(), Role: dems.Manager, Number: 1}
}
