package client

import "dems"

// ImportResult reports what an import did with the rows of a file.
type ImportResult struct {
	Counts     ImportCounts     `json:"counts"`
	AddedTypes []dems.NamedType `json:"addedTypes"`
	Refusals   []ImportRefusals `json:"refusals"` // the rejected rows, grouped by error code

	Contacts *ImportContacts `json:"contacts,omitzero"` // nil unless Spreadsheet.Contacts is set and the file has any
}

// ImportContacts counts the contacts in a file by outcome.
type ImportContacts struct {
	Created     int `json:"created"`
	Updated     int `json:"updated"`
	Unchanged   int `json:"unchanged"`
	Kept        int `json:"kept"`        // left as they are, because Spreadsheet.ContactChanges is "keep"
	Unconfirmed int `json:"unconfirmed"` // their rows are problems
	// Changes is set only in a preview. It has the first 100 contacts with a conflict, and the first 100 others.
	Changes []ImportContact `json:"changes"`
}

// ImportContact is a contact as an import would store it.
type ImportContact struct {
	ImportPlace
	Customer      string `json:"customerID"`
	Outcome       string `json:"outcome"` // created or updated
	Name          string `json:"name"`
	Email         string `json:"email"`
	SignIn        bool   `json:"signIn"`
	PreviousName  string `json:"previousName"`
	PreviousEmail string `json:"previousEmail"`
	Conflict      string `json:"conflict"` // why it needs confirmation: differs, other_bookings, similar_guest, or ""
}

// ImportAccounts counts the guests in a file who match an account.
type ImportAccounts struct {
	Used    int `json:"used"`    // their rows are for the account
	Offered int `json:"offered"` // their rows would be, if Spreadsheet.Similar were "update"
}

type foundAccounts struct {
	Accounts []dems.Contact `json:"accounts"`
}

// ImportMail counts the customers whom an import would give a ticket or news about their event.
type ImportMail struct {
	Recipients  int `json:"recipients"`
	Unreachable int `json:"unreachable"` // they have no address, or an undeliverable one
}

// ImportPreview reports how a file was interpreted, and what importing it would do.
type ImportPreview struct {
	// Plan is the value to pass to Import. It is empty if the file cannot be imported with these options.
	Plan   string        `json:"plan"`
	Format string        `json:"format"` // csv, xlsx or ndjson
	Rows   int           `json:"rows"`
	Sheets []string      `json:"sheets"` // all the sheets in the workbook
	Tables []ImportTable `json:"tables"` // the tables that were read
	Notes  []string      `json:"notes"`  // what was ignored or assumed

	HeaderProblems []ImportProblem  `json:"headerProblems"` // if there are any, no rows were read
	Problems       []ImportProblems `json:"problems"`       // grouped by cause
	Questions      []ImportQuestion `json:"questions"`      // including those that arise after others are answered
	Advice         []ImportAdvice   `json:"advice"`
	Trial          *ImportTrial     `json:"trial"` // nil if there is a Plan or no advice, or if the columns are unclear

	ImportResult
	Changes   []ImportChange `json:"changes"`   // the first 100 rows that update an event, and the first 100 others
	FirstDate dems.Date      `json:"firstDate"` // the earliest date of the events that would change
	LastDate  dems.Date      `json:"lastDate"`
	// Over is the number of events with custom IDs that the import would put in the past. It counts new events that are
	// already over, and existing events that would be over after the update.
	Over int `json:"over"`
	// Unfinished is always false since DEMS 0.13.0, because imports no longer leave temporary ticket types.
	Unfinished bool `json:"unfinished"`
	// Mail is nil if the cluster sends no email, or the import affects nobody.
	Mail *ImportMail `json:"mail,omitzero"`
	// Accounts is nil unless an account is used or offered.
	Accounts *ImportAccounts `json:"accounts,omitzero"`
}

// ImportCounts counts the rows of a file by outcome.
type ImportCounts struct {
	Created   int `json:"created"`
	Updated   int `json:"updated"`
	Booked    int `json:"booked"`
	Other     int `json:"other"` // NDJSON lines that succeed with any other outcome
	Unchanged int `json:"unchanged"`
	Refused   int `json:"refused"`
	Cancelled int `json:"cancelled"` // rows that the file marks as cancelled
	Invalid   int `json:"invalid"`   // rows that have problems
	Unchosen  int `json:"unchosen"`  // rows that Spreadsheet.Only excludes
	Left      int `json:"left"`      // rows that are skipped, because their guests have given up their seats
	Removed   int `json:"removed"`   // rows whose bookings or events are cancelled because of Spreadsheet.Cancelled
}

// ImportTrial is what a preview would show if you used the advised options.
type ImportTrial struct {
	Arriving int          `json:"arriving"` // rows that would be in the cluster afterwards
	Counts   ImportCounts `json:"counts"`
	First    string       `json:"first"`   // how the first of those rows is interpreted, or ""
	Refusal  string       `json:"refusal"` // the error for the first rejected row, or ""
}

// ImportTable is a header row and the rows below it.
type ImportTable struct {
	Sheet    string         `json:"sheet"`
	Row      int            `json:"row"` // the number of the header row
	Rows     int            `json:"rows"`
	Bookings bool           `json:"bookings"` // true if the table contains bookings, false if it contains events
	Columns  []ImportColumn `json:"columns"`

	// Questions is set only by front ends up to version 0.12.0. Use ImportPreview.Questions instead.
	Questions []ImportQuestion `json:"questions,omitzero"`
}

// ImportQuestion is a decision that is needed before a file can be imported. To answer it, request another preview with the
// options of one of its answers.
type ImportQuestion struct {
	ID       string          `json:"id"` // what the answers set, such as "similar"; it is the same in every preview of the file
	Cause    string          `json:"cause"`
	Count    int             `json:"count"`    // of the rows; 0 if the question is about the whole table
	Examples []ImportProblem `json:"examples"` // the first 10 rows, or the header
	Answers  []ImportAnswer  `json:"answers"`
	After    []ImportOption  `json:"after,omitzero"` // the answers to earlier questions that were assumed to find this one

	Meaning string `json:"meaning,omitzero"` // only in ImportTable.Questions: "guestName" or "email"
}

// ImportAnswer is one of the choices in an ImportQuestion.
type ImportAnswer struct {
	Options []ImportOption `json:"options"`          // they apply together
	Why     string         `json:"why"`              // what they do
	Advised bool           `json:"advised,omitzero"` // false for all answers if a wrong guess would harm somebody
	Free    bool           `json:"free,omitzero"`    // the first option's value is an example or a blank, which you can replace

	// Only ImportTable.Questions has these: the columns with the Meaning, and whether they are read by default.
	Keys []string `json:"keys,omitzero"`
	Used bool     `json:"used,omitzero"`
}

// ImportOption is an option of a Spreadsheet, named after its demsctl import flag.
type ImportOption struct {
	Name  string `json:"name"`
	Value string `json:"value,omitzero"` // "" for a Boolean option
}

// ImportColumn describes a column and how it was interpreted.
type ImportColumn struct {
	Letters string   `json:"letters"`
	Heading string   `json:"heading"`
	Key     string   `json:"key"`     // the name to use for it in Spreadsheet.Columns
	Meaning string   `json:"meaning"` // "ignore" if the column is not read
	Samples []string `json:"samples"`
	Contact string   `json:"contact,omitzero"` // "guestName" or "email", if the column is stored in contacts
}

// ImportPlace is a location in a file: either a spreadsheet row or an NDJSON line.
type ImportPlace struct {
	Sheet string `json:"sheet"`
	Row   int    `json:"row"`
	Line  int    `json:"line"`
}

// ImportProblem explains why a row cannot be read.
type ImportProblem struct {
	ImportPlace
	Column string `json:"column"`
	Value  string `json:"value"`
	Cause  string `json:"cause"`
}

// ImportProblems is a group of problems with the same cause.
type ImportProblems struct {
	Count    int             `json:"count"`
	Option   string          `json:"option"` // the option that would resolve them, or ""
	Examples []ImportProblem `json:"examples"`
}

// ImportAdvice is an additional option that is needed to read a file, named after its demsctl import flag. Its value
// may be a guess.
type ImportAdvice struct {
	Name  string `json:"name"`
	Value string `json:"value"` // "" for a Boolean option
	Why   string `json:"why"`
}

// ImportRow is a row and the operation that it stands for.
type ImportRow struct {
	ImportPlace
	Op       string `json:"op"`
	Type     string `json:"eventType"`
	ID       string `json:"eventID"`
	Customer string `json:"customerID"`
	dems.Party

	// The following fields describe the event after the import, as far as they are known.
	Title     string         `json:"title"`
	Date      dems.Date      `json:"date"`
	StartTime dems.TimeOfDay `json:"startTime"`
}

// ImportChange is a row that would be imported.
type ImportChange struct {
	ImportRow
	Outcome string        `json:"outcome"` // "" for an NDJSON line that is not compared with the cluster's data
	Fields  []ImportField `json:"fields"`
}

// ImportField is an event field that a row changes. An empty string means that the field has no value.
type ImportField struct {
	Name   string `json:"field"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// ImportRefusals is a group of rows that the booking rules reject with the same error code.
type ImportRefusals struct {
	Code     string          `json:"code"`
	Count    int             `json:"count"`
	Examples []ImportRefusal `json:"examples"`
}

// ImportRefusal is a row that the booking rules reject.
type ImportRefusal struct {
	ImportRow
	Detail string `json:"detail"`
}
