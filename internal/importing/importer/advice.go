package importer

import (
	"cmp"
	"context"
	"slices"

	"dems/internal/importing/sheet"
)

// Advice is what a second run needs to import a file.
type Advice struct {
	// Questions include those that arise only after others are answered.
	Questions []*Question
	// Flags are to be added to those of the first run. They omit the answers to open questions, and the flags that were
	// found by assuming such an answer.
	Flags []sheet.Flag
	// Left are the problems that remain after all questions are answered.
	Left *Problems
	// Forecast is the dry run with Flags. It is nil if there are none, if a question is open, if the file must be changed
	// first, or if it can be imported without them.
	Forecast *Forecast
	// OmitsContacts reports that, with Flags, the file has names or addresses that --contacts would store.
	OmitsContacts bool
	// Tables describes how the file is read with Flags.
	Tables []sheet.Table

	later []sheet.Flag // those that Flags omits
}

// IsOpen reports whether one of the questions has no advised answer.
func (a *Advice) IsOpen() bool { return slices.ContainsFunc(a.Questions, (*Question).IsOpen) }

// Unasked returns the advised flags that answer none of the questions.
func (a *Advice) Unasked() []sheet.Flag {
	return slices.DeleteFunc(slices.Concat(a.Flags, a.later), func(flag sheet.Flag) bool {
		return slices.ContainsFunc(a.Questions, func(q *Question) bool {
			return slices.Contains(q.likeliest().Options, Option{flag.Name, flag.Value})
		})
	})
}

// Advise finds every question and every flag that a blocked plan needs. One answer often uncovers the next question:
// with --year, for example, the order of day and month may turn out to be ambiguous. So Advise plans again with each new
// flag, until no other one helps. If no answer to a question is advised, it assumes the first.
func (p *Plan) Advise(ctx context.Context, cluster Cluster) (*Advice, error) {
	return p.advise(ctx, cluster, nil)
}

// advise is like Advise, but begins with the questions in first.
func (p *Plan) advise(ctx context.Context, cluster Cluster, first []*Question) (*Advice, error) {
	advice := new(Advice)
	plan, err := p.explore(ctx, cluster, advice, first)
	if err != nil {
		return nil, err
	}

	advice.Left, advice.OmitsContacts = &plan.Problems, plan.omitsContacts()
	if advice.Tables == nil {
		advice.Tables = plan.Tables()
	}
	if advice.IsOpen() || len(advice.Left.Headers) > 0 { // only the user, or a change of the file, can help
		return advice, nil
	}
	if plan.maySkipInvalid() {
		advice.Flags = append(advice.Flags, sheet.Flag{
			Name: FlagSkipInvalid, Why: "imports the other rows; add --rejects FILE to save the skipped ones",
		})
	}
	if len(advice.Flags) == 0 || !p.Blocked() {
		return advice, nil
	}
	if err := p.tryOut(ctx, advice, plan.reading.CategoryFlag, cluster); err != nil {
		return nil, err
	}

	// Some bookings have not found their event, so start again with the flag that specifies it. This happens only once.
	if event := plan.reading.EventFlag; advice.Forecast.lacksEvent && event != nil && first == nil {
		header := sheet.Location{Sheet: advice.Tables[0].Sheet, Row: advice.Tables[0].Row}
		lack := Problems{Headers: []*sheet.Problem{{Location: header, Fix: event, Cause: "the file's event ID is not that of an event in DEMS"}}}
		return p.advise(ctx, cluster, lack.Questions())
	}
	return advice, nil
}

// explore adds questions and flags to advice until no other flag helps, and returns the plan with all those flags.
func (p *Plan) explore(ctx context.Context, cluster Cluster, advice *Advice, first []*Question) (*Plan, error) {
	const rounds = 16 // more than there are kinds of flags that depend on each other

	var tried []sheet.Flag
	var assumed []Option
	plan := p

	for range rounds {
		flags, questions := plan.nextFlags(tried, first)
		if len(flags) == 0 {
			break
		}
		next, err := plan.with(ctx, flags, false, cluster)
		if err != nil {
			return nil, err
		}

		harmful, err := plan.takesOtherEvents(flags, next)
		if err != nil {
			return nil, err
		}
		if harmful {
			tried = append(tried, *plan.reading.IDFlag)
			continue
		}

		earlier := assumed
		for _, q := range questions {
			q.After = earlier
			if q.IsOpen() {
				assumed = slices.Concat(assumed, q.likeliest().Options)
			}
		}
		advice.Questions = JoinQuestions(advice.Questions, questions...)
		if assumed == nil {
			advice.Flags = append(advice.Flags, flags...)
		} else {
			advice.later = append(advice.later, flags...)
		}
		if assumed != nil && earlier == nil {
			advice.Tables = plan.Tables()
		}
		tried, plan = append(tried, flags...), next
	}

	before := slices.Clone(advice.Flags)
	corrected, err := plan.keepTypeColumn(ctx, advice.Flags, cluster)
	if !corrected {
		return plan, err
	}
	for _, q := range advice.Questions {
		if at := slices.Index(before, q.likeliest().flag); at >= 0 && before[at] != advice.Flags[at] {
			q.advise(advice.Flags[at])
		}
	}
	return p.with(ctx, slices.Concat(advice.Flags, advice.later), false, cluster)
}

// maySkipInvalid reports whether --skip-invalid would import the rest of the file. For a guest list that is read as events,
// it would instead turn the first guest's seats and name into the event's capacity and title.
func (p *Plan) maySkipInvalid() bool {
	hasValidRows := p.Problems.Rows+p.cancelled+p.unchosen < p.file.Rows
	return p.Problems.Rows > 0 && hasValidRows && !p.options.SkipInvalid && !p.mayBeGuestList
}

// tryOut sets advice.Forecast. If rows are rejected with unknown_category, it also tries the flag categories, which may
// be nil. It adds that flag to advice if more rows would be imported with it, and the number of invalid rows is the
// same.
func (p *Plan) tryOut(ctx context.Context, advice *Advice, categories *sheet.Flag, cluster Cluster) error {
	try := func(flags []sheet.Flag) (*Forecast, error) {
		blank := slices.ContainsFunc(flags, hasBlank)
		plan, err := p.with(ctx, flags, !blank, cluster)
		if err != nil {
			return nil, err
		}
		return plan.try(blank)
	}

	var err error
	if advice.Forecast, err = try(advice.Flags); err != nil || !advice.Forecast.lacksCategory || categories == nil {
		return err
	}

	flags := append(advice.Flags, *categories)
	forecast, err := try(flags)
	if err == nil && forecast.Arriving > advice.Forecast.Arriving && forecast.Counts.Invalid == advice.Forecast.Counts.Invalid {
		advice.Flags, advice.Forecast = flags, forecast
	}
	return err
}

// takesOtherEvents reports whether flags would use a column of the file as event IDs, although those IDs seem to belong
// to other events, from another file. The sign of that is that more existing events would get a different title. next
// is the plan with flags.
func (p *Plan) takesOtherEvents(flags []sheet.Flag, next *Plan) (bool, error) {
	if !slices.ContainsFunc(flags, p.isIDFlag) {
		return false, nil
	}

	before, err := p.countRetitles()
	if err != nil {
		return false, err
	}
	after, err := next.countRetitles()
	return after > before, err
}

// countRetitles counts the rows with an ID whose event has another title. It reads the rows again, since the plan
// does not keep their titles.
func (p *Plan) countRetitles() (count int, err error) {
	if len(p.events) == 0 {
		return 0, nil
	}

	for row, err := range p.reading.Rows() {
		if err != nil {
			return 0, err
		}

		claim, present := p.claims.get(row.Command.Event), p.events.get(row.Command.Event)
		isPresent := present != nil && claim != nil && claim.index == row.Index
		if isPresent && fitOf(fold(row.Details.Title), present.event().title) == noFit {
			count++
		}
	}
	return count, nil
}

func (p *Plan) isIDFlag(flag sheet.Flag) bool {
	return p.reading.IDFlag != nil && flag == *p.reading.IDFlag
}

// with plans again with more flags.
func (p *Plan) with(ctx context.Context, flags []sheet.Flag, dryRun bool, cluster Cluster) (*Plan, error) {
	options := p.options
	options.KeepCauses, options.DryRun = false, dryRun

	for _, flag := range flags {
		flag.Value = cmp.Or(flag.StandIn, flag.Value)
		if err := options.Set(flag); err != nil {
			return nil, err
		}
	}
	return Prepare(ctx, p.file, options, cluster)
}

// nextFlags returns the flags to try next, except those in tried, and the questions that they answer. After first, it
// prefers the flags about columns, because all other problems depend on how the columns are read.
func (p *Plan) nextFlags(tried []sheet.Flag, first []*Question) (flags []sheet.Flag, answered []*Question) {
	add := func(candidates ...sheet.Flag) (isAdded bool) {
		for _, flag := range flatten(candidates...) {
			isSame := func(other sheet.Flag) bool {
				return other.Name == flag.Name && (!slices.Contains(sheet.Repeatable, flag.Name) || other.Value == flag.Value)
			}
			if !slices.ContainsFunc(tried, isSame) && !slices.ContainsFunc(flags, isSame) {
				flags, isAdded = append(flags, flag), true
			}
		}
		return isAdded
	}
	// answer assumes the answers to open questions only if no advised answer is left.
	answer := func(questions []*Question) bool {
		for _, isOpen := range []bool{false, true} {
			for _, q := range questions {
				if q.IsOpen() == isOpen && add(q.likeliest().flag) {
					answered = append(answered, q)
				}
			}
			if answered != nil {
				return true
			}
		}
		return false
	}

	headers := Problems{Headers: p.Problems.Headers}
	if !answer(first) && !answer(headers.Questions()) && !add(p.reading.Suggestions...) && !add(p.hopelessColumns()...) {
		answer(p.Problems.Questions())
	}
	return flags, answered
}

// hopelessColumns returns the flags that ignore columns in which too many rows fail. If only a few rows fail, it is
// better to correct them.
func (p *Plan) hopelessColumns() (flags []sheet.Flag) {
	const fewRows = 2

	failures := make(map[sheet.Flag]int)
	for _, group := range p.Problems.Groups {
		first := group.Examples[0]
		if first.Without == nil || first.Answers != nil {
			continue
		}

		failures[*first.Without] += group.Count
		count := failures[*first.Without]
		if count > fewRows && 2*count > p.file.Rows {
			flags = append(flags, *first.Without)
		}
	}
	return flags
}
