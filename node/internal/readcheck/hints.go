package readcheck

import (
	"reflect"
	"slices"
	"time"

	"dems/cluster"
	"dems/quorum"
)

const (
	// maxReads is how many different reads are kept for the next check of a suspect.
	maxReads = 2 * quorum.WrongReads
	// A check that has not cleared its suspect is repeated after firstRepeat. The pause doubles up to lastRepeat,
	// because a suspect may stay for days while another node is down.
	firstRepeat = 2 * time.Second
	lastRepeat  = 5 * time.Minute
	// maxExportChecks is how many checks in a row may be inconclusive about an export. Each makes every node encode the
	// whole state, so any more need new hints.
	maxExportChecks = 3
)

// hints holds what front ends have claimed about one suspect since its last check began. Correct results don't clear
// it, because a bug usually affects only some reads.
type hints struct {
	count  int
	reads  []cluster.Read // the newest first
	open   []cluster.Read // at most one, which the last check did not clear; hints never displace it
	due    time.Time      // when the next check is due; zero if none is
	repeat time.Duration  // the pause before the last repetition of a check

	isRunning    bool // a check is between take and finish
	hasFinding   bool // a check has reproduced a fault, and none has cleared the suspect since
	exportChecks int  // see maxExportChecks
}

// add counts a hint about read.
func (h *hints) add(read cluster.Read, now time.Time) {
	h.keep(append(slices.Clone(h.open), read), h.reads)
	h.count++
	if h.count == quorum.WrongReads {
		h.due = now
	}
}

// take returns the reads for a check that begins now.
func (h *hints) take() []cluster.Read {
	reads := h.reads
	*h = hints{isRunning: true, repeat: h.repeat, hasFinding: h.hasFinding, exportChecks: h.exportChecks}
	return reads
}

// finish records the results of Checker.check.
func (h *hints) finish(open []cluster.Read, isReproduced bool, now time.Time) {
	h.isRunning = false
	h.hasFinding = isReproduced || h.hasFinding && len(open) > 0

	isExport := func(read cluster.Read) bool { return read.Kind == cluster.ExportRead }
	h.exportChecks++
	switch {
	case h.hasFinding || !slices.ContainsFunc(open, isExport): // only another check can withdraw a finding
		h.exportChecks = 0
	case h.exportChecks == maxExportChecks:
		h.exportChecks = 0
		open = slices.DeleteFunc(open, isExport)
	}
	h.checkAgain(open, now)
}

// checkAgain schedules another check of reads. If there are none, the next check needs new hints.
func (h *hints) checkAgain(reads []cluster.Read, now time.Time) {
	if len(reads) == 0 {
		h.repeat = 0
		return
	}

	h.open = reads[:1]
	h.keep(slices.Concat(h.open, h.reads), reads) // reads that hang must not keep newer hints from ever being checked
	h.repeat = min(max(2*h.repeat, firstRepeat), lastRepeat)
	if h.due.IsZero() {
		h.due = now.Add(h.repeat)
	}
}

// keep sets h.reads to the first maxReads different ones of preferred and others.
func (h *hints) keep(preferred, others []cluster.Read) {
	h.reads = nil
	for _, read := range slices.Concat(preferred, others) {
		isKept := slices.ContainsFunc(h.reads, func(kept cluster.Read) bool { return reflect.DeepEqual(kept, read) })
		if !isKept && len(h.reads) < maxReads {
			h.reads = append(h.reads, read)
		}
	}
}
