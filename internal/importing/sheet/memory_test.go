package sheet

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// heapWatch is a context that measures the heap whenever it is asked whether it has ended. It sees the whole
// process, so its test must not be parallel.
type heapWatch struct {
	context.Context
	atCheck, atCollection uint64 // bytes allocated until the last of each

	largestStep uint64 // bytes allocated between two checks
	mostLive    uint64 // bytes that have survived a collection
}

func collected() (stats runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats
}

func (w *heapWatch) Err() error {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	w.largestStep, w.atCheck = max(w.largestStep, stats.TotalAlloc-w.atCheck), stats.TotalAlloc

	if stats.TotalAlloc-w.atCollection > 1<<20 {
		w.mostLive, w.atCollection = max(w.mostLive, collected().HeapAlloc), stats.TotalAlloc
	}
	return w.Context.Err()
}

// Markup without text counts against no limit on text. So a reader must not keep it, and must be able to stop within it.
func TestMarkupOfAWorkbookIsNotKept(t *testing.T) {
	const (
		elements  = 50_000
		mostBytes = 1 << 20 // about 20 for each element
		event     = `<c t="str"><v>TORM040331</v></c>`
	)
	runs := strings.Repeat("<r><rPr/></r>", elements/2) + "<r><t>Jazz</t></r>"
	texts := map[string]string{"xl/sharedStrings.xml": inPart("sst", "<si>"+runs+"</si>")}
	styles := map[string]string{
		"xl/styles.xml": inPart("styleSheet", "<fonts>"+strings.Repeat("<font/>", elements)+"</fonts>"),
	}
	limits := fileLimits
	limits.InMemory = true

	for _, test := range []struct {
		name, cell string
		parts      map[string]string
		refusal    string
	}{
		{"a cell in a cell", `<c t="inlineStr"><c/><is>` + runs + "</is></c>", nil, "a cell is inside another"},
		{"an inline text", `<c t="inlineStr"><is>` + runs + "</is></c>", nil, ""},
		{"a shared text", `<c t="s"><v>0</v></c>`, texts, ""},
		{"styles", "", styles, ""},
	} {
		data := packed(t, "<row>"+event+test.cell+"</row>", test.parts, 0)
		runtime.GC() // a sync.Pool keeps the compressor for one collection
		before := collected()
		watch := &heapWatch{Context: t.Context(), atCheck: before.TotalAlloc, mostLive: before.HeapAlloc}

		file, err := limits.OpenBytes(watch, data, "", "", new(Options))
		if err == nil {
			file.Close()
		}
		if (err == nil) != (test.refusal == "") || !strings.Contains(fmt.Sprint(err), test.refusal) {
			t.Errorf("%s: %v, want %q", test.name, err, test.refusal)
		}

		kept := watch.mostLive - before.HeapAlloc
		t.Logf("%s: %d KiB are kept, and %d KiB allocated in one step", test.name, kept>>10, watch.largestStep>>10)
		if max(kept, watch.largestStep) > mostBytes {
			t.Errorf("%s: that is more than %d KiB", test.name, mostBytes>>10)
		}
	}
}
