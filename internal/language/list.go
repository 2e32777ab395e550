package language

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dems/internal/program/input"
)

// maxHeaderBytes is how much of an Accept-Language header is read. Browsers send a few items, with the best first.
const maxHeaderBytes = 1024

// List has the languages that are turned on. The first is the default.
type List []*Catalogue

// Parse returns the languages with codes, in that order and once each. Without any code, it returns English alone.
//
// It takes codes as people type them: in any case, with a region as in fr-CA or fr_CA, and with several in one string.
func Parse(codes []string) (List, error) {
	isSeparator := func(r rune) bool { return r == ',' || r == ';' || input.IsSpace(r) }

	var list List
	for code := range strings.FieldsFuncSeq(strings.Join(codes, ","), isSeparator) {
		catalogue := known().find(code)
		if catalogue == nil {
			return nil, fmt.Errorf("unknown language %q: use one or more of %s", code, known().describe())
		}
		if !slices.Contains(list, catalogue) {
			list = append(list, catalogue)
		}
	}
	return list.OrEnglish(), nil
}

// OrEnglish returns l, or English alone if l is empty.
func (l List) OrEnglish() List {
	if len(l) == 0 {
		return List{English()}
	}
	return l
}

// String returns the codes as Parse takes them, such as fr,en.
func (l List) String() string {
	var codes []string
	for _, catalogue := range l {
		codes = append(codes, catalogue.Code)
	}
	return strings.Join(codes, ",")
}

// describe returns the codes with the names of their languages.
func (l List) describe() string {
	var names []string
	for _, catalogue := range l {
		names = append(names, catalogue.Code+" ("+catalogue.Text("language.name")+")")
	}
	return strings.Join(names, ", ")
}

// Choose returns the language that acceptLanguage, the value of an Accept-Language header, prefers. If it accepts none
// of l, Choose returns the first.
func (l List) Choose(acceptLanguage string) *Catalogue {
	l = l.OrEnglish()
	if len(acceptLanguage) > maxHeaderBytes {
		// An item that is cut in half could lose its weight, so it is dropped whole.
		end := strings.LastIndexByte(acceptLanguage[:maxHeaderBytes], ',')
		acceptLanguage = acceptLanguage[:max(end, 0)]
	}

	best := l[0]
	bestWeight := 0.0
	for item := range strings.SplitSeq(acceptLanguage, ",") {
		code, weight := parsePreference(item)
		candidate := l.find(code)
		if code == "*" {
			candidate = l[0]
		}
		if candidate != nil && weight > bestWeight {
			best = candidate
			bestWeight = weight
		}
	}
	return best
}

// parsePreference parses an item of Accept-Language, such as "fr-CA;q=0.8". A malformed weight counts as 0, which
// means that the language is not acceptable.
func parsePreference(item string) (code string, weight float64) {
	code, parameter, hasWeight := strings.Cut(item, ";")
	code = strings.TrimSpace(code)
	if !hasWeight {
		return code, 1
	}

	number, isWeight := strings.CutPrefix(strings.ToLower(strings.TrimSpace(parameter)), "q=")
	weight, err := strconv.ParseFloat(number, 64)
	if isWeight && err == nil && weight <= 1 {
		return code, weight
	}
	return code, 0
}

// find returns the catalogue with code, or else the first of the same language, whatever its region, or else nil.
func (l List) find(code string) *Catalogue {
	code = strings.ReplaceAll(code, "_", "-")
	for _, catalogue := range l {
		if strings.EqualFold(catalogue.Code, code) {
			return catalogue
		}
	}
	for _, catalogue := range l {
		if strings.EqualFold(withoutRegion(catalogue.Code), withoutRegion(code)) {
			return catalogue
		}
	}
	return nil
}

func withoutRegion(code string) string {
	base, _, _ := strings.Cut(code, "-")
	return base
}
