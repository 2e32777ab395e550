package importer

import "dems"

// AccountCounts counts the guests whose rows match an account.
type AccountCounts struct {
	Used    int `json:"used"`    // the rows are for the account
	Offered int `json:"offered"` // they would be with --accounts use
}

// accountMatches has the first row of each guest who matches an account, by what the import does about it.
type accountMatches struct {
	used    rowList // because of --accounts use
	added   rowList // likewise, but they add an order to the account's seats
	offered rowList // they would be used with the option
	doubled rowList // likewise, and the account already has the booking
	kept    rowList // the rows keep their IDs with any option

	sharesAddress rowList                         // see compareUnlistedAccounts
	cancelled     map[dems.EventKey][]dems.UserID // the accounts that keep their seats although their rows are cancelled
}

// noteAccounts lists the rows that match an account.
func (p *Plan) noteAccounts() {
	matches := p.options.matches
	if matches == nil {
		return
	}

	warn := func(rows *rowList, format string) {
		if rows.count > 0 {
			p.warn(format, rows)
		}
	}
	warn(&matches.used, "these rows are for the existing accounts that have their names and addresses: %s")
	warn(&matches.added, "these rows are new orders for accounts that already have seats at the event: %s; remove a row "+
		"if it describes those seats")
	warn(&matches.doubled, "these rows match accounts that have already booked, so those guests get a second seat: %s; "+
		"--accounts use leaves each with the seat of the account")
	warn(&matches.kept, "these rows match an account but keep their own customer IDs, so the guest may get a second seat: %s; "+
		"to prevent that, remove the row, or enter the account's ID in a customerID column")
	warn(&matches.offered, "these new rows have the name and address of an account, but get separate customer IDs: %s; "+
		"--accounts use books them for the accounts instead")
	warn(&matches.sharesAddress, "these new rows have the address of an account that is booked for the event but is not in the "+
		"file: %s; if one is the same guest under another name, that guest gets a second seat, so use the account's name in the row")
	for _, event := range sortedEvents(matches.cancelled) {
		p.noteKeptSeats(event, matches.cancelled[event])
	}
}

// AccountCounts returns nil unless an account is used or offered.
func (p *Plan) AccountCounts() *AccountCounts {
	matches := p.options.matches
	if matches == nil {
		return nil
	}
	counts := AccountCounts{Used: len(p.options.AccountOf), Offered: matches.offered.count + matches.doubled.count}
	if counts == (AccountCounts{}) {
		return nil
	}
	return &counts
}
