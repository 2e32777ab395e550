package frontend

import (
	"bytes"
	"context"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/feed"
	"dems/frontend/internal/members"
)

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

// wantLog reads the whole log page by page and compares it with the records of a node.
func (h *harness) wantLog(within time.Duration) {
	h.t.Helper()
	h.w.mu.Lock()
	want := bytes.Join(h.node(1).records[toronto], nil)
	total := uint64(len(h.node(1).records[toronto]))
	h.w.mu.Unlock()
	var got []byte
	for first := uint64(0); ; {
		page, err := h.cityLog(first, within)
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

func TestCityLogPage(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.wantLog(0)
		for i := range 10 {
			h.must(addEvent(i, 5), 0)
		}
		h.wantLog(0)
		page, err := h.cityLog(7, 0)
		if err != nil || page.First != 7 || page.Total != 10 || bytes.Count(page.Records, []byte{'\n'}) != 3 {
			t.Errorf("got %+v, %v", page, err)
		}
		if page, err := h.cityLog(99, 0); err != nil || len(page.Records) != 0 || page.First != 99 {
			t.Errorf("got %+v, %v", page, err)
		}
	})
}

func TestCityLogInPages(t *testing.T) {
	ready(t, 3, func(h *harness) {
		for range 4 { // refused commands are logged, too
			var results []<-chan outcome
			for i := range 500 {
				results = append(results, h.background(addEvent(i%100, 5)))
			}
			for _, result := range results {
				h.await(result, time.Second)
			}
		}
		if page, err := h.cityLog(0, 0); err != nil || len(page.Records) > feed.CityLogPageBytes ||
			len(page.Records) < feed.CityLogPageBytes/2 {
			t.Errorf("a page of %d bytes, %v", len(page.Records), err)
		}
		h.wantLog(0)
	})
}

func TestCityLogWithAFaultyNode(t *testing.T) {
	for name, test := range map[string]struct {
		lie    func(*cluster.CityLogPage)
		change func(w *fakeCluster, n *fakeNode)
	}{
		"dead":    {change: func(w *fakeCluster, n *fakeNode) { w.set(n, dead) }},
		"hanging": {change: func(w *fakeCluster, n *fakeNode) { w.set(n, hanging) }},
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
				ready(t, 3, func(h *harness) {
					for i := range 10 {
						h.must(addEvent(i, 5), 0)
					}
					if test.lie != nil {
						h.w.setLies(h.node(number), lies{page: func(p *cluster.CityLogPage) {
							if len(p.Records) > 0 {
								test.lie(p)
							}
						}})
					}
					if test.change != nil && number > 1 { // wantLog compares with the first
						test.change(h.w, h.node(number))
					}
					h.wantLog(0)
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
			*p = cluster.CityLogPage{Total: 4, Records: lines(p.Records, 4)}
		}},
		"half a line": {page: func(p *cluster.CityLogPage) { p.Records = p.Records[:len(lines(p.Records, 4))+20] }},
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				for i := range 10 {
					h.must(addEvent(i, 5), 0)
				}
				h.w.set(h.node(3), hanging)
				h.w.setLies(h.node(2), lie)
				page, err := h.cityLog(0, feed.PageTimeout)
				if err != nil || bytes.Count(page.Records, []byte{'\n'}) != 4 ||
					!bytes.HasSuffix(page.Records, []byte{'\n'}) {
					t.Errorf("got %d records of %d: %v", bytes.Count(page.Records, []byte{'\n'}), page.Total, err)
				}
			})
		})
	}
}

func lines(records []byte, count int) []byte {
	return bytes.Join(bytes.SplitAfter(records, []byte{'\n'})[:count], nil)
}

func TestCityLogWithoutAMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		for i := range 10 {
			h.must(addEvent(i, 5), 0)
		}
		for i, n := range h.w.nodes[:2] {
			h.w.setLies(n, lies{page: func(p *cluster.CityLogPage) { p.Records[3] += byte(i + 1) }})
		}
		if _, err := h.cityLog(0, 0); dems.CodeOf(err) != dems.NoMajority {
			t.Errorf("got %v", err)
		}
		h.w.set(h.node(1), dead)
		h.w.set(h.node(2), hanging)
		if _, err := h.cityLog(0, members.NodeTimeout); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
	withoutFrontEnd(t, func(h *harness) { // before the voters are known
		h.eachNode(func(n *fakeNode) { h.w.set(n, dead) })
		h.core = h.start("fe1")
		if _, err := h.cityLog(0, 0); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}
