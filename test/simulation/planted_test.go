//go:build planted

package simulation

import (
	"regexp"
	"testing"

	"dems/cluster"
	"dems/test/planted"
)

// mostAttempts bounds the runs for one bug. One is usual, but a seed does not repeat how goroutines
// are scheduled.
const mostAttempts = 30

// atLevel3 are seeds whose clusters are founded at level 3 or higher, so that box office and shop work from the start.
var atLevel3 = []uint64{10, 9, 4, 0}

// atLevel4 are those for level 4 or higher.
var atLevel4 = []uint64{18, 23, 15, 0}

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
	planted.Blind:          {[]uint64{2, 8}, Options{}, `after all faults were over: n\d+ has state`},
	planted.Hasty:          {[]uint64{6, 22, 0}, Options{}, `is emptied while it is a member`},
	planted.Impatient:      {[]uint64{0, 1}, Options{Nodes: 5, Wrong: 2}, `nodes are being replaced at once`},
	planted.OldIncarnation: {[]uint64{2, 7}, Options{}, `is emptied twice`},
	// If the other nodes cannot outvote the node, another one waits for a correct snapshot for
	// ever.
	planted.Unproven:    {[]uint64{8, 4, 17}, Options{}, `was never made wrong and has state|ready false`},
	planted.Stranded:    {[]uint64{3, 7}, Options{}, `fe2 does not answer`},
	planted.Unforgiving: {[]uint64{3, 0, 3, 1}, Options{Nodes: 3, Wrong: 2}, `faults were over: n\d\.\d is convicted`},

	// These seeds stay at level 1. At level 2 the cluster's ID protects the survivor.
	planted.MajorityFounding: {[]uint64{26, 53, 74}, Options{}, `deletes the last copy`},
	planted.SnapshotGap:      {[]uint64{20, 41, 121}, Options{}, `were called healthy|not all nodes are healthy`},
	planted.FormerMembers:    {[]uint64{12, 100}, Options{}, `which does not hold at|which is no majority`},

	planted.Overtaken:   {atLevel3, Options{}, `is overtaken`},
	planted.EarlyExpiry: {atLevel3, Options{}, `the hold ends \S+ early`},

	planted.StuckTransfer: {[]uint64{2, 2, 0, 1}, Options{}, `stops writes for`},

	planted.FormerMonth: {atLevel3, Options{}, `below the monthly limit|never made wrong and has state`},
	planted.AnyTitle:    {atLevel3, Options{}, `which is no replacement`},
	planted.FixedLimit:  {atLevel3, Options{}, `(exceeds|is below) the monthly limit`},

	// Few seeds ask for a category whose last seats are held. This one does so early.
	planted.OversoldCategory: {[]uint64{77}, Options{}, `seats taken of \d+ in|no seat is free for that party`},
	planted.PartialOrder:     {atLevel3, Options{}, `is partly released`},
	planted.BlockedLine:      {atLevel3, Options{}, `free seats while \d+ wait`},
	planted.SmallestFirst:    {atLevel3, Options{}, `is overtaken`},
	planted.SecondScan:       {atLevel3, Options{}, `is checked in twice|whether the guest returns`},
	planted.SilentTakeover: {
		atLevel3, Options{}, `holds for \d+ seats|seats taken of|and may have|another state than the log`,
	},
	planted.ForgetfulExport: {atLevel3, Options{}, `is not the state there|another state than the log`},

	planted.DoublePlace:  {atLevel4, Options{}, `the change .* is taken twice`},
	planted.MissedGap:    {atLevel4, Options{}, `free seats while \d+ wait`},
	planted.VoidCode:     {atLevel4, Options{}, `does not show the one code`},
	planted.KeptCode:     {atLevel4, Options{}, `has the former number`},
	planted.SecondReturn: {atLevel4, Options{}, `is checked in twice`},
	planted.Unsalted:     {[]uint64{73, 9, 21}, Options{}, `is issued again`},
}

// TestPlantedSeedsAreAtLevel3 fails if other random choices have given these seeds a lower level. Their runs would
// find nothing, and TestPlantedBugs would fail only now and then.
func TestPlantedSeedsAreAtLevel3(t *testing.T) {
	for least, seeds := range map[cluster.Level][]uint64{cluster.Level3: atLevel3, cluster.Level4: atLevel4} {
		for _, seed := range seeds {
			s := simulation{options: Options{Seed: seed}}
			if level := s.foundingLevel(); level < least {
				t.Errorf("seed %d founds its cluster at level %d", seed, level)
			}
		}
	}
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
