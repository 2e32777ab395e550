//go:build planted

package simulation

import (
	"regexp"
	"testing"

	"dems/test/planted"
)

// mostAttempts bounds the runs for one bug. One is usual, but a seed does not repeat how goroutines
// are scheduled.
const mostAttempts = 30

// forOrders and forSeating are seeds that find the bugs of the box office and of numbered seats.
var (
	forOrders  = []uint64{10, 9, 4, 0}
	forSeating = []uint64{18, 23, 15, 0}
)

// findings are, for each bug, the seeds and the kind of run that find it, and the report of the
// checks.
var findings = map[planted.Bug]struct {
	seeds   []uint64
	options Options
	message string
}{
	planted.StaleRead:      {[]uint64{12, 2}, Options{}, `which does not hold at|which is no majority`},
	planted.DoubleVote:     {[]uint64{0, 1}, Options{Nodes: 3, Wrong: 2}, `which is not what the entry gave`},
	planted.LostRecord:     {[]uint64{9, 4}, Options{}, `has another result at|has applied another entry`},
	planted.MonthlyLimit:   {[]uint64{3, 2}, Options{}, `was never made wrong and has state|is below the monthly limit`},
	planted.LateIsWrong:    {[]uint64{0, 1}, Options{}, `was never made wrong and is convicted`},
	planted.Gullible:       {[]uint64{2, 0}, Options{}, `was never made wrong and is convicted`},
	planted.Blind:          {[]uint64{2, 17}, Options{}, `after all faults were over: n\d+ has state|until a verdict is due`},
	planted.Hasty:          {[]uint64{6, 22, 0}, Options{}, `is emptied while it is a member`},
	planted.Impatient:      {[]uint64{0, 1}, Options{Nodes: 5, Wrong: 2}, `nodes are being replaced at once`},
	planted.OldIncarnation: {[]uint64{2, 7}, Options{}, `is emptied twice`},
	// If the other nodes cannot outvote the node, another one waits for a correct snapshot for
	// ever.
	planted.Unproven:    {[]uint64{8, 4, 17}, Options{}, `was never made wrong and has state|ready false`},
	planted.Stranded:    {[]uint64{7, 3}, Options{}, `fe2 does not answer`},
	planted.Unforgiving: {[]uint64{3, 0, 3, 1}, Options{Nodes: 3, Wrong: 2}, `faults were over: n\d\.\d is convicted`},

	planted.MajorityFounding: {[]uint64{26, 0}, Options{}, `founded a cluster beside a survivor|deletes the last copy`},
	planted.SnapshotGap:      {[]uint64{20, 41, 121}, Options{}, `were called healthy|not all nodes are healthy`},
	planted.FormerMembers:    {[]uint64{12, 100}, Options{}, `which does not hold at|which is no majority`},

	planted.Overtaken:   {forOrders, Options{}, `is overtaken`},
	planted.EarlyExpiry: {forOrders, Options{}, `the hold ends \S+ early`},

	planted.StuckTransfer: {[]uint64{2, 2, 0, 1}, Options{}, `stops writes for`},

	planted.FormerMonth: {forOrders, Options{}, `below the monthly limit|never made wrong and has state`},
	planted.AnyTitle:    {forOrders, Options{}, `which is no replacement`},
	planted.FixedLimit:  {forOrders, Options{}, `(exceeds|is below) the monthly limit`},

	// Not every seed asks for a category whose last seats are held.
	planted.OversoldCategory: {[]uint64{10, 18, 0}, Options{}, `seats taken of \d+ in|no seat is free for that party`},
	planted.PartialOrder:     {forOrders, Options{}, `is partly released`},
	planted.BlockedLine:      {forOrders, Options{}, `free seats while \d+ wait`},
	planted.SmallestFirst:    {forOrders, Options{}, `is overtaken`},
	planted.SecondScan:       {forOrders, Options{}, `is checked in twice|whether the guest returns`},
	planted.SilentTakeover: {
		forOrders, Options{}, `holds for \d+ seats|seats taken of|and may have|another state than the log`,
	},
	planted.ForgetfulExport: {forOrders, Options{}, `is not the state there|another state than the log`},

	planted.DoublePlace:  {forSeating, Options{}, `the change .* is taken twice`},
	planted.MissedGap:    {forSeating, Options{}, `free seats while \d+ wait`},
	planted.VoidCode:     {forSeating, Options{}, `does not show the one code`},
	planted.KeptCode:     {forSeating, Options{}, `has the former number`},
	planted.SecondReturn: {forSeating, Options{}, `is checked in twice`},
	planted.Unsalted:     {[]uint64{73, 9, 21}, Options{}, `is issued again`},
}

// TestPlantedBugs plants one bug at a time and expects the simulation to find it. It plays the seeds
// that are known to find it in turn or, with more seeds than usual, all from the first one.
func TestPlantedBugs(t *testing.T) {
	for _, bug := range planted.Simulated {
		t.Run(string(bug), func(t *testing.T) {
			defer planted.Plant(bug)()
			finding, most := findings[bug], mostAttempts
			isSearch := *seeds > 100
			if isSearch {
				most = *seeds
			}

			expected := regexp.MustCompile(finding.message)
			for attempt := range most {
				finding.options.Seed = finding.seeds[attempt%len(finding.seeds)]
				if isSearch {
					finding.options.Seed = uint64(attempt)
				}

				err := Run(t, finding.options).Err
				t.Logf("seed %d: %v", finding.options.Seed, err)
				if err != nil && expected.MatchString(err.Error()) {
					return
				}
			}
			t.Errorf("none of %d runs reports %s", most, expected)
		})
	}
}
