package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"dems"
)

// importTime is how long a front end may work on a file without sending anything.
const importTime = 100 * time.Second

// Spreadsheet is a file to import, with the options of demsctl import. Only Content is required.
type Spreadsheet struct {
	Content []byte // CSV, TSV, xlsx or NDJSON, of at most 8 MiB
	Name    string // hints at NDJSON, and at the year of dates without one
	Sheet   string // of a workbook; default: every visible one with a header

	Columns     []string // each a heading, = and a meaning, as in Artists=title
	Type        string   // of rows without one
	Capacity    uint32   // of events without one
	DateOrder   string   // dmy or mdy
	Year        int      // of dates without one
	Similar     string   // update or add: the action for a row that is similar to an event
	AddTypes    bool     // adds the types that the cluster does not have
	Shorten     bool     // cuts texts that are too long
	OwnIDs      bool     // gives every new event an own ID
	SkipInvalid bool     // leaves out the rows that have problems

	Set      []string // each a column, = and its value in all rows, as in date=2031-03-04
	Only     []string // each a heading, = and the values that choose rows, as in Status=Paid,Attending
	TwoYears bool     // the dates without a year run from Year into the next
	Earliest *int     // the hour before which a start without AM or PM is after noon; 0 for a clock of 24 hours
	Zones    string   // keep or convert: what becomes of times that name another zone than the city's
}

func (s *Spreadsheet) query() url.Values {
	query := url.Values{"column": s.Columns, "set": s.Set, "only": s.Only}
	set := func(name, value string, given bool) {
		if given {
			query.Set(name, value)
		}
	}

	set("name", s.Name, s.Name != "")
	set("sheet", s.Sheet, s.Sheet != "")
	set("type", s.Type, s.Type != "")
	set("capacity", strconv.FormatUint(uint64(s.Capacity), 10), s.Capacity != 0)
	set("date-order", s.DateOrder, s.DateOrder != "")
	set("year", strconv.Itoa(s.Year), s.Year != 0)
	set("two-years", "true", s.TwoYears)
	set("zones", s.Zones, s.Zones != "")
	if s.Earliest != nil {
		query.Set("earliest", strconv.Itoa(*s.Earliest))
	}
	set("similar", s.Similar, s.Similar != "")
	set("add-types", "true", s.AddTypes)
	set("shorten", "true", s.Shorten)
	set("ids", "own", s.OwnIDs)
	set("skip-invalid", "true", s.SkipInvalid)
	return query
}

// PreviewImport has a front end read a file and compare it with the cluster. It changes nothing, and needs a manager.
// A file whose rows have problems is no error: its preview names them, and has no Plan.
func (c *Client) PreviewImport(ctx context.Context, file *Spreadsheet) (*ImportPreview, error) {
	return upload[ImportPreview](ctx, c, &request{path: "/v1/import/preview?" + file.query().Encode(), harmless: true}, file)
}

// Import does what the preview of the same file and options has shown. A plan has its effect once, so the call can
// be repeated; rows that are done already then count as unchanged.
//
// The error is PreconditionFailed if the import would do something else, perhaps because an earlier attempt has done
// a part of it. After that and after Indeterminate, a new preview shows what is left to do.
func (c *Client) Import(ctx context.Context, file *Spreadsheet, plan string) (*ImportResult, error) {
	query := file.query()
	query.Set("plan", plan)
	return upload[ImportResult](ctx, c, &request{path: "/v1/import?" + query.Encode()}, file)
}

// upload posts a file, and returns the answer.
func upload[T any](ctx context.Context, c *Client, r *request, file *Spreadsheet) (*T, error) {
	var result *T

	r.method, r.user, r.file, r.quiet = http.MethodPost, c.user, file.Content, importTime
	r.take = func(endpoint string, answer *http.Response) *failure {
		result = new(T)
		body, err := io.ReadAll(io.LimitReader(answer.Body, maxResponseBytes))
		if err == nil {
			_, err = decode(body, result, newNames)
		}
		if err != nil {
			return unreachable(endpoint, err, true)
		}
		return nil
	}

	if err := c.doStream(ctx, r); err != nil {
		return nil, explainOlder(err, dems.UpgradeRequired)
	}
	return result, nil
}
