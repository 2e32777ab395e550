package importer

import (
	"cmp"
	"context"
	"slices"

	"dems/internal/importing/sheet"
)

// Advice is what a second run needs to import a file.
type Advice struct {
	// Flags are to be added to those of the first run. Without any, only a change of the file helps.
	Flags []sheet.Flag
	// Left are the problems that remain with these flags.
	Left *Problems
	// Forecast is the dry run with these flags. It is nil if there are no flags, if the file must be changed first, or
	// if it can be imported without the flags.
	Forecast *Forecast
	// OmitsContacts reports that, with these flags, the file has names or addresses that --contacts would store.
	OmitsContacts bool
	// NeedsConfirmation reports that, with these flags, some rows would change contacts in a way that is never advised.
	NeedsConfirmation bool
	// Tables describes how the file is read with these flags.
	Tables []sheet.Table
}

// Advise finds every flag that a blocked plan needs. One flag often uncovers the need for the next: with --year, for
// example, the order of day and month may turn out to be ambiguous. So Advise plans again with each new flag, until no
// other one helps.
func (p *Plan) Advise(ctx context.Context, cluster Cluster) (*Advice, error) {
	return p.advise(ctx, cluster, nil)
}

// advise is like Advise, but tries the flags in first before any others.
func (p *Plan) advise(ctx context.Context, cluster Cluster, first []sheet.Flag) (*Advice, error) {
	const rounds = 12 // more than there are kinds of flags that depend on each other

	var advised, tried []sheet.Flag
	plan := p

	for round := range rounds {
		flags := plan.nextFlags(tried)
		if round == 0 && first != nil {
			flags = first
		}
		if len(flags) == 0 {
			break
		}
		tried = append(tried, flags...)

		next, err := plan.with(ctx, flags, false, cluster)
		if err != nil {
			return nil, err
		}

		harmful, err := plan.takesOtherEvents(flags, next)
		if err != nil {
			return nil, err
		}
		if !harmful {
			advised, plan = append(advised, flags...), next
		}
	}

	corrected, err := plan.keepTypeColumn(ctx, advised, cluster)
	if corrected {
		plan, err = p.with(ctx, advised, false, cluster)
	}
	if err != nil {
		return nil, err
	}

	advice := &Advice{Flags: advised, Left: &plan.Problems, OmitsContacts: plan.omitsContacts(), Tables: plan.Tables()}
	advice.NeedsConfirmation = slices.ContainsFunc(plan.Problems.Groups, func(g *Group) bool { return g.fix == &applyFlag })
	if len(advice.Left.Headers) > 0 { // only a change of the file helps
		return advice, nil
	}
	if plan.maySkipInvalid() && !advice.NeedsConfirmation {
		advice.Flags = append(advised, sheet.Flag{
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
	if event := plan.reading.EventFlag; advice.Forecast.lacksEvent && event != nil && !slices.ContainsFunc(first, hasBlank) {
		return p.advise(ctx, cluster, []sheet.Flag{*event})
	}
	return advice, nil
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

// nextFlags returns the flags to try next, except those in tried. Flags about columns come first, because all other
// problems depend on how the columns are read.
func (p *Plan) nextFlags(tried []sheet.Flag) []sheet.Flag {
	var ofHeaders, ofRows []sheet.Flag
	for _, problem := range p.Problems.Headers {
		if problem.Fix != nil {
			ofHeaders = append(ofHeaders, *problem.Fix)
		}
	}
	for _, group := range p.Problems.Groups {
		if group.fix != nil {
			ofRows = append(ofRows, *group.fix)
		}
	}

	for _, candidates := range [][]sheet.Flag{ofHeaders, p.reading.Suggestions, p.hopelessColumns(), ofRows} {
		var flags []sheet.Flag
		for _, flag := range candidates {
			isSame := func(other sheet.Flag) bool {
				return other.Name == flag.Name && (!slices.Contains(sheet.Repeatable, flag.Name) || other.Value == flag.Value)
			}
			if !slices.ContainsFunc(tried, isSame) && !slices.ContainsFunc(flags, isSame) {
				flags = append(flags, flag)
			}
		}

		if len(flags) > 0 {
			return flags
		}
	}
	return nil
}

// hopelessColumns returns the flags that ignore columns in which too many rows fail. If only a few rows fail, it is
// better to correct them.
func (p *Plan) hopelessColumns() (flags []sheet.Flag) {
	const fewRows = 2

	failures := make(map[sheet.Flag]int)
	for _, group := range p.Problems.Groups {
		first := group.Examples[0]
		if first.Without == nil {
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
