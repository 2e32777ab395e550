package readcheck

import (
	"slices"
	"testing"
	"time"

	"dems/internal/peer/replica"
)

func TestHintsDoNotDisplaceAReadThatIsStillWrong(t *testing.T) {
	var h hints
	h.checkAgain([]replica.Read{{Kind: replica.HistoryRead}}, time.Now())
	for parts := range uint64(2 * maxReads) {
		h.add(replica.Read{Kind: replica.ExportRead, Parts: parts}, time.Now())
	}

	if reads := h.take(); len(reads) != maxReads || reads[0].Kind != replica.HistoryRead {
		t.Errorf("the next check has the reads %+v, want %d that begin with the history", reads, maxReads)
	}
}

func TestInconclusiveReadsDoNotDisplaceNewHints(t *testing.T) {
	var hanging []replica.Read
	for parts := range uint64(maxReads) {
		hanging = append(hanging, replica.Read{Kind: replica.ExportRead, Parts: parts})
	}

	var h hints
	h.add(replica.Read{Kind: replica.HistoryRead}, time.Now()) // during the check of the hanging reads
	h.finish(hanging, false, time.Now())

	isHinted := func(read replica.Read) bool { return read.Kind == replica.HistoryRead }
	if reads := h.take(); !slices.ContainsFunc(reads, isHinted) {
		t.Errorf("the next check has the reads %+v, want the history among them", reads)
	}
}
