package quorum

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// start is an arbitrary time.
var start = time.Unix(1000, 0)

// provingIndex is a log entry with a wrong vote. Prove adds it to the evidence, without counting a strike.
const provingIndex = 7

// The first two wrong answers in a row are each reported. The third is an accusation, which is repeated after a pause.
func TestStrikes(t *testing.T) {
	var s Strikes
	wrong := func(index uint64, after time.Duration) (cluster.Report, bool) {
		return s.Wrong("n1", firstIncarnation, Evidence{Index: index, Expected: "e", Answered: "a"}, start.Add(after))
	}
	for i, want := range []cluster.ReportKind{cluster.WrongAnswerReport, cluster.WrongAnswerReport, cluster.AccusationReport} {
		report, due := wrong(uint64(30-i), 0) // 30, 29, 28: the report has to sort them
		if !due || report.Kind != want || report.Strikes != i+1 || len(report.Indexes) != i+1 {
			t.Fatalf("report %d: %v %+v", i+1, due, report)
		}
	}
	if report, due := wrong(31, accusationPause-1); due {
		t.Errorf("accused again too soon: %+v", report)
	}
	report, due := wrong(32, accusationPause)
	want := cluster.Report{
		Kind: cluster.AccusationReport, Node: "n1", Incarnation: 1, Strikes: 5, Indexes: []uint64{28, 29, 30, 31, 32}, Expected: "e", Answered: "a",
	}
	if !due {
		t.Error("not accused again")
	}
	equal(t, want, report)
	equal(t, 5, s.Of("n1", firstIncarnation))
	equal(t, 0, s.Of("n2", firstIncarnation))
	equal(t, 1, s.Any()) // the number of nodes with strikes
}

func TestRightAnswerResets(t *testing.T) {
	var s Strikes
	s.Right("n1", firstIncarnation)
	for range 10 {
		for strikes := 1; strikes < StrikesToAccuse; strikes++ {
			if report, due := s.Wrong("n1", firstIncarnation, Evidence{}, start); !due || report.Strikes != strikes || report.Kind != cluster.WrongAnswerReport {
				t.Fatalf("got %+v", report)
			}
		}
		s.Right("n2", firstIncarnation)
		equal(t, StrikesToAccuse-1, s.Of("n1", firstIncarnation))
		s.Right("n1", firstIncarnation)
		equal(t, 0, s.Any())
	}
}

func TestIncarnationsAreCountedSeparately(t *testing.T) {
	var s Strikes
	for range StrikesToAccuse {
		s.Wrong("n1", firstIncarnation, Evidence{Index: 5}, start)
	}
	if report, due := s.Wrong("n1", secondIncarnation, Evidence{Index: 9}, start); !due || report.Strikes != 1 || report.Incarnation != 2 || len(report.Indexes) != 1 {
		t.Errorf("the new incarnation begins with %+v", report)
	}
	if report, due := s.Wrong("n1", firstIncarnation, Evidence{}, start.Add(time.Hour)); due {
		t.Errorf("the old incarnation is still counted: %+v", report)
	}
	s.Right("n1", firstIncarnation)
	equal(t, 1, s.Of("n1", secondIncarnation))
	equal(t, 0, s.Of("n1", firstIncarnation))
	if _, due := s.Prove("n1", firstIncarnation, provingIndex, start); due {
		t.Error("evidence against the old incarnation counts")
	}
	s.Right("n1", secondIncarnation+1) // a later incarnation's right answer does clear them
	equal(t, 0, s.Any())
}

// TestReportNamesNewestIndexes shows that a report names the newest log entries, in order, each
// once.
func TestReportNamesNewestIndexes(t *testing.T) {
	var s Strikes
	for index := range uint64(20) {
		s.Wrong("n1", firstIncarnation, Evidence{Index: index / 2 * 2}, start)
	}
	report, due := s.Wrong("n1", firstIncarnation, Evidence{Index: 3}, start.Add(accusationPause))
	if !due {
		t.Fatal("not accused again")
	}
	// The evidence was at 0, 2, ..., 18 (twice each) and at 3. A report keeps the highest cluster.MaxReportIndexes.
	equal(t, []uint64{4, 6, 8, 10, 12, 14, 16, 18}, report.Indexes)
}

// TestEvidenceComesLater accuses a node of wrong reads, which have no log entry. The accusation is
// repeated as soon as an entry proves it.
func TestEvidenceComesLater(t *testing.T) {
	var s Strikes
	if _, due := s.Prove("n1", firstIncarnation, provingIndex, start); due {
		t.Error("accused without a wrong answer")
	}
	for strikes := 1; strikes <= StrikesToAccuse; strikes++ {
		if report, due := s.Wrong("n1", firstIncarnation, Evidence{}, start); !due || report.Strikes != strikes || len(report.Indexes) != 0 {
			t.Fatalf("got %+v", report)
		}
	}
	report, due := s.Prove("n1", firstIncarnation, provingIndex, start.Add(time.Millisecond))
	if !due || report.Kind != cluster.AccusationReport {
		t.Errorf("got due %v and %+v, want an accusation that is due", due, report)
	}
	equal(t, []uint64{provingIndex}, report.Indexes)
	if report, due := s.Prove("n1", firstIncarnation, provingIndex+1, start.Add(2*time.Millisecond)); due {
		t.Errorf("accused again too soon: %+v", report)
	}
	var early Strikes
	early.Wrong("n1", firstIncarnation, Evidence{}, start)
	if report, due := early.Prove("n1", firstIncarnation, provingIndex, start); due {
		t.Errorf("got %+v, want no report after only one wrong answer", report)
	}
	if report, _ := early.Wrong("n1", firstIncarnation, Evidence{}, start); len(report.Indexes) != 1 {
		t.Errorf("the evidence is lost: %+v", report)
	}
}

// "é" has two bytes, so all texts exceed MaxEvidenceBytes (256). After one "x", the limit falls inside a character.
func TestTextsAreCut(t *testing.T) {
	var s Strikes
	report, _ := s.Wrong("n1", firstIncarnation, Evidence{Expected: strings.Repeat("é", 200), Answered: strings.Repeat("a", 300)}, start)
	if len(report.Expected) != cluster.MaxEvidenceBytes || len(report.Answered) != cluster.MaxEvidenceBytes {
		t.Errorf("got %d and %d bytes of evidence, want MaxEvidenceBytes of each", len(report.Expected), len(report.Answered))
	}
	report, _ = s.Wrong("n1", firstIncarnation, Evidence{Expected: "x" + strings.Repeat("é", 200)}, start)
	if len(report.Expected) != cluster.MaxEvidenceBytes-1 {
		t.Errorf("half a character is kept: %d bytes", len(report.Expected))
	}
}
