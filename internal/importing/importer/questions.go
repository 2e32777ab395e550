package importer

import (
	"fmt"
	"slices"
	"strings"

	"dems/internal/importing/sheet"
	"dems/internal/importing/sheet/when"
)

// Question is a decision that an import leaves to the user. It combines the problems that have the same answers.
type Question struct {
	// ID lists what the answers set, such as "similar" or "column=Price set=paid". It identifies the question in every
	// report on the file.
	ID       string           `json:"id"`
	Cause    string           `json:"cause"`    // of the first example
	Count    int              `json:"count"`    // of the rows; 0 if the question is about the whole table
	Examples []sheet.Problem  `json:"examples"` // the first rows, or the header
	Answers  []QuestionAnswer `json:"answers"`
	// After are the answers to earlier questions that were assumed to find this one, although they are not advised.
	After []Option `json:"after,omitzero"`

	problems Problems
}

// QuestionAnswer is one way to settle a Question.
type QuestionAnswer struct {
	Options []Option `json:"options"` // they apply together
	Why     string   `json:"why"`     // what they do
	// IsAdvised is true for at most one answer to a question, and for none if a wrong guess would harm somebody.
	IsAdvised bool `json:"advised,omitzero"`
	// IsFree reports that the value of the first option is an example or a blank, which the user can replace.
	IsFree bool `json:"free,omitzero"`

	flag sheet.Flag
}

// Option is a flag of an QuestionAnswer.
type Option struct {
	Name  string `json:"name"`
	Value string `json:"value,omitzero"` // "" for a switch
}

func (o Option) String() string { return (&sheet.Flag{Name: o.Name, Value: o.Value}).String() }

// subject returns what o sets: its name, and for a repeatable flag also its column.
func (o Option) subject() string {
	switch {
	case o.Name == sheet.FlagColumn:
		heading, _, _ := strings.CutLast(o.Value, "=")
		return o.Name + "=" + heading
	case slices.Contains(sheet.Repeatable, o.Name):
		column, _, _ := strings.Cut(o.Value, "=")
		return o.Name + "=" + column
	}
	return o.Name
}

// closedSets has all values of some flags. A problem that names one of them is a question with all of them.
var closedSets = []sheet.Flag{
	{Name: sheet.FlagDateOrder, Value: string(when.DayFirst), Why: "reads 03/04 as 3 April"},
	{Name: sheet.FlagDateOrder, Value: string(when.MonthFirst), Why: "reads 03/04 as 4 March"},
	{Name: sheet.FlagZones, Value: "keep", Why: "takes the times as they are written"},
	{Name: sheet.FlagZones, Value: "convert", Why: "converts the times to the city's time zone"},
}

// freeFlags are the flags whose values the importer can only guess.
var freeFlags = []string{sheet.FlagType, sheet.FlagCapacity, sheet.FlagYear, sheet.FlagEarliest, "category"}

func newAnswer(flag sheet.Flag) QuestionAnswer {
	answer := QuestionAnswer{Why: flag.Why, IsFree: hasBlank(flag) || slices.Contains(freeFlags, flag.Name), flag: flag}
	for _, part := range flatten(flag) {
		answer.Options = append(answer.Options, Option{part.Name, part.Value})
	}
	return answer
}

// flatten returns flags, each followed by those in its With.
func flatten(flags ...sheet.Flag) (all []sheet.Flag) {
	for _, flag := range flags {
		for next := &flag; next != nil; next = next.With {
			part := *next
			part.With = nil
			if part.Why == "" {
				part.Why = flag.Why
			}
			all = append(all, part)
		}
	}
	return all
}

func (a QuestionAnswer) isSame(other QuestionAnswer) bool {
	return slices.Equal(a.Options, other.Options)
}

// String returns the flags of a as a shell reads them.
func (a QuestionAnswer) String() string { return joinOptions(a.Options) }

func joinOptions(options []Option) string {
	var words []string
	for _, option := range options {
		words = append(words, option.String())
	}
	return strings.Join(words, " ")
}

// answersTo returns the answers to a problem that lists flags and advises fix. Either may be nil.
func answersTo(flags []sheet.Flag, fix *sheet.Flag) (answers []QuestionAnswer) {
	if fix != nil && flags == nil {
		flags = slices.DeleteFunc(slices.Clone(closedSets), func(flag sheet.Flag) bool { return flag.Name != fix.Name })
	}
	for _, flag := range flags {
		answers = append(answers, newAnswer(flag))
	}
	if fix == nil {
		return answers
	}

	advised := newAnswer(*fix)
	advised.IsAdvised = true
	if at := slices.IndexFunc(answers, advised.isSame); at >= 0 {
		return slices.Replace(answers, at, at+1, advised)
	}
	return slices.Insert(answers, 0, advised)
}

// Questions returns the problems that flags would settle, as questions.
func (p *Problems) Questions() (questions []*Question) {
	// find returns the question with answers, and adds it if it is new.
	find := func(answers []QuestionAnswer) *Question {
		var subjects []string
		for _, answer := range answers {
			subjects = append(subjects, answer.Options[0].subject())
		}
		slices.Sort(subjects)
		id := strings.Join(slices.Compact(subjects), " ")

		if at := slices.IndexFunc(questions, func(q *Question) bool { return q.ID == id }); at >= 0 {
			questions[at].merge(answers)
			return questions[at]
		}
		questions = append(questions, &Question{ID: id, Answers: answers})
		return questions[len(questions)-1]
	}

	for _, problem := range p.Headers {
		if answers := answersTo(problem.Answers, problem.Fix); answers != nil {
			q := find(answers)
			q.problems.Headers = append(q.problems.Headers, problem)
		}
	}
	for _, group := range p.Groups {
		if answers := group.answers(); answers != nil {
			q := find(answers)
			q.problems.Groups = append(q.problems.Groups, group)
		}
	}

	for _, q := range questions {
		q.summarise()
	}
	return questions
}

// JoinQuestions appends those of more that questions lacks.
func JoinQuestions(questions []*Question, more ...*Question) []*Question {
	for _, q := range more {
		if !slices.ContainsFunc(questions, func(other *Question) bool { return other.ID == q.ID }) {
			questions = append(questions, q)
		}
	}
	return questions
}

// merge adds the answers to another problem. One flag settles both, so an answer stays advised only if both advise it.
func (q *Question) merge(answers []QuestionAnswer) {
	for i, answer := range q.Answers {
		at := slices.IndexFunc(answers, answer.isSame)
		isRepeatable := slices.Contains(sheet.Repeatable, answer.flag.Name)
		q.Answers[i].IsAdvised = answer.IsAdvised && (at >= 0 && answers[at].IsAdvised || at < 0 && (answer.IsFree || isRepeatable))
	}

	for _, answer := range answers {
		if !answer.IsFree && !slices.ContainsFunc(q.Answers, answer.isSame) {
			answer.IsAdvised = false
			q.Answers = append(q.Answers, answer)
		}
	}
}

// summarise sets the fields that describe the problems of q.
func (q *Question) summarise() {
	examples := slices.Clone(q.problems.Headers)
	rows := make(map[string]int) // by column, because one row can have problems in several
	for _, group := range q.problems.Groups {
		column := group.Examples[0].Column
		rows[column] += group.Count
		q.Count = max(q.Count, rows[column])
		examples = append(examples, group.Examples[:min(len(group.Examples), max(1, firstRows/len(q.problems.Groups)))]...)
	}

	q.Cause = examples[0].Cause
	for _, problem := range examples[:min(len(examples), firstRows)] {
		q.Examples = append(q.Examples, *problem)
	}
}

// advised returns the index of the advised answer, or -1.
func (q *Question) advised() int {
	return slices.IndexFunc(q.Answers, func(answer QuestionAnswer) bool { return answer.IsAdvised })
}

// IsOpen reports whether no answer is advised, so that only the user can choose one.
func (q *Question) IsOpen() bool { return q.advised() < 0 }

// likeliest returns the advised answer, or else the first.
func (q *Question) likeliest() QuestionAnswer { return q.Answers[max(q.advised(), 0)] }

// advise replaces the advised answer with flag.
func (q *Question) advise(flag sheet.Flag) {
	var flags []sheet.Flag
	for _, answer := range q.Answers {
		if !answer.IsAdvised {
			flags = append(flags, answer.flag)
		}
	}
	q.Answers = answersTo(flags, &flag)
}

// Lines describes q to people: its rows with their causes, and then each answer with what it does.
func (q *Question) Lines() []string {
	lines := q.problems.Lines(nil)
	if q.After != nil {
		lines = append(lines, "  This question arises with "+joinOptions(q.After)+".")
	}

	first := max(q.advised(), 0)
	label := "advised"
	if q.IsOpen() {
		label = "answer"
	}
	for _, answer := range slices.Concat(q.Answers[first:first+1], q.Answers[:first], q.Answers[first+1:]) {
		lines = append(lines, fmt.Sprintf("  %-7s %s: %s", label, answer, answer.Why))
		label = "or"
	}
	if q.IsOpen() && len(q.Answers) == 1 {
		lines = append(lines, "  or      correct the file")
	}
	return lines
}
