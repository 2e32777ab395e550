package planfile

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dems"
	"dems/internal/importing/sheet"
)

// likeStage matches the folded texts that name a focus.
var likeStage = regexp.MustCompile(`^(?:the|main)?(?:stage|screen|court|pitch|field|podium|altar|bue?hne|leinwand|spielfeld|` +
	`scen[ae]?|ecran|escenario|pantalla|cancha|palco(?:scenico)?|schermo|toneel|sahne|panggung|lapangan|сцена|舞台)$`)

// besideStage matches texts such as "Stage door", which mention a stage and name something else.
var besideStage = regexp.MustCompile(`(?i)\b(?:door|exit|entrance|left|right|food)s?\b`)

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
	isMention := namesStage(text) || slices.ContainsFunc(words, namesStage) && !besideStage.MatchString(text)
	if isMention && len(s.mentions) < dems.MaxShapes { // limits the work of behind; no valid drawing has more
		s.mentions = append(s.mentions, sign{text, at})
	}
}

// behind returns the texts that mention a stage and lie behind the front row, if the guests look in direction. Such a
// text casts doubt on that direction.
func (s *signs) behind(rows []*hallRow, direction point) (texts []string) {
	front := math.Inf(-1)
	for _, r := range rows {
		front = max(front, r.middle().dot(direction))
	}

	for _, mention := range s.mentions {
		if mention.at.dot(direction) < front-tiny {
			texts = append(texts, mention.text)
		}
	}
	return texts
}
