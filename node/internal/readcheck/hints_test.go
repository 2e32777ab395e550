package readcheck

import (
	"slices"
	"testing"
	"time"

	"dems/cluster"
)

func TestHintsDoNotDisplaceAReadThatIsStillWrong(t *testing.T) {
	var h hints
	h.checkAgain([]cluster.Read{{Kind: cluster.HistoryRead}}, time.Now())
	for parts := range uint64(2 * maxReads) {
		h.add(cluster.Read{Kind: cluster.ExportRead, Parts: parts}, time.Now())
	}

	if reads := h.take(); len(reads) != maxReads || reads[0].Kind != cluster.HistoryRead {
		t.Errorf("the next check has the reads %+v, want %d that begin with the history", reads, maxReads)
	}
}

func TestInconclusiveReadsDoNotDisplaceNewHints(t *testing.T) {
	var hanging []cluster.Read
	for parts := range uint64(maxReads) {
		hanging = append(hanging, cluster.Read{Kind: cluster.ExportRead, Parts: parts})
	}

	var h hints
	h.add(cluster.Read{Kind: cluster.HistoryRead}, time.Now()) // during the check of the hanging reads
	h.finish(hanging, false, time.Now())

	isHinted := func(read cluster.Read) bool { return read.Kind == cluster.HistoryRead }
	if reads := h.take(); !slices.ContainsFunc(reads, isHinted) {
		t.Errorf("the next check has the reads %+v, want the history among them", reads)
	}
}

func TestPauseBetweenChecksDoublesUntilOneClears(t *testing.T) {
	var h hints
	now := time.Now()
	pauseAfterCheck := func(open ...cluster.Read) float64 {
		h.take()
		h.finish(open, false, now)
		return h.due.Sub(now).Seconds()
	}

	for check, want := range []float64{2, 4, 8, 16, 32, 64, 128, 256, 300, 300} { // from firstRepeat to lastRepeat
		if got := pauseAfterCheck(cluster.Read{}); got != want {
			t.Errorf("the pause after check %d is %v s, want %v s", check+1, got, want)
		}
	}

	pauseAfterCheck()
	if got := pauseAfterCheck(cluster.Read{}); got != 2 {
		t.Errorf("after the suspect was cleared, the first pause is %v s, want 2 s", got)
	}
}
