package planfile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dems/internal/importing/sheet"
)

// likeStage matches the folded texts that name a focus.
var likeStage = regexp.MustCompile(`^(?:the|main)?(?:stage|screen|court|pitch|field|podium|altar|bue?hne|leinwand|spielfeld|` +
	`scen[ae]?|ecran|escenario|pantalla|cancha|palco(?:scenico)?|schermo|toneel|sahne|panggung|lapangan|сцена|舞台)$`)

// besideStage matches texts such as "Stage door", which mention a stage and name something else.
var besideStage = regexp.MustCompile(`(?i)\b(?:door|exit|entrance|left|right|food)\b`)

// signs are the texts of a drawing that may show the front.
type signs struct {
	stages   map[string][]point // by section
	mentions []sign             // those, and texts such as "Stage area"
}

type sign struct {
	text string
	at   point
}

func (s *signs) add(section, text string, at point) {
	namesStage := func(text string) bool { return likeStage.MatchString(sheet.Fold(text)) }
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Mark) })

	if namesStage(text) {
		s.stages[section] = append(s.stages[section], at)
	}
	if namesStage(text) || slices.ContainsFunc(words, namesStage) && !besideStage.MatchString(text) {
		s.mentions = append(s.mentions, sign{text, at})
	}
}

// against returns a text that mentions a stage, if none of them stands before rows whose guests look in a direction.
// Otherwise it returns "".
func (s *signs) against(rows []*hallRow, direction point) string {
	if s.mentions == nil {
		return ""
	}

	foremost := slices.MaxFunc(s.mentions, func(a, b sign) int { return cmp.Compare(a.at.dot(direction), b.at.dot(direction)) })
	if slices.ContainsFunc(rows, func(r *hallRow) bool { return foremost.at.minus(r.middle()).dot(direction) < -tiny }) {
		return foremost.text
	}
	return ""
}
