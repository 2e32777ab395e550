package client_test

import (
	"testing"

	"dems"
	"dems/client"
	"dems/test/fakecluster"
)

func TestImport(t *testing.T) {
	s, _ := startWithEvent(t, nil)
	file := &client.Spreadsheet{
		Name: "gigs.csv", Content: []byte("Date,Time,Artists\n03/04,19:00,Trio\nSoon,19:00,Duo\n"),
	}

	preview, err := s.PreviewImport(t.Context(), file)
	check(t, err, "", preview.Plan)
	check(t, nil, client.ImportColumn{
		Letters: "C", Heading: "Artists", Key: "Artists", Meaning: "ignore", Samples: []string{"Trio", "Duo"},
	}, preview.Tables[0].Columns[2])
	check(t, nil, "Artists=title", preview.Advice[0].Value)

	file.Columns, file.Type, file.Capacity, file.DateOrder, file.Year = []string{"Artists=title"}, "gig", 80, "dmy", 2031
	file.Similar, file.AddTypes, file.Shorten, file.OwnIDs, file.SkipInvalid = "add", true, true, true, true
	preview, err = s.PreviewImport(t.Context(), file)
	check(t, err, client.ImportCounts{Created: 1, Invalid: 1}, preview.Counts)
	check(t, nil, "2031-04-03 Trio", preview.FirstDate.String()+" "+preview.Changes[0].Title)
	check(t, nil, client.ImportField{Name: "capacity", After: "80"}, preview.Changes[0].Fields[0])
	check(t, nil, 3, preview.Problems[0].Examples[0].Row)

	// The second attempt finds that the first has done it.
	s.frontEnds[0].Fault(fakecluster.CutAfter)
	result, err := s.Import(t.Context(), file, preview.Plan)
	check(t, err, client.ImportCounts{Unchanged: 1, Invalid: 1}, result.Counts)

	file.Sheet = "Other"
	_, err = s.Import(t.Context(), file, preview.Plan)
	wantError(t, err, dems.PreconditionFailed)
}

func TestImportTakesAnswers(t *testing.T) {
	s, _ := startWithEvent(t, nil)
	file := &client.Spreadsheet{
		Content: []byte("Date,Time,Title,Room\n20 Dec,7:30,Trio,A\n5 Jan,9 PM PST,Duo,A\n6 Jan,9 PM,Solo,B\n"),
		Set:     []string{"type=seminar", "seats=80"}, Only: []string{"Room=A"}, Year: 2031,
	}

	preview, err := s.PreviewImport(t.Context(), file)
	check(t, err, 2, preview.Trial.Arriving)

	file.TwoYears, file.Earliest, file.Zones = true, new(12), "keep"
	preview, err = s.PreviewImport(t.Context(), file)
	check(t, err, client.ImportCounts{Created: 2, Unchosen: 1}, preview.Counts)
	check(t, nil, "19:30 2032-01-05", preview.Changes[0].StartTime.String()+" "+preview.LastDate.String())
}

func TestPreviewPlan(t *testing.T) {
	s, _ := startWithEvent(t, nil)
	file := &client.PlanFile{Content: []byte("Row,Seats\nA,8\nB,10\n"), Category: "stalls"}

	preview, err := s.PreviewPlan(t.Context(), file)
	check(t, err, true, preview.Plan == nil)
	check(t, nil, "With these flags, the seating plan has 18 seats in 2 rows: stalls 18. Its first seat is /A/1.", preview.Trial)

	file.Columns = []string{preview.Advice[0].Value}
	preview, err = s.PreviewPlan(t.Context(), file)
	check(t, err, dems.PlanRow{Row: "B", Category: "stalls", Places: "1-10"}, preview.Plan.Rows[1])
}

func TestPreviewsAskForTheEncoding(t *testing.T) {
	s, _ := startWithEvent(t, nil)

	preview, err := s.PreviewImport(t.Context(), &client.Spreadsheet{Content: []byte("Date,Title\n2031-03-04,L\x8ea\n")})
	check(t, err, "", preview.Plan)
	check(t, nil, client.ImportOption{Name: "encoding", Value: "macintosh"}, preview.Questions[0].Answers[1].Options[0])

	hall, err := s.PreviewPlan(t.Context(), &client.PlanFile{Content: []byte("section,row,place\nC\x99t\x8e,A,1-3\n")})
	check(t, err, "encoding", hall.Questions[0].ID)
}
