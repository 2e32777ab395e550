package dems

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Details are what a manager may set of an event beside its capacity. A zero field is not set.
// Details behind a pointer are shared, so they must not be changed.
type Details struct {
	Title       string    `json:"title,omitzero"`
	Venue       string    `json:"venue,omitzero"`
	Description string    `json:"description,omitzero"`
	StartTime   TimeOfDay `json:"startTime,omitzero"`
	EndTime     TimeOfDay `json:"endTime,omitzero"`
	Opens       time.Time `json:"opens,omitzero"`  // when sales begin: UTC, to the millisecond
	Closes      time.Time `json:"closes,omitzero"` // when they end
	// OfferSeconds is how long a freed seat is held for the first customer in line. With 0 it is booked.
	OfferSeconds uint32 `json:"offerSeconds,omitzero"`
}

// DetailParameters has a parameter for each field of Details.
const DetailParameters ParameterSet = 1<<(ParamOfferSeconds+1) - 1<<ParamTitle

// Patch changes some details of an event.
type Patch struct {
	Set     ParameterSet `json:"set"`     // the fields that change; the others are zero in Details
	Details Details      `json:"details"` // their new values; a zero one clears the field
}

// NewPatch returns the patch that sets the fields of d that are not zero, and clears some others.
// It returns nil if that changes nothing. Times are cut to milliseconds.
func NewPatch(d Details, cleared ...Parameter) *Patch {
	d.Opens, d.Closes = instant(d.Opens), instant(d.Closes)

	set := d.Fields() | setOf(cleared...)&DetailParameters
	if set == 0 {
		return nil
	}
	return &Patch{Set: set, Details: d}
}

func instant(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// Apply returns details with the changes of the patch. The receiver may be nil.
func (p *Patch) Apply(d Details) Details {
	if p == nil {
		return d
	}

	for changed := range p.Set.All() {
		switch changed {
		case ParamTitle:
			d.Title = p.Details.Title
		case ParamVenue:
			d.Venue = p.Details.Venue
		case ParamDescription:
			d.Description = p.Details.Description
		case ParamStartTime:
			d.StartTime = p.Details.StartTime
		case ParamEndTime:
			d.EndTime = p.Details.EndTime
		case ParamOpens:
			d.Opens = p.Details.Opens
		case ParamCloses:
			d.Closes = p.Details.Closes
		case ParamOfferSeconds:
			d.OfferSeconds = p.Details.OfferSeconds
		}
	}
	return d
}

// Fields returns the parameters of the fields that are set.
func (d *Details) Fields() ParameterSet {
	var set ParameterSet
	for p := range DetailParameters.All() {
		if d.Text(p) != "" {
			set = set.With(p)
		}
	}
	return set
}

// Caption returns the part that schedules show.
func (d *Details) Caption() Caption {
	return Caption{Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime}
}

// Text returns the canonical text of a field, or "" if it is not set.
func (d *Details) Text(p Parameter) string {
	switch p {
	case ParamTitle:
		return d.Title
	case ParamVenue:
		return d.Venue
	case ParamDescription:
		return d.Description
	case ParamStartTime:
		return d.StartTime.String()
	case ParamEndTime:
		return d.EndTime.String()
	case ParamOpens:
		return formatInstant(d.Opens)
	case ParamCloses:
		return formatInstant(d.Closes)
	case ParamOfferSeconds:
		if d.OfferSeconds != 0 {
			return strconv.FormatUint(uint64(d.OfferSeconds), 10)
		}
	}
	return ""
}

func formatInstant(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// Validate returns an *Error that names the first field with a value that events cannot have.
func (d *Details) Validate() error {
	for p := range DetailParameters.All() {
		if !d.accepts(p) {
			return newError(MalformedRequest, p.description().advice)
		}
	}
	return nil
}

// parse sets a field and reports whether the text could be read. Empty text leaves it zero.
func (d *Details) parse(p Parameter, text string) (ok bool) {
	if text == "" {
		return true
	}

	switch p {
	case ParamTitle:
		d.Title, ok = text, true
	case ParamVenue:
		d.Venue, ok = text, true
	case ParamDescription:
		d.Description, ok = text, true
	case ParamStartTime:
		d.StartTime, ok = ParseTimeOfDay(text)
	case ParamEndTime:
		d.EndTime, ok = ParseTimeOfDay(text)
	case ParamOpens:
		d.Opens, ok = parseInstant(text)
	case ParamCloses:
		d.Closes, ok = parseInstant(text)
	case ParamOfferSeconds:
		d.OfferSeconds, ok = parseCount(text)
	}
	return ok
}

// parseInstant parses RFC 3339, which also allows lower case and a space before the time.
func parseInstant(text string) (time.Time, bool) {
	parsed, err := time.Parse(time.RFC3339, strings.Replace(canonical(text), " ", "T", 1))
	return instant(parsed), err == nil && !instant(parsed).IsZero()
}

// accepts reports whether a field has a valid value. The state machine decides by it, so it uses no
// Unicode table: those differ between versions of Go.
func (d *Details) accepts(p Parameter) bool {
	switch p {
	case ParamTitle:
		return validText(d.Title, MaxTitleCharacters, "")
	case ParamVenue:
		return validText(d.Venue, MaxTitleCharacters, "")
	case ParamDescription:
		return validText(d.Description, MaxDescriptionCharacters, "\n\r\t")
	case ParamStartTime:
		return d.StartTime <= lastTimeOfDay
	case ParamEndTime:
		return d.EndTime <= lastTimeOfDay
	case ParamOpens:
		return validInstant(d.Opens)
	case ParamCloses:
		return validInstant(d.Closes) && (d.Opens.IsZero() || d.Closes.IsZero() || d.Opens.Before(d.Closes))
	case ParamOfferSeconds:
		return d.OfferSeconds <= MaxOfferSeconds
	}
	return false
}

// validText reports whether text is UTF-8 of at most limit characters, with no control characters
// but the allowed ones.
func validText(text string, limit int, allowed string) bool {
	forbidden := func(r rune) bool {
		return (r < ' ' || r >= 0x7f && r <= 0x9f) && !strings.ContainsRune(allowed, r)
	}
	return utf8.ValidString(text) && utf8.RuneCountInString(text) <= limit && !strings.ContainsFunc(text, forbidden)
}

func validInstant(t time.Time) bool {
	year := t.UTC().Year()
	return t.IsZero() || year >= 1970 && year <= 9999
}

// appendMember appends a field as a member of a JSON object, after a comma, if the patch changes it.
// The receiver may be nil.
func (p *Patch) appendMember(dst []byte, field Parameter) []byte {
	if p == nil || !p.Set.Has(field) {
		return dst
	}

	dst = append(dst, `,"`...)
	dst = append(dst, field.String()...)
	dst = append(dst, `":`...)

	text := p.Details.Text(field)
	switch {
	case text == "":
		return append(dst, "null"...)
	case field.IsNumber():
		return append(dst, text...)
	}

	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // every string has a JSON form
	return append(dst, bytes.TrimSuffix(quoted.Bytes(), []byte{'\n'})...)
}
