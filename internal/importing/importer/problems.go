package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dems/internal/importing/sheet"
)

// Problems are the problems of a file. The zero value has none.
type Problems struct {
	Headers []*sheet.Problem // with one of these, no row was read
	Groups  []*Group         // by cause
	Rows    int              // that have a problem

	groups map[groupKey]*Group
	more   int // problems of causes beyond maxGroups
}

type groupKey struct{ column, kind string }

// Group has the problems of one column that have the same cause.
type Group struct {
	Count int `json:"count"`
	// Examples are the first firstRows problems, and after those the first problem for each new value.
	Examples []*sheet.Problem `json:"examples"`

	fix *sheet.Flag
}

// Fix returns the flag that is advised to settle the problems, or nil.
func (g *Group) Fix() *sheet.Flag { return g.fix }

// Option returns the name of a flag that would settle the problems, or "".
func (g *Group) Option() string {
	if answers := g.answers(); answers != nil {
		return (&Question{Answers: answers}).likeliest().flag.Name
	}
	return ""
}

func (g *Group) answers() []QuestionAnswer { return answersTo(g.Examples[0].Answers, g.fix) }

const (
	maxGroups   = 100
	firstRows   = 10 // how many problems of a group become examples even if their values repeat
	maxExamples = 40
)

func keyOf(problem *sheet.Problem) groupKey {
	return groupKey{problem.Column, cmp.Or(problem.Kind, problem.Cause)}
}

// Add counts a row with its problems.
func (p *Problems) Add(problems ...*sheet.Problem) {
	p.Rows++
	if p.groups == nil {
		p.groups = make(map[groupKey]*Group)
	}

	for _, problem := range problems {
		group := p.groups[keyOf(problem)]
		if group == nil && len(p.Groups) == maxGroups {
			p.more++
			continue
		}
		if group == nil {
			group = &Group{fix: problem.Fix}
			p.groups[keyOf(problem)], p.Groups = group, append(p.Groups, group)
		}
		group.add(problem)
	}
}

func (g *Group) add(problem *sheet.Problem) {
	g.Count++
	if len(g.Examples) == maxExamples {
		return
	}

	isKnown := slices.ContainsFunc(g.Examples, func(other *sheet.Problem) bool { return other.Value == problem.Value })
	if g.Count <= firstRows || !isKnown {
		g.Examples = append(g.Examples, problem)
	}
}

// advise gives the group of a problem the flag that settles it.
func (p *Problems) advise(problem *sheet.Problem, fix *sheet.Flag) {
	if group := p.groups[keyOf(problem)]; group != nil {
		group.fix = fix
	}
}

// Lines describes the problems to people. It omits those that are also in others, which may be nil, or in questions.
func (p *Problems) Lines(others *Problems, questions ...*Question) (lines []string) {
	var headers []*sheet.Problem
	var groups []*Group
	if others != nil {
		headers, groups = slices.Clone(others.Headers), slices.Clone(others.Groups)
	}
	for _, q := range questions {
		headers, groups = append(headers, q.problems.Headers...), append(groups, q.problems.Groups...)
	}

	for _, problem := range p.Headers {
		if !slices.ContainsFunc(headers, func(other *sheet.Problem) bool { return other.Cause == problem.Cause }) {
			lines = append(lines, problem.Error())
		}
	}
	for _, group := range p.Groups {
		if !slices.ContainsFunc(groups, func(other *Group) bool { return keyOf(other.Examples[0]) == keyOf(group.Examples[0]) }) {
			lines = append(lines, group.lines()...)
		}
	}

	if p.more > 0 {
		lines = append(lines, fmt.Sprintf("and %d problems with other causes", p.more))
	}
	return lines
}

// lines gives the cause once, and each value once. Causes that name other rows or events are given for the first rows.
func (g *Group) lines() []string {
	first := g.Examples[0]
	lines := []string{first.Error()}
	if g.Count == 1 {
		return lines
	}

	var others []string
	shown, listed := map[string]bool{first.Value: true}, 1
	for i, problem := range g.Examples[1:] {
		switch {
		case first.Fix == nil && problem.Cause != first.Cause && i+1 < firstRows:
			lines = append(lines, problem.Error())
		case first.Fix != nil && problem.Cause != first.Cause && i+1 >= firstRows:
			continue
		case shown[problem.Value] || problem.Value == "":
			others = append(others, problem.Location.String())
		default:
			others = append(others, fmt.Sprintf("%s %s", problem.Location, sheet.Excerpt(problem.Value)))
		}
		shown[problem.Value] = true
		listed++
	}

	if listed < g.Count && len(others) > 0 {
		others = append(others, fmt.Sprintf("and %d more", g.Count-listed))
	}
	summary := fmt.Sprintf("  %d rows have this cause", g.Count)
	if len(others) > 0 {
		summary += ": also " + strings.Join(others, ", ")
	}
	return append(lines, summary)
}
