package simulation

import (
	"encoding/json"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// The history also records what the users of the box office saw, and gives them the present state.

// renderLocked adds the city log records of a new entry, and traces its effects.
func (h *history) renderLocked(applied *fsm.Applied) {
	for _, record := range applied.Records {
		h.records[record.City] = append(h.records[record.City], record.Line)
	}

	for fact, err := range cluster.Facts(applied.Facts) {
		if err != nil {
			return // check reports it
		}

		h.traceLocked(fact)
		h.traceSeasonLocked(fact)
		if fact.Command.Op == dems.AddType {
			h.hasOwnType.Store(true)
		}
		if len(fact.Result.Plans) > 0 {
			h.hasPlan.Store(fact.Command.Op == dems.PutPlan)
		}

		line := cluster.AppendCityRecord(nil, fact)
		for _, city := range fact.AppendCities(nil) {
			h.records[city] = append(h.records[city], line)
		}
	}
}

// traceLocked writes a line for each effect and each seat that moves, which shows what a run has covered.
func (h *history) traceLocked(fact *cluster.Fact) {
	for _, effect := range fact.Effects {
		h.logger.Info("a change has an effect", "reason", effect.Reason, "outcome", effect.Outcome)
	}

	if len(fact.Holders) > 0 {
		h.logger.Info("an event with seats is rescheduled")
	}
	for _, affected := range fact.Result.Affected {
		switch {
		case affected.Outcome != dems.Rebooked:
		case fact.Command.To != dems.EventKey{}:
			h.logger.Info("a booking moves to a named target")
		case fact.Command.Event.ID.IsOwn():
			h.logger.Info("a booking moves to the same title")
		}
	}
	if fact.Result.Code == dems.MonthlyLimit && fact.Command.Customer.IsOwn() {
		h.logger.Info("an own customer is at the monthly limit")
	}
}

// cityLog returns all records that the log has given a city.
func (h *history) cityLog(city dems.City) [][]byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clip(h.records[city])
}

// kept returns what the present state knows of the history of changes.
func (h *history) kept() cluster.History {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.present.History()
}

// schedule returns the present schedule of a customer.
func (h *history) schedule(customer dems.UserID) dems.Result {
	h.mu.Lock()
	defer h.mu.Unlock()

	read := dems.Command{Op: dems.GetBookingSchedule, By: customer, Customer: customer}
	results, _ := cluster.DecodeResults(h.present.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: read}).Result)
	return results[0] // the machine has just written it
}

// export returns the present state.
func (h *history) export() []dems.ExportLine {
	h.mu.Lock()
	defer h.mu.Unlock()
	return exportOf(h.present)
}

func exportOf(machine *fsm.Machine) []dems.ExportLine {
	return slices.Collect(machine.Snapshot().Export(dems.City{}))
}

// holds reports whether a seat of an event is held at present.
func (h *history) holds(event dems.EventKey) bool {
	return slices.ContainsFunc(h.export(), func(line dems.ExportLine) bool {
		return line.Kind == dems.ExportHold && line.Event.Key == event
	})
}

// stamp gives a command the time of a front end's clock, and records when it was first sent in truth.
func (h *history) stamp(command *dems.Command, skew time.Duration) {
	command.Time = time.Now().Add(skew).UTC().Truncate(time.Millisecond)

	h.mu.Lock()
	defer h.mu.Unlock()
	if _, isAgain := h.sent[command.Key]; !isAgain {
		h.sent[command.Key] = time.Now().Truncate(time.Millisecond)
	}
}

// paged records a page of changes.
func (h *history) paged(got page) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pages = append(h.pages, got)
}

// exported records an export.
func (h *history) exported(got export) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.exports = append(h.exports, got)
}

func jsonOf(value any) string {
	text, _ := json.Marshal(value) // commands and changes can always be written
	return string(text)
}
