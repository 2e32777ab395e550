package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// TestLogFromSeq searches a log whose beginning is trimmed, and whose sequence numbers repeat and have gaps.
func TestLogFromSeq(t *testing.T) {
	const trimmed, total, pageRecords = 20, 300, 4
	record := func(position int) string { return fmt.Sprintf(`{"seq":%d,"n":%d}`+"\n", position/3*10, position) }

	var pages atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pages.Add(1)
		first, _ := strconv.Atoi(r.URL.Query().Get("from"))
		first = max(first, trimmed)
		w.Header().Set("Content-Type", "application/x-ndjson")
		w.Header().Set("Dems-Log-First", strconv.Itoa(first))
		w.Header().Set("Dems-Log-Total", strconv.Itoa(total))
		for position := first; position < min(first+pageRecords, total); position++ {
			fmt.Fprint(w, record(position))
		}
	}))
	defer server.Close()
	variables := map[string]string{"DEMS_ENDPOINTS": server.URL, "DEMS_LOG_DIR": "none"}

	for seq, first := range map[int]int{1: 20, 60: 20, 61: 21, 70: 21, 80: 24, 500: 150, 505: 153, 990: 297, 991: 300} {
		var want strings.Builder
		for position := first; position < total; position++ {
			want.WriteString(record(position))
		}

		pages.Store(0)
		var stdout, stderr bytes.Buffer
		arguments := []string{"log", "TOR", "--from-seq", strconv.Itoa(seq), "-o", "json"}
		status := run(t.Context(), arguments, nil, &stdout, &stderr, func(name string) string { return variables[name] })
		if status != 0 || stdout.String() != want.String() {
			t.Errorf("--from-seq %d: exit status %d, %s\n%.200s", seq, status, &stderr, &stdout)
		}
		if mayLackRecords := first == trimmed; strings.Contains(stderr.String(), "trimmed") != mayLackRecords {
			t.Errorf("--from-seq %d: standard error has %q", seq, &stderr)
		}
		if searched := int(pages.Load()) - (total-first+pageRecords-1)/pageRecords; searched > 10 {
			t.Errorf("--from-seq %d: the search read %d pages", seq, searched)
		}
	}
}
