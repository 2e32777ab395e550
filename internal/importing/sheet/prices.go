package sheet

import (
	"regexp"
	"slices"
	"strings"
)

// These match folded headings of a table of events.
var (
	// likeMoney matches any heading about money, and likePrice those that can only mean what a guest pays.
	likeMoney = regexp.MustCompile(`pric(?:e|ing)|prix|tarif|costs?(?:$|[(/]|per|in)|^cout|(?:^|[^f])fees?(?:$|[(/]|per|` +
		`in)|^frais|admission|` +
		`^(?:droitd.?)?entree|^entry$|payant|payment|paiement|^paye|paid|charge(?:s|able)?$|^paf$|amount|montant|` +
		`^participation|contribution|^rates?$|preis|eintritt|precio|prezzo|prijs`)
	likePrice = regexp.MustCompile(`^(?:is|event|evenement|tickets?|entry|entrance|admission|registration|cover|door|advance|adults?|` +
		`child|students?|concessions?|members?|full|reduced|standard|min|max|from|plein|demi)*` +
		`(?:prices?|pricing|prix|tarifs?|costs?|couts?|fees?|admission|entry|entree|payante?|paid|charge|paf|preis|eintritt|` +
		`precio|prezzo|prijs)` +
		`(?:event|range|from|min|max|ttc|plein|normal|reduit|unitaire|adultes?|enfants?|etudiants?|adherents?|` +
		`per(?:person|ticket|seat)|par(?:personne|billet|place)|dubillet|desbillets|delaplace|desplaces|d.?entree|in|en|eur|` +
		`euros|gbp|usd|cad|chf|\p{Sc}|\(.*\))*$`)
	// likeTicketKind matches the headings under which a number may be a price.
	likeTicketKind = regexp.MustCompile(`^(?:ticket|billet|adulte?s?|child|enfants?|concessions?|students?|etudiants?|seniors?|plein|` +
		`reduit|standard|advance|prevente|surplace|vip)(?:tickets?|\(.*\))?$|^billets?(?:adulte|enfant|plein|reduit)`)
	aboutTickets = regexp.MustCompile(`ticket|billet|booking|reserv`)
	// likeFree matches the headings under which yes means that guests do not pay.
	likeFree = regexp.MustCompile(`^(?:is|entree|acces|evenement)?(?:free|gratuite?|gratis|libre)(?:event|entry|` +
		`admission|ofcharge|toattend)?$`)
)

const currency = `(?:\p{Sc}|\b(?:eur|euros?|gbp|usd|cad|chf|pounds?|dollars?|francs?)\b)`

// These match values in lower case.
var (
	money      = regexp.MustCompile(currency + `\p{Zs}?\d|\d\p{Zs}?(?:` + currency + `|eur|chf|cad|usd|gbp)`)
	inCurrency = regexp.MustCompile(currency)
	bareAmount = regexp.MustCompile(`^(?:[\d\p{P}\p{Zs}]|e\+|from|to|de|à|dès|ou|or)*$`)
	saysFree   = regexp.MustCompile(`^(?:(?:entr[ée]e|acc[èe]s|prix|participation|entry|admission) )?(?:free|gratuite?|gratis|libre)\b|` +
		`^(?:unpaid|no charge|donations?|dons?|pay what you|pwy[cfw]|payf|au chapeau|contribution volontaire)\b`)
	// limitsFree matches what may follow "free" if some guests pay.
	limitsFree = regexp.MustCompile(`member|membre|adh[ée]rent|abonn|subscriber|child|kids|enfant|student|[ée]tudiant|under|moins|` +
		`except|sauf|otherwise|sinon|payant|paid|\b(?:with|avec|if|si|before|avant|only)\b|r[ée]sident|senior|retrait|` +
		`(?:free|gratuite?|gratis|libre)(?: entry| admission)?\W+(?:(?:for|pour|to|aux?|until)\b|jusqu)`)
	forEverybody = regexp.MustCompile(`\b(?:(?:for|to) (?:all|every(?:one|body)|the public|attend|enter)|pour tous)\s*(?:\pP|$)`)
	doorTime     = regexp.MustCompile(`^\d\d?(?::\d\d|\s?h|\s?[ap]m)`)
)

// price is what a cell says about payment.
type price uint8

const (
	noPrice price = iota // the cell is empty
	free
	unclearPrice // such as "Varies", "TBA" or "Free for members"
	priced
)

// parsePrice classifies cell. If yesIsFree is true, its heading is such as Free.
func parsePrice(cell string, yesIsFree bool) price {
	text := strings.ToLower(valueOf(cell))
	if yes, known := parseBoolean(text); known {
		if yes == yesIsFree {
			return free
		}
		return priced
	}

	hasAmount := strings.ContainsAny(text, "123456789")
	switch {
	case isToBeAnnounced(cell):
		return unclearPrice
	case text == "":
		return noPrice
	case saysFree.MatchString(text):
		if hasAmount || limitsFree.MatchString(forEverybody.ReplaceAllString(text, "")) {
			return unclearPrice
		}
		return free
	case money.MatchString(text) || bareAmount.MatchString(text):
		if hasAmount {
			return priced
		}
		return free
	case saysPaid(text):
		return priced
	}
	return unclearPrice
}

// priceColumn is a column that says whether an event requires payment. A table may have one for each kind of guest.
type priceColumn struct {
	index     int
	isSwitch  bool // it says yes or no about the whole event, and is not the price for some guests
	yesIsFree bool
	empty     price            // what an empty cell means
	seen      map[string]price // a cache, because a table repeats the same few prices
	answers   []Flag           // for an unclear price
}

// findPrices sets l.prices for a table of events, and asks about the other columns that may have prices.
func (l *layout) findPrices(options *Options) {
	hasMoney := func(text string) bool {
		const longest = 24 // a longer text is prose that mentions an amount
		return len(text) <= longest && (hasAmounts(text) || saysPaid(text))
	}
	isDoorTime := func(text string) bool { return doorTime.MatchString(strings.ToLower(text)) }
	costs := func(text string) bool { return parsePrice(text, false) > free && !strings.Contains(text, "://") }

	isAmount := func(text string) bool { return hasDigit(text) && parsePrice(text, false) == priced }

	for i, meaning := range l.meanings {
		values := &l.profiles[i]
		has := func(test func(string) bool) bool { return slices.ContainsFunc(values.samples, test) }
		isOpen := meaning.column == colIgnored && meaning.standing != mapped
		yesIsFree := l.says(i, likeFree) && (values.mostly(isBoolean) || values.mostly(hasLetter))
		answers := []Flag{
			*l.flag(i, colPaid, "requires payment for each event whose cell in this column does not say that it is free"),
			*l.flag(i, colIgnored, "leaves out the column, so that anybody can book new events without paying"),
		}

		switch {
		case meaning.column == colPaid, isOpen && (yesIsFree || l.says(i, likePrice) && !values.mostly(isDoorTime)):
			found := priceColumn{index: i, yesIsFree: yesIsFree, seen: make(map[string]price), answers: answers}
			found.isSwitch = yesIsFree || meaning.standing == fixed || values.only(isBoolean) && values.mostly(hasLetter)
			if yesIsFree && !has(isNo) { // only the free events are ticked
				found.empty = unclearPrice
			}
			l.meanings[i].column, l.prices = colPaid, append(l.prices, found)
		case !isOpen, l.given[colPaid] != "", options.Columns.ignoresOthers(), values.mostly(isDoorTime), values.mostly(isDate):
		case l.says(i, likeMoney) && has(costs), has(hasMoney), l.says(i, aboutTickets) && has(hasAmounts),
			(l.says(i, likeTicketKind) || inCurrency.MatchString(strings.ToLower(l.cells[i].text))) && has(isAmount):
			l.ask(answers, "the column %s may have the prices of the events: it has %s", Excerpt(l.heading(i)), values.examples())
		}
	}

	at := l.columnMeaning(colTicketTypes)
	if at >= 0 && l.prices == nil && l.given[colPaid] == "" && !l.exported && slices.ContainsFunc(l.profiles[at].samples, hasAmounts) {
		l.ask([]Flag{
			{Name: FlagSet, Value: "paid=yes", Why: "requires payment for all these events"},
			{Name: FlagSet, Value: "paid=no", Why: "lets anybody book these events without paying"},
		}, "the column %s has prices, but no column says which events require payment", Excerpt(l.heading(at)))
	}
}

func hasAmounts(text string) bool { return money.MatchString(strings.ToLower(text)) }

func saysPaid(text string) bool {
	return slices.Contains([]string{"paid", "paid event", "payant", "payante", "entrée payante"}, strings.ToLower(text))
}

func isNo(text string) bool {
	yes, known := parseBoolean(text)
	return known && !yes
}

// of classifies cell, which is in the column c.
func (c *priceColumn) of(cell string) price {
	said, seen := c.seen[cell]
	if !seen {
		said = parsePrice(cell, c.yesIsFree)
		if len(c.seen) < maxRemembered {
			c.seen[strings.Clone(cell)] = said
		}
	}
	if said == noPrice {
		return c.empty
	}
	return said
}

// price returns what the row says about payment: noPrice, free or priced. An event requires payment if any of its prices
// does. An unclear price is a problem, unless a flag has mapped its column.
func (p *rowParser) price() price {
	if given := p.given[colPaid]; given != "" {
		said := parsePrice(given, false)
		if said == unclearPrice {
			p.fail(colPaid, "enter yes, no or a price")
		}
		return said
	}

	var deciding, denying *priceColumn
	highest := noPrice
	for i := range p.prices {
		c := &p.prices[i]
		said := c.of(p.cellAt(c.index))
		if said == unclearPrice && p.meanings[c.index].standing == mapped {
			said = priced
		}
		if said > highest {
			highest, deciding = said, c
		}
		if said == free && c.isSwitch {
			denying = c
		}
	}

	switch {
	case highest == unclearPrice && denying != nil:
		return free
	case highest == unclearPrice:
		p.askAbout(deciding.index, deciding.answers, "it is unclear whether guests pay for this event").Fix = &deciding.answers[0]
	case highest == priced && denying != nil:
		p.askAbout(deciding.index, []Flag{
			*p.flag(denying.index, colIgnored, "requires payment for the events that have a price"),
			*p.flag(deciding.index, colIgnored, "lets anybody book these events without paying"),
		}, "the column "+Excerpt(p.heading(denying.index))+" says that this event is free")
	}
	return highest
}
