package importer

import (
	"errors"
	"fmt"
	"strings"

	"dems/internal/importing/sheet"
)

// Options say how a file is read and how ambiguous rows are handled.
type Options struct {
	sheet.Options

	Similar        Similar
	IDs            IDChoice
	Closes         ClosesChoice
	MovesToPast    bool // rows may move existing events into the past
	ContactChanges ContactChoice
	Accounts       AccountChoice
	Cancelled      CancelledChoice
	Duplicates     string // addDuplicates, skipDuplicates, or "" to ask
	Rebook         bool   // guests who have given up their seats are booked again
	SendsMail      bool   // the cluster emails its guests; see Plan.Audience
	SkipInvalid    bool   // rows with problems are left out, and the rest is imported
	OverLimit      bool   // orders are exempt from seatsPerCustomer
	DryRun         bool   // the steps will only be shown, so the plan predicts what the cluster would reject
	KeepCauses     bool   // fill in Plan.Causes

	// These limit the memory and the time of a plan; 0 means no limit. Exceeding one causes an error for which
	// sheet.IsLimit is true.
	MaxEvents      int // of the cluster that rows may be about
	MaxKeptBytes   int // of those events, and of the seats that the customers of the rows have
	MaxEventsOfDay int // of one type, in the cluster and in the file. Each row is compared with each of them
}

// CheckFormat rejects the options that cannot change what a line of NDJSON does.
func (o *Options) CheckFormat(format sheet.Format) error {
	forCells := o.Type != "" || o.Capacity != 0 || o.DateOrder != "" || o.Year != 0 || o.Columns != nil || o.Shorten ||
		o.Values != sheet.Values{} || o.Choices != nil || o.Earliest != nil || o.Zones != "" || o.Doubtful != "" || o.TwoYears
	if format == sheet.NDJSON && (forCells || o.Similar != "" || o.IDs == OwnIDs) {
		return errors.New("--type, --capacity and --date-order are for tables, as are --year, --column, " +
			"--shorten, --set, --only, --two-years, --earliest, --zones, --similar and --ids; this file is " +
			"NDJSON, so omit them")
	}
	return nil
}

// Similar is the action for a row that is similar to an event or a guest. Without it, such a row is a problem.
type Similar string

// The choices.
const (
	Update Similar = "update"
	Add    Similar = "add"
)

// IDChoice is the kind of ID that new events get. Without it, that depends on the row; see Plan.prefersShortID.
type IDChoice string

// The choices.
const (
	OwnIDs  IDChoice = "own"  // always a custom ID
	AutoIDs IDChoice = "auto" // a short ID if one is free
)

// ClosesChoice is the action for the closing time of an event whose start changes. Without it, that time moves along,
// unless the row has one. If the row repeats it, the import asks.
type ClosesChoice string

// The choices.
const (
	MoveCloses ClosesChoice = "move"
	KeepCloses ClosesChoice = "keep"
)

// movePast is the only value of --past.
const movePast = "move"

// ContactChoice is the action for a contact that has a Conflict. Without it, the contact's rows are problems.
type ContactChoice string

// The choices.
const (
	Apply ContactChoice = "apply"
	Keep  ContactChoice = "keep"
)

// AccountChoice is the action for a new row that matches an account. The default is Use.
type AccountChoice string

// The choices.
const (
	Use    AccountChoice = "use"
	Ignore AccountChoice = "ignore"
)

// CancelledChoice is the action for a booking or an event whose row is cancelled. Without it, the import asks.
type CancelledChoice string

// The choices.
const (
	Cancel        CancelledChoice = "cancel"
	KeepCancelled CancelledChoice = "keep"
)

// The names of the flags, beside those of package sheet.
const (
	FlagSimilar     = "similar"
	FlagIDs         = "ids"
	FlagCloses      = "closes"
	FlagPast        = "past"
	FlagSkipInvalid = "skip-invalid"
	FlagOverLimit   = "over-limit"

	FlagContactChanges = "contact-changes"
	FlagAccounts       = "accounts"
	FlagCancelled      = "cancelled"
	FlagRebook         = "rebook"
)

// Flags has the names of all flags that Set takes.
var Flags = []string{
	sheet.FlagEncoding, sheet.FlagHiddenRows, FlagDuplicates,
	sheet.FlagType, sheet.FlagCapacity, sheet.FlagDateOrder, sheet.FlagYear, sheet.FlagColumn, sheet.FlagAddTypes,
	sheet.FlagShorten, FlagSimilar, FlagIDs, FlagSkipInvalid, sheet.FlagSet, sheet.FlagOnly, sheet.FlagEarliest,
	sheet.FlagZones, sheet.FlagDoubtful, sheet.FlagTwoYears, FlagOverLimit, sheet.FlagContacts, FlagContactChanges, FlagAccounts,
	FlagCancelled, FlagRebook, FlagCloses, FlagPast,
}

// Set applies flag to o. Earlier copies of o are not affected.
func (o *Options) Set(flag sheet.Flag) error {
	value := strings.ToLower(flag.Value)

	switch flag.Name {
	case FlagSimilar:
		o.Similar = Similar(value)
		if o.Similar != Update && o.Similar != Add {
			return fmt.Errorf("--similar %q: use update or add", flag.Value)
		}
	case FlagContactChanges:
		o.ContactChanges = ContactChoice(value)
		if o.ContactChanges != Apply && o.ContactChanges != Keep {
			return fmt.Errorf("--contact-changes %q: use apply or keep", flag.Value)
		}
	case FlagAccounts:
		o.Accounts = AccountChoice(value)
		if o.Accounts != Use && o.Accounts != Ignore {
			return fmt.Errorf("--accounts %q: the choices are use and ignore", flag.Value)
		}
	case FlagCancelled:
		o.Cancelled = CancelledChoice(value)
		if o.Cancelled != Cancel && o.Cancelled != KeepCancelled {
			return fmt.Errorf("--cancelled %q: use cancel or keep", flag.Value)
		}
	case FlagRebook:
		o.Rebook = true
	case FlagCloses:
		o.Closes = ClosesChoice(value)
		if o.Closes != MoveCloses && o.Closes != KeepCloses {
			return fmt.Errorf("--closes %q: use move or keep", flag.Value)
		}
	case FlagPast:
		o.MovesToPast = value == movePast
		if !o.MovesToPast {
			return fmt.Errorf("--past %q: the only choice is move", flag.Value)
		}
	case FlagIDs:
		o.IDs = IDChoice(value)
		if o.IDs != OwnIDs && o.IDs != AutoIDs {
			return fmt.Errorf("--ids %q: use own or auto", flag.Value)
		}
	case FlagDuplicates:
		o.Duplicates = value
		if value != addDuplicates && value != skipDuplicates {
			return fmt.Errorf("--duplicates %q: use add or skip", flag.Value)
		}
	case FlagSkipInvalid:
		o.SkipInvalid = true
	case FlagOverLimit:
		o.OverLimit = true
	default:
		return o.Options.Set(flag)
	}
	return nil
}
