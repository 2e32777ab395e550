package dems

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// explain returns the error for a parameter whose text is not valid. Its detail names the cause.
func (c Cities) explain(p Parameter, text string) *Error {
	code := p.refusal()
	switch {
	case code == MalformedRequest:
		return newError(code, p.description().advice)
	case text == "":
		return newError(code, p.String()+" is missing. "+code.Advice())
	}

	why, wrong := c.judge(code, text)
	if !wrong && p == ParamCustomerID {
		why = ": a customer is asked for, as in TORC0001."
	}
	return invalid(code, text, why)
}

// explainUser returns the error for a request whose user is not valid.
func (c Cities) explainUser(text string) *Error {
	if text == "" {
		return newError(InvalidUserID, "")
	}

	why, _ := c.judge(InvalidUserID, text)
	return invalid(InvalidUserID, text, why)
}

// invalid returns an error that names a value and why it is not valid. Without a reason it has the
// code's advice.
func invalid(code Code, value, why string) *Error {
	if why == "" {
		why = misspelling(code, value) + ". " + code.Advice()
	}
	return newError(code, fmt.Sprintf("%.40q is not valid%s", value, why))
}

// misspelling returns why a value that may look right is refused, or "".
func misspelling(code Code, value string) string {
	for _, r := range strings.TrimFunc(value, isBlank) {
		if r > unicode.MaxASCII {
			return fmt.Sprintf(": its character %U is not ASCII", r)
		}
	}

	_, err := strconv.ParseFloat(value, 64)
	if code == InvalidCapacity && err == nil && strings.ContainsAny(value, ".eE") {
		return ": it has a decimal point or an exponent"
	}
	return ""
}

// judge reports whether a value is wrong, and why, if more is wrong than its form. Without cities
// it accepts every city.
func (c Cities) judge(code Code, value string) (why string, wrong bool) {
	var city City
	valid := false
	switch code {
	case InvalidUserID:
		var user UserID
		user, valid = ParseUserID(value)
		city = user.City
		if _, name, own := cutOwn(value); own && !validUserName(name) {
			return misspelling(code, value) + ": after the colon come 1 to 64 of A-Z a-z 0-9 . _ - : |", true
		}
	case InvalidEventID:
		var event EventID
		event, valid = ParseEventID(value)
		city = event.City
		if _, name, own := cutOwn(value); own && !validEventName(strings.Map(lowerASCII, name)) {
			return misspelling(code, value) + ": after the colon come 1 to 64 of a-z 0-9 . _ -", true
		}
		if date := event.Date; !valid && city.Valid() && event.Slot != 0 {
			return fmt.Sprintf(": there is no day 20%02d-%02d-%02d.", date.Year, date.Month, date.Day), true
		}
	case InvalidEventType:
		_, valid = parseAnyType(value)
		if !valid && misspelling(code, value) == "" {
			return ": the name of a type has 2 to 32 letters and digits. " + code.Advice(), true
		}
	}
	if !valid || city == (City{}) || c == nil || c.Has(city) {
		return "", !valid
	}
	known := make([]string, len(c))
	for i, named := range c {
		known[i] = named.City.String()
	}
	return fmt.Sprintf(": the cluster has no city %s, but %s.", city, strings.Join(known, ", ")), true
}
