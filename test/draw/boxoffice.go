package draw

import (
	"slices"
	"time"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/field"
)

// Text draws a title with characters that JSON, HTML and spreadsheets treat specially.
func Text(t *rapid.T) string {
	return rapid.StringOfN(rapid.RuneFrom([]rune(`aZ =+'"\<>;,é東😀`)), 1, 20, -1).Draw(t, "text")
}

// TimeOfDay draws a time that is set.
func TimeOfDay(t *rapid.T) dems.TimeOfDay {
	return dems.NewTimeOfDay(rapid.IntRange(0, 23).Draw(t, "hour"), rapid.IntRange(0, 59).Draw(t, "minute"))
}

// Details draws valid details, of which any may be missing.
func Details(t *rapid.T) dems.Details {
	var details dems.Details
	moment := Time(t) // later instants follow earlier ones
	day := Date(t)

	for _, row := range field.Table {
		switch value := details.Field(dems.Parameter(row.Parameter)).(type) {
		case *string:
			*value = Maybe(t, row.Name, func(t *rapid.T) string { return textOf(t, &row) })
		case *dems.TimeOfDay:
			*value = Maybe(t, row.Name, TimeOfDay)
		case *time.Time:
			*value = Maybe(t, row.Name, func(*rapid.T) time.Time { return moment })
			moment = moment.Add(time.Hour)
		case *uint32:
			*value = rapid.Uint32Range(0, uint32(row.Max)).Draw(t, row.Name)
		case *dems.Categories:
			*value = Maybe(t, row.Name, Categories)
		case *dems.PlanID:
			*value = Maybe(t, row.Name, PlanID)
		case *dems.PlaceList:
			*value = maybePlaces(t, 2)
		case *dems.TicketTypes:
			*value = Maybe(t, row.Name, func(*rapid.T) dems.TicketTypes { return dems.NewTicketTypes(ticketTypes[1:]...) })
		case *bool:
			*value = rapid.Bool().Draw(t, row.Name)
		case *dems.Date:
			*value = Maybe(t, row.Name, func(*rapid.T) dems.Date { return day })
			day = slices.MaxFunc([]dems.Date{day, Date(t)}, dems.Date.Compare)
		}
	}
	return details
}

// textOf draws a value of a field that is a text.
func textOf(t *rapid.T, row *field.Field) string {
	if row.Long {
		return Text(t) + "\n" + Text(t)
	}

	text := []rune(Text(t))
	return string(text[:min(len(text), row.Max)])
}

// Patch draws a patch that sets some details and clears some.
func Patch(t *rapid.T) *dems.Patch {
	cleared := rapid.IntRange(0, field.Count-1).Draw(t, "cleared")
	return dems.NewPatch(Details(t), dems.Parameter(field.Table[cleared].Parameter))
}

// extend gives a view the fields of level 2.
func extend(t *rapid.T, view *dems.EventView) {
	view.Revision = rapid.Uint64Min(1).Draw(t, "revision")
	view.Held = rapid.Uint32Range(0, view.Available()).Draw(t, "held")
	view.Waiting = rapid.Uint32Range(0, dems.MaxWaiting).Draw(t, "waiting")

	details := Details(t)
	if details != (dems.Details{}) {
		view.Details = &details
	}
	if own(t) {
		addTicketing(t, view)
		view.Outside = rapid.Uint32Range(0, view.CheckedIn).Draw(t, "outside")
		view.Withheld = rapid.Uint32Range(0, view.Available()).Draw(t, "withheld")
	}
}

// Hold draws a hold or an offer.
func Hold(t *rapid.T) dems.Hold {
	return dems.Hold{
		Customer: User(t, dems.Customer), Event: Event(t), Expires: Time(t), Offer: rapid.Bool().Draw(t, "offer"),
		Party: Maybe(t, "party", Party),
	}
}

// Wait draws a place on a waiting list.
func Wait(t *rapid.T) dems.Wait {
	position := rapid.Uint32Range(1, dems.MaxWaiting).Draw(t, "position")
	return dems.Wait{Customer: User(t, dems.Customer), Event: Event(t), Position: position, Party: Maybe(t, "party", Party)}
}

// SeatEffect draws an effect of any outcome and reason.
func SeatEffect(t *rapid.T) dems.SeatEffect {
	effect := dems.SeatEffect{
		Customer: User(t, dems.Customer), Event: Event(t),
		Outcome: rapid.SampledFrom([]dems.Outcome{dems.Booked, dems.Held, dems.Released, dems.Left}).Draw(t, "outcome"),
		Reason:  dems.Reason(rapid.ByteRange(1, byte(dems.ReasonUnknownCategory)).Draw(t, "reason")),
		Party:   Maybe(t, "party", Party),
	}
	if effect.Outcome == dems.Held {
		effect.Expires = Time(t)
	}
	return effect
}

// Caption draws the caption of an event.
func Caption(t *rapid.T) dems.EventCaption {
	details := Details(t)
	return dems.EventCaption{Event: Event(t), Caption: details.Caption()}
}
