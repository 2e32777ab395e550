package dems

import (
	"cmp"
	"strconv"
	"strings"
)

// The parameters of several seats, orders and tickets. parameter.go has their table, and the others.

// parseOrderValue is parseValue for these parameters. Catalogue.Parse reads the items.
func (c *Command) parseOrderValue(p Parameter, text string, given bool) (ok bool) {
	if !given {
		return true // acceptsOrderValue refuses what is missing
	}

	switch p {
	case ParamOrderID:
		c.OrderID = strings.TrimFunc(text, isBlank)
		ok = c.OrderID != ""
	case ParamItems:
		ok = true
	case ParamHoldSeconds:
		c.Seconds, ok = parseCount(text)
		ok = ok && c.Seconds != 0
	case ParamSeats:
		c.Seats, ok = parseCount(text)
		ok = ok && c.Seats != 0
	case ParamCategory:
		c.Category, ok = foldCategory(text), true
	case ParamState:
		c.OnlyHeld = text == Held.String()
		isDefault := c.Op == ListBookings && text == Booked.String()
		ok = c.OnlyHeld || isDefault
	case ParamTicket:
		number, err := strconv.ParseUint(strings.TrimFunc(text, isBlank), 10, 64)
		c.Ticket, ok = number, err == nil && number != 0
	case ParamCode:
		c.Code, ok = ScannedCode(text), text != ""
	case ParamAll:
		c.All, ok = parseFlag(cmp.Or(text, "false"))
	default:
		ok = c.parsePlanValue(p, text)
	}
	return ok
}

// acceptsOrderValue is accepts for these parameters.
func (c Cities) acceptsOrderValue(command *Command, p Parameter) bool {
	switch p {
	case ParamOrderID:
		return ValidOrderID(command.OrderID) || command.OrderID == "" && command.mayOmit(p)
	case ParamItems:
		return c.acceptsItems(command.OrderItems())
	case ParamHoldSeconds:
		return command.Seconds <= command.longestHold()
	case ParamSeats:
		return command.Seats <= MaxSeats
	case ParamCategory:
		return command.Category == "" || ValidCategory(command.Category)
	case ParamState, ParamAll:
		return true
	case ParamTicket:
		return command.Ticket != 0 || command.mayOmit(p)
	case ParamCode:
		return command.namesGuestsOnce()
	}
	return c.acceptsPlanValue(command, p)
}

// namesGuestsOnce reports whether a command at the door has exactly one of code, ticket and all.
func (c *Command) namesGuestsOnce() bool {
	if c.Code != (TicketCode{}) {
		return c.Ticket == 0 && !c.All
	}
	return (c.Ticket != 0) != c.All
}

// longestHold returns for how many seconds the user of the command may hold seats.
func (c *Command) longestHold() uint32 {
	if c.By.IsCustomer() {
		return MaxHoldSeconds
	}
	return MaxShopHoldSeconds
}

// appendOrderValue is appendValue for these parameters.
func (c *Command) appendOrderValue(dst []byte, p Parameter) []byte {
	switch {
	case p == ParamOrderID && ValidOrderID(c.OrderID):
		return append(dst, c.OrderID...)
	case p == ParamItems && Cities(nil).acceptsItems(c.OrderItems()):
		return appendList(dst, c.OrderItems(), (*Item).appendJSON, nil)
	case p == ParamHoldSeconds && c.Seconds != 0:
		return strconv.AppendUint(dst, uint64(c.Seconds), 10)
	case p == ParamSeats && c.Seats != 0:
		return strconv.AppendUint(dst, uint64(c.Seats), 10)
	case p == ParamCategory && ValidCategory(c.Category):
		return append(dst, c.Category...)
	case p == ParamState && c.OnlyHeld:
		return append(dst, Held.String()...)
	case p == ParamTicket && c.Ticket != 0:
		return strconv.AppendUint(dst, c.Ticket, 10)
	case p == ParamCode:
		return append(dst, c.Code.String()...)
	case p == ParamAll && c.All:
		return append(dst, "true"...)
	}
	return c.appendPlanValue(dst, p)
}

// LoggedParameters returns those that logs show: all but the code of a ticket and the rows of a plan.
func (o Op) LoggedParameters() ParameterSet { return o.Parameters() &^ (1<<ParamCode | 1<<ParamRows) }
