package frontend

import (
	"bytes"
	"context"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/feed"
)

// cityLog reads the page of Toronto's log that begins at the record first. That has to take no longer than within.
func (h *harness) cityLog(first uint64, within time.Duration) (cluster.CityLogPage, error) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), requestDeadline)
	defer cancel()
	started := time.Now()
	page, err := h.core.CityLog(ctx, toronto, first)
	if took := time.Since(started); took > within {
		h.t.Errorf("took %v, more than %v", took, within)
	}
	return page, err
}

// wantLogOf reads the whole log page by page and compares it with the records of a correct node.
func (h *harness) wantLogOf(correct *fakeNode) {
	h.t.Helper()
	h.fake.mu.Lock()
	want := bytes.Join(correct.records[toronto], nil)
	total := uint64(len(correct.records[toronto]))
	h.fake.mu.Unlock()
	var got []byte
	for first := uint64(0); ; {
		page, err := h.cityLog(first, immediately)
		if err != nil {
			h.t.Fatal(err)
		}
		if page.First != first || page.Total != total {
			h.t.Fatalf("page from %d of %d, want %d of %d", page.First, page.Total, first, total)
		}
		if len(page.Records) == 0 {
			break
		}
		got = append(got, page.Records...)
		first += uint64(bytes.Count(page.Records, []byte{'\n'}))
	}
	if !bytes.Equal(want, got) {
		h.t.Errorf("got %d bytes, want %d", len(got), len(want))
	}
}

// withLevel1Records runs body with a cluster that has stored count records in Toronto's log at feature level 1, and has
// then been raised to the floor.
func withLevel1Records(t *testing.T, count int, body func(h *harness)) {
	t.Helper()
	withOldCluster(t, cluster.Level1, count, func(h *harness) {
		h.fake.change(func() { h.fake.raise(cluster.Floor) })
		h.core = h.start("fe1")
		h.awaitReady(h.core)
		body(h)
	})
}

// The records that are rendered from the history follow those of level 1.
func TestCityLogContinuesAfterTheRaise(t *testing.T) {
	withLevel1Records(t, 10, func(h *harness) {
		h.mustSucceed(book(1, 1), immediately)
		for first, want := range map[uint64]int{0: 10, 10: 1} {
			page, err := h.cityLog(first, immediately)
			if err != nil || page.First != first || page.Total != 11 || bytes.Count(page.Records, []byte{'\n'}) != want {
				t.Errorf("from %d: got %+v, %v", first, page, err)
			}
		}
	})
}

func TestCityLogPage(t *testing.T) {
	withLevel1Records(t, 0, func(h *harness) { h.wantLogOf(h.node(1)) })
	withLevel1Records(t, 10, func(h *harness) {
		h.wantLogOf(h.node(1))
		page, err := h.cityLog(7, immediately) // each command has added a record, so 3 of 10 remain
		if err != nil || page.First != 7 || page.Total != 10 || bytes.Count(page.Records, []byte{'\n'}) != 3 {
			t.Errorf("got %+v, %v", page, err)
		}
		if page, err := h.cityLog(99, immediately); err != nil || len(page.Records) != 0 || page.First != 99 { // beyond the end
			t.Errorf("got %+v, %v", page, err)
		}
	})
}

func TestCityLogInPages(t *testing.T) {
	withLevel1Records(t, 2000, func(h *harness) { // more than one page
		if page, err := h.cityLog(0, immediately); err != nil || len(page.Records) > feed.CityLogPageBytes ||
			len(page.Records) < feed.CityLogPageBytes/2 {
			t.Errorf("a page of %d bytes, %v", len(page.Records), err)
		}
		h.wantLogOf(h.node(1))
	})
}

func TestCityLogWithAFaultyNode(t *testing.T) {
	for name, test := range map[string]struct {
		lie    func(*cluster.CityLogPage)
		change func(w *fakeCluster, n *fakeNode)
	}{
		"dead":    {change: func(w *fakeCluster, n *fakeNode) { w.setReach(n, dead) }},
		"hanging": {change: func(w *fakeCluster, n *fakeNode) { w.setReach(n, hanging) }},
		"lagging": {change: func(w *fakeCluster, n *fakeNode) {
			w.change(func() { n.records = map[dems.City][][]byte{} })
		}},
		"nothing":          {lie: func(p *cluster.CityLogPage) { *p = cluster.CityLogPage{} }},
		"wrong first":      {lie: func(p *cluster.CityLogPage) { p.First = 99 }},
		"small total":      {lie: func(p *cluster.CityLogPage) { p.Total = 1 }},
		"huge total":       {lie: func(p *cluster.CityLogPage) { p.Total = 1 << 60 }},
		"one byte altered": {lie: func(p *cluster.CityLogPage) { p.Records[len(p.Records)/2]++ }},
		"half a line":      {lie: func(p *cluster.CityLogPage) { p.Records = p.Records[:len(p.Records)-5] }},
		"less than a line": {lie: func(p *cluster.CityLogPage) { p.Records = p.Records[:min(5, len(p.Records))] }},
		"more": {lie: func(p *cluster.CityLogPage) {
			p.Records = append(p.Records, "{}\n{}\n"...)
			p.Total += 2
		}},
		"no line feeds": {lie: func(p *cluster.CityLogPage) {
			p.Records = bytes.ReplaceAll(p.Records, []byte{'\n'}, []byte{' '})
		}},
	} {
		for number := 1; number <= 3; number++ {
			t.Run(name, func(t *testing.T) {
				withLevel1Records(t, 10, func(h *harness) {
					if test.lie != nil {
						h.fake.setLies(h.node(number), lies{page: func(p *cluster.CityLogPage) {
							if len(p.Records) > 0 {
								test.lie(p)
							}
						}})
					}
					if test.change != nil {
						test.change(h.fake, h.node(number))
					}
					h.wantLogOf(h.node(number%3 + 1)) // the node after the faulty one
				})
			})
		}
	}
}

// One node hangs, and another is lagging or sends half a line. The page has the records that the
// pages of both other nodes begin with.
func TestCityLogIsTheCommonBeginning(t *testing.T) {
	for name, lie := range map[string]lies{
		"lagging": {page: func(p *cluster.CityLogPage) {
			*p = cluster.CityLogPage{Total: 4, Records: firstLines(p.Records, 4)}
		}},
		// Four whole records, and 20 bytes of the fifth.
		"half a line": {page: func(p *cluster.CityLogPage) { p.Records = p.Records[:len(firstLines(p.Records, 4))+20] }},
	} {
		t.Run(name, func(t *testing.T) {
			withLevel1Records(t, 10, func(h *harness) {
				h.fake.setReach(h.node(3), hanging)
				h.fake.setLies(h.node(2), lie)
				page, err := h.cityLog(0, feed.PageTimeout)
				if err != nil || bytes.Count(page.Records, []byte{'\n'}) != 4 ||
					!bytes.HasSuffix(page.Records, []byte{'\n'}) {
					t.Errorf("got %d records of %d: %v", bytes.Count(page.Records, []byte{'\n'}), page.Total, err)
				}
			})
		})
	}
}

func firstLines(records []byte, count int) []byte {
	return bytes.Join(bytes.SplitAfter(records, []byte{'\n'})[:count], nil)
}

func TestCityLogWithoutAMajority(t *testing.T) {
	withLevel1Records(t, 10, func(h *harness) {
		// n1 and n2 alter a byte of the first record in different ways, so no two nodes agree.
		for i, n := range h.fake.nodes[:2] {
			h.fake.setLies(n, lies{page: func(p *cluster.CityLogPage) { p.Records[3] += byte(i + 1) }})
		}
		if _, err := h.cityLog(0, immediately); dems.CodeOf(err) != dems.NoMajority {
			t.Errorf("got %v", err)
		}
		h.fake.setReach(h.node(1), dead)
		h.fake.setReach(h.node(2), hanging)
		if _, err := h.cityLog(0, requestDeadline/2); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
	withoutFrontEnd(t, func(h *harness) { // before the voters are known
		h.eachNode(func(n *fakeNode) { h.fake.setReach(n, dead) })
		h.core = h.start("fe1")
		if _, err := h.cityLog(0, requestDeadline); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}
