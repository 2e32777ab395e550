package dems

import (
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
		c.OrderID, ok = strings.TrimFunc(text, isBlank), true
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
		c.Ticket, ok = number, err == nil
	case ParamCode:
		c.Code, ok = ScannedCode(text), text != ""
	}
	return ok
}

// acceptsOrderValue is accepts for these parameters.
func (c Cities) acceptsOrderValue(command *Command, p Parameter) bool {
	switch p {
	case ParamOrderID:
		return ValidOrderID(command.OrderID)
	case ParamItems:
		return c.acceptsItems(command.OrderItems())
	case ParamHoldSeconds:
		return command.Seconds <= MaxHoldSeconds
	case ParamSeats:
		return command.Seats <= MaxSeats
	case ParamCategory:
		return command.Category == "" || ValidCategory(command.Category)
	case ParamState:
		return true
	case ParamTicket:
		return command.Ticket != 0
	case ParamCode:
		return command.Code != TicketCode{}
	}
	return false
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
	}
	return dst
}

// LoggedParameters returns those that logs and changes show: all but the code of a ticket.
func (o Op) LoggedParameters() ParameterSet { return o.Parameters() &^ (1 << ParamCode) }
