package readcheck

import (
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
