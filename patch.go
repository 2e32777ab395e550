package dems

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"dems/internal/field"
)

// Patch changes some details of an event. Set and Later name the fields that change; the others are
// zero in Details.
type Patch struct {
	Set     ParameterSet `json:"set"`     // of the DetailParameters
	Details Details      `json:"details"` // the new values; a zero one clears the field
	// Later has a bit for each field after the first eight. NewPatch sets them, and Changes reads them.
	Later [3]uint64 `json:"later,omitzero"`
}

// NewPatch returns the patch that sets the fields of d that are not zero, and clears some others.
// It returns nil if that changes nothing. Times are cut to milliseconds.
func NewPatch(d Details, cleared ...Parameter) *Patch {
	patch := Patch{Details: d}
	for p := range allDetails.All() {
		if moment, ok := patch.Details.Field(p).(*time.Time); ok {
			*moment = instant(*moment)
		}
		if patch.Details.Has(p) {
			patch.add(p)
		}
	}

	for _, p := range cleared {
		if p.isDetail() {
			patch.add(p)
		}
	}

	if patch.parameters() == 0 {
		return nil
	}
	return new(patch)
}

// laterBit returns the place of a later detail in Patch.Later.
func laterBit(p Parameter) (word int, bit uint64) {
	place := int(p - field.LaterParameter)
	return place / 64, 1 << (place % 64)
}

// add makes a detail one of those that change.
func (p *Patch) add(detail Parameter) {
	if detail < field.LaterParameter {
		p.Set = p.Set.With(detail)
		return
	}

	word, bit := laterBit(detail)
	p.Later[word] |= bit
}

// Changes reports whether the patch sets or clears a detail. The receiver may be nil.
func (p *Patch) Changes(detail Parameter) bool {
	switch {
	case p == nil || !detail.isDetail():
		return false
	case detail < field.LaterParameter:
		return p.Set.Has(detail)
	}

	word, bit := laterBit(detail)
	return p.Later[word]&bit != 0
}

// parameters returns the details that change, with all later ones if one of them does.
func (p *Patch) parameters() ParameterSet {
	set := p.Set &^ laterDetails
	for detail := range laterDetails.All() {
		if p.Changes(detail) {
			return set | laterDetails
		}
	}
	return set
}

// level returns the highest level that a changed detail needs, or 0. The receiver may be nil.
func (p *Patch) level() (level uint8) {
	for detail := range allDetails.All() {
		if p.Changes(detail) {
			level = max(level, field.Of(detail).Level())
		}
	}
	return level
}

// Apply returns details with the changes of the patch. The receiver may be nil.
func (p *Patch) Apply(d Details) Details {
	if p == nil {
		return d
	}

	for detail := range p.parameters().All() {
		if p.Changes(detail) {
			d.take(detail, &p.Details)
		}
	}
	return d
}

// shortening clears the details that lists without pages leave out.
var shortening = NewPatch(Details{}, field.Long[Parameter]()...)

// appendMember appends a detail as a member of a JSON object, after a comma, if the patch changes it.
// The receiver may be nil.
func (p *Patch) appendMember(dst []byte, detail Parameter) []byte {
	if !p.Changes(detail) {
		return dst
	}
	dst = appendMemberName(dst, detail.String())

	text := p.Details.Text(detail)
	switch {
	case text == "":
		return append(dst, "null"...)
	case detail == ParamCategories && p.Details.Categories.Valid():
		return p.Details.Categories.appendJSON(dst)
	case detail == ParamBlocked:
		return p.Details.Blocked.appendJSON(dst)
	case detail == ParamTicketTypes:
		return p.Details.TicketTypes.appendJSON(dst)
	case detail.IsNumber(), detail == ParamPaid:
		return append(dst, text...)
	}
	return appendQuoted(dst, text)
}

// appendQuoted appends any text as a JSON string.
func appendQuoted(dst []byte, text string) []byte {
	needsCare := func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }
	if !strings.ContainsFunc(text, needsCare) {
		return append(append(append(dst, '"'), text...), '"')
	}

	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // every string has a JSON form
	return append(dst, bytes.TrimSuffix(quoted.Bytes(), []byte{'\n'})...)
}

// adviceForOwnEvent returns why the nodes may have refused a well-formed patch of an event with an own ID. It
// names only what the patch can get wrong together with the fields that it leaves out. The receiver may be nil.
func (p *Patch) adviceForOwnEvent() string {
	sets := func(detail Parameter) bool { return p.Changes(detail) && p.Details.Has(detail) }
	setsAlone := func(detail, other Parameter) bool { return sets(detail) && !p.Changes(other) }

	var causes []string
	switch {
	case setsAlone(ParamDate, ParamEndDate):
		causes = append(causes, "The date must not be after the endDate that the event has; give both.")
	case sets(ParamDate):
	case p.Changes(ParamDate):
		return "An event with an own ID needs its date, so that cannot be cleared."
	default:
		causes = append(causes, "A new event with an own ID needs a date.")
	}

	if setsAlone(ParamEndDate, ParamDate) {
		causes = append(causes, "The endDate must not be before the date that the event has.")
	}
	if setsAlone(ParamOpens, ParamCloses) || setsAlone(ParamCloses, ParamOpens) {
		causes = append(causes, "In the sales window, opens must precede closes, and the one that is left out keeps its value.")
	}
	return cmp.Or(strings.Join(causes, " "), MalformedRequest.Advice())
}
