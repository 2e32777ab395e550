package simulation

import (
	"fmt"
	"strings"

	"dems"
)

// codeLength is how many letters and digits the code of a ticket has.
const codeLength = 26

// checkCodes checks that every ticket in an answer has one code of its own, that doors take no other for it, and that
// no such code is in the trace, a city log, an incident, a change or an export. The ledger checks that a seat has one
// ticket at a time.
func (h *history) checkCodes(trace string) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	owners, err := h.codesLocked()
	if err != nil || len(owners) == 0 {
		return err
	}

	for place, texts := range h.publishedLocked(trace) {
		for _, text := range texts {
			if number := firstCode(text, owners); number != 0 {
				return fmt.Errorf("%s has the code of ticket %d", place, number)
			}
		}
	}
	return nil
}

// codesLocked returns the numbers of the tickets that answers have shown, by their codes.
func (h *history) codesLocked() (map[string]uint64, error) {
	owners, codes := make(map[string]uint64), make(map[uint64]string)
	for i := range h.answers {
		a := &h.answers[i]
		for _, ticket := range ownTickets(a) {
			code := ticket.Code.String()
			owner, isKnown := owners[code]
			if code == "" || isKnown && owner != ticket.Number || !isKnown && codes[ticket.Number] != "" {
				return nil, h.errorf(a.at, "%v does not show the one code of ticket %d", a.command.Op, ticket.Number)
			}
			owners[code], codes[ticket.Number] = ticket.Number, code
		}
	}
	return owners, nil
}

// ownTickets returns the tickets of an answer that have to have codes, or the ticket that a door has taken a code for.
func ownTickets(a *answer) (tickets []dems.Ticket) {
	result := &a.reply.Result
	switch {
	case a.command.Op == dems.GetBookingSchedule, a.command.Op == dems.GetTicket, a.command.Op == dems.ReseatTicket:
		return result.Tickets
	case result.Outcome == dems.Replaced:
		return result.Tickets[:1]
	case a.command.Code != dems.TicketCode{} && len(result.Tickets) > 0:
		return []dems.Ticket{{Number: result.Tickets[0].Number, Code: a.command.Code}}
	}

	if result.Order != nil {
		for _, item := range result.Order.Items {
			tickets = append(tickets, item.Tickets...)
		}
	}
	return tickets
}

// publishedLocked returns the texts that others than a ticket's holder can read, by what they are.
func (h *history) publishedLocked(trace string) map[string][]string {
	texts := map[string][]string{"the trace": {trace}, "an incident": {jsonOf(h.present.Incidents(0))}}
	for _, records := range h.records {
		for _, record := range records {
			texts["a city log"] = append(texts["a city log"], string(record))
		}
	}
	for _, got := range h.pages {
		texts["a change"] = append(texts["a change"], got.changes...)
	}
	for _, line := range exportOf(h.present) {
		texts["the export"] = append(texts["the export"], string(line.AppendJSON(nil)))
	}
	return texts
}

// firstCode returns the ticket whose code a text has, or 0.
func firstCode(text string, owners map[string]uint64) uint64 {
	isOther := func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '2' || r > '7') }
	for word := range strings.FieldsFuncSeq(text, isOther) {
		for ; len(word) >= codeLength; word = word[1:] {
			if number := owners[word[:codeLength]]; number != 0 {
				return number
			}
		}
	}
	return 0
}
