package fsm

import (
	"testing"

	"dems"
	"dems/cluster"
)

// unlistedOrder returns an order with the type Early, which no event lists, as by sends it with unlistedTypes.
func (s scenario) unlistedOrder(by, items string) dems.Command {
	command := s.withTicketTypes(s.bookOrder("ann/o1", items), "Early")
	command.By, command.UnlistedTypes = user(by), true
	return command
}

func TestManagersOrderCanHaveUnlistedTypes(t *testing.T) {
	s := typedHallAt(t, cluster.Level11)
	s.ok(s.event("MTL:away", 5, dems.Details{}))
	ordinary := s.withTicketTypes(s.bookOrder("ann/o1", "pan*1/yard"), "Early")

	s.wantCode(dems.UnknownTicketType, s.by(testManager, ordinary))
	s.wantCode(dems.UnknownTicketType, s.unlistedOrder(testManager, "MTL:away*1"))
	s.wantCode(dems.ForbiddenRole, s.unlistedOrder(testShop, "pan*1/yard"))
	s.wantTypesOrCode(s.unlistedOrder(testManager, "pan*1/yard"), "1 Early")

	// The ticket keeps its type in an ordinary update, which cannot add another one.
	s.wantTypesOrCode(ordinary, "1 Early")
	s.wantCode(dems.UnknownTicketType, s.withTicketTypes(s.bookOrder("ann/o1", "pan*2/yard"), "Early,Early"))
}

func TestUnlistedTypesNeedLevel11(t *testing.T) {
	s := typedHallAt(t, cluster.Level10)
	s.wantCode(dems.UpgradeRequired, s.unlistedOrder(testManager, "pan*1/yard"))
}
