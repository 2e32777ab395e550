package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dems"
)

// importTime is how long a front end may work on a file without sending anything.
const importTime = 100 * time.Second

// Spreadsheet is a file to import, together with the same options that demsctl import has. Only Content is required.
type Spreadsheet struct {
	Content  []byte // CSV, TSV, xlsx or NDJSON, up to 8 MiB
	Name     string // the file name, used to recognise NDJSON and to guess the year of dates without one
	Sheet    string // the workbook sheet to read; by default, every visible sheet with a header row
	Encoding string // of text that is not UTF-8, such as "windows-1252" or "macintosh"

	Columns     []string // column meanings as heading=meaning, such as Artists=title
	Type        string   // the event type for rows that have none
	Capacity    uint32   // the capacity for events that have none
	DateOrder   string   // "dmy" or "mdy"
	Year        int      // the year for dates that have none
	Similar     string   // "update" or "add": what to do with a row that is similar to an existing event
	AddTypes    bool     // adds any event types that the cluster doesn't have yet
	Shorten     bool     // truncates texts that are too long
	OwnIDs      bool     // assigns a custom ID to every new event
	AutoIDs     bool     // assigns a short ID if one is available, even to an event with a title; OwnIDs takes precedence
	SkipInvalid bool     // skips rows that have problems
	OverLimit   bool     // exempts orders from seatsPerCustomer

	Set      []string // values for all rows as column=value, such as date=2031-03-04
	Only     []string // filters that select rows as heading=values, such as Status=Paid,Attending
	TwoYears bool     // dates without a year start in Year and continue into the next year
	Earliest *int     // start times without AM or PM before this hour are read as PM; 0 for a 24-hour clock
	Zones    string   // "keep" or "convert": what to do with times that aren't in the city's time zone
	Doubtful string   // "skip" or "import": what to do with an event that may be cancelled, private or unpublished

	Closes string // "move" or "keep": what to do with a closing time that a row repeats, although it changes the start
	Past   string // "move" lets rows move existing events into the past

	HiddenRows string // "skip" or "read": what to do with the rows that a workbook hides
	Duplicates string // "skip" or "add": what to do with a row that has the guest and ticket type of an earlier one

	Contacts       bool   // also stores the guests' names and email addresses
	ContactChanges string // "apply" or "keep": what to do with a contact that needs confirmation
	Accounts       string // "use" (the default) or "ignore": what to do with a new row that has the name and address of an account
	Cancelled      string // "cancel" or "keep": what to do with a booking or an event whose row is now cancelled
	Rebook         bool   // also books the guests who have given up their seats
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
	set("hidden-rows", s.HiddenRows, s.HiddenRows != "")
	set("duplicates", s.Duplicates, s.Duplicates != "")
	set("encoding", s.Encoding, s.Encoding != "")
	set("type", s.Type, s.Type != "")
	set("capacity", strconv.FormatUint(uint64(s.Capacity), 10), s.Capacity != 0)
	set("date-order", s.DateOrder, s.DateOrder != "")
	set("year", strconv.Itoa(s.Year), s.Year != 0)
	set("two-years", "true", s.TwoYears)
	set("doubtful", s.Doubtful, s.Doubtful != "")
	set("zones", s.Zones, s.Zones != "")
	if s.Earliest != nil {
		query.Set("earliest", strconv.Itoa(*s.Earliest))
	}
	set("similar", s.Similar, s.Similar != "")
	set("add-types", "true", s.AddTypes)
	set("shorten", "true", s.Shorten)
	set("ids", "auto", s.AutoIDs)
	set("ids", "own", s.OwnIDs)
	set("closes", s.Closes, s.Closes != "")
	set("past", s.Past, s.Past != "")
	set("skip-invalid", "true", s.SkipInvalid)
	set("over-limit", "true", s.OverLimit)
	set("contacts", "true", s.Contacts)
	set("contact-changes", s.ContactChanges, s.ContactChanges != "")
	set("accounts", s.Accounts, s.Accounts != "")
	set("cancelled", s.Cancelled, s.Cancelled != "")
	set("rebook", "true", s.Rebook)
	return query
}

// PreviewImport sends a file to a front end, which compares it with the cluster's data without changing anything. It
// requires the manager role. Problems in the file's rows don't cause an error. Instead, the preview lists them and has
// no Plan.
func (c *Client) PreviewImport(ctx context.Context, file *Spreadsheet) (*ImportPreview, error) {
	return upload[ImportPreview](ctx, c, &request{path: "/v1/import/preview?" + file.query().Encode(), harmless: true}, file)
}

// Import imports a file that you have previewed. Pass the same file and options, along with the preview's Plan. Each
// plan takes effect only once, so the call is safe to retry. Rows that have already been imported then count as
// unchanged.
//
// Import fails with PreconditionFailed if it would no longer do what the preview showed, for example because an earlier
// attempt imported part of the file. After that error or Indeterminate, request a new preview to see what is left to
// import.
func (c *Client) Import(ctx context.Context, file *Spreadsheet, plan string) (*ImportResult, error) {
	query := file.query()
	query.Set("plan", plan)
	return upload[ImportResult](ctx, c, &request{path: "/v1/import?" + query.Encode()}, file)
}

// FindAccounts returns the contacts that can sign in with one of addresses, of which there can be up to dems.MaxPage. It
// is for managers.
func (c *Client) FindAccounts(ctx context.Context, addresses []string) ([]dems.Contact, error) {
	if len(addresses) == 0 {
		return nil, nil
	}

	lines := &Spreadsheet{Content: []byte(strings.Join(addresses, "\n"))}
	found, err := upload[foundAccounts](ctx, c, &request{path: "/v1/import/accounts", harmless: true}, lines)
	if err != nil {
		return nil, err
	}
	return found.Accounts, nil
}

// upload posts file with the request r, and decodes the response into a T.
func upload[T any](ctx context.Context, c *Client, r *request, file *Spreadsheet) (*T, error) {
	var result *T

	r.method = http.MethodPost
	r.user = c.user
	r.file = file.Content
	r.quiet = importTime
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
		return nil, err
	}
	return result, nil
}
