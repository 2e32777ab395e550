//go:build !planted

package fsm

import "dems"

// plantedCount is the customer's counter of the bugs in the monthly limit, see package planted.
// Without bugs it is empty.
type plantedCount struct{}

func (plantedCount) add(dems.UserID, *event) {}

func (plantedCount) moved(dems.UserID, *event) {}

func (plantedCount) reached(*event, int) bool { return false }
