package client

import "dems"

// ImportResult says what an import has done with the rows of a file.
type ImportResult struct {
	Counts     ImportCounts     `json:"counts"`
	AddedTypes []dems.NamedType `json:"addedTypes"`
	Refusals   []ImportRefusals `json:"refusals"` // by code
}

// ImportPreview says how a file is read, and what its import would do.
type ImportPreview struct {
	// Plan is for Import. It is empty if the file cannot be imported with these options.
	Plan   string        `json:"plan"`
	Format string        `json:"format"` // csv, xlsx or ndjson
	Rows   int           `json:"rows"`
	Sheets []string      `json:"sheets"` // all of a workbook
	Tables []ImportTable `json:"tables"` // that were read
	Notes  []string      `json:"notes"`  // name what is left out or assumed

	HeaderProblems []ImportProblem  `json:"headerProblems"` // with one of these, no row was read
	Problems       []ImportProblems `json:"problems"`       // by cause
	Advice         []ImportAdvice   `json:"advice"`
	Trial          *ImportTrial     `json:"trial"` // nil with a Plan, without advice, and while the columns are not clear

	ImportResult
	Changes   []ImportChange `json:"changes"`   // the first 100 that update an event, and the first 100 others
	FirstDate dems.Date      `json:"firstDate"` // of the events that rows would change
	LastDate  dems.Date      `json:"lastDate"`
	// Over is how many events with own IDs it would create although they are over, or change so that they become over.
	Over int `json:"over"`
	// Unfinished says that an interrupted import has left temporary ticket types. Import removes them, even if no row changes.
	Unfinished bool `json:"unfinished"`
}

// ImportCounts counts the rows of a file by outcome.
type ImportCounts struct {
	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Booked    int `json:"booked"`
	Other     int `json:"other"` // lines of NDJSON that succeed in another way
	Unchanged int `json:"unchanged"`
	Refused   int `json:"refused"`
	Cancelled int `json:"cancelled"` // the file says so
	Invalid   int `json:"invalid"`   // have problems
	Unchosen  int `json:"unchosen"`  // Spreadsheet.Only leaves them out
}

// ImportTrial is what a preview with the advised options has shown.
type ImportTrial struct {
	Arriving int          `json:"arriving"` // rows that would be in the cluster afterwards
	Counts   ImportCounts `json:"counts"`
	First    string       `json:"first"`   // how the first of them is read, or ""
	Refusal  string       `json:"refusal"` // of the first refused row, or ""
}

// ImportTable is a header with the rows below it.
type ImportTable struct {
	Sheet    string         `json:"sheet"`
	Row      int            `json:"row"` // of the header
	Rows     int            `json:"rows"`
	Bookings bool           `json:"bookings"` // otherwise it has events
	Columns  []ImportColumn `json:"columns"`
}

// ImportColumn is a column, with what it was taken for.
type ImportColumn struct {
	Letters string   `json:"letters"`
	Heading string   `json:"heading"`
	Key     string   `json:"key"`     // names it in Spreadsheet.Columns
	Meaning string   `json:"meaning"` // "ignore" if it is not read
	Samples []string `json:"samples"`
}

// ImportPlace is a row as a spreadsheet numbers it, or a line of NDJSON.
type ImportPlace struct {
	Sheet string `json:"sheet"`
	Row   int    `json:"row"`
	Line  int    `json:"line"`
}

// ImportProblem is the reason why a row cannot be read.
type ImportProblem struct {
	ImportPlace
	Column string `json:"column"`
	Value  string `json:"value"`
	Cause  string `json:"cause"`
}

// ImportProblems are the problems that have one cause.
type ImportProblems struct {
	Count    int             `json:"count"`
	Option   string          `json:"option"` // the name of one that would settle them, or ""
	Examples []ImportProblem `json:"examples"`
}

// ImportAdvice is a further option that a file needs, as a flag of demsctl import. Its value may be a guess.
type ImportAdvice struct {
	Name  string `json:"name"`
	Value string `json:"value"` // "" for one that is true or false
	Why   string `json:"why"`
}

// ImportRow is a row with its operation.
type ImportRow struct {
	ImportPlace
	Op       string `json:"op"`
	Type     string `json:"eventType"`
	ID       string `json:"eventID"`
	Customer string `json:"customerID"`
	dems.Party

	// Of the event afterwards, as far as it is known.
	Title     string         `json:"title"`
	Date      dems.Date      `json:"date"`
	StartTime dems.TimeOfDay `json:"startTime"`
}

// ImportChange is a row that would be sent.
type ImportChange struct {
	ImportRow
	Outcome string        `json:"outcome"` // "" for a line of NDJSON that is not compared
	Fields  []ImportField `json:"fields"`
}

// ImportField is a value of an event that a row changes. An empty text stands for no value.
type ImportField struct {
	Name   string `json:"field"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// ImportRefusals are the rows that the rules refuse with one code.
type ImportRefusals struct {
	Code     string          `json:"code"`
	Count    int             `json:"count"`
	Examples []ImportRefusal `json:"examples"`
}

// ImportRefusal is a row that the rules refuse.
type ImportRefusal struct {
	ImportRow
	Detail string `json:"detail"`
}
