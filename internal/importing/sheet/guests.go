package sheet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems"
)

// These match folded headings of guest lists.
var (
	likeGuestID = regexp.MustCompile(`^(?:attendee|guest|member|participant|customer|client|user|buyer|patron|visitor|` +
		`ticketholder|registrant|registration|student|person|player|kunden?|teilnehmer|mitglieds?)` +
		`(id|no|nr|number|nummer|ref|key|code)?$`)
	likeStaff  = regexp.MustCompile(`^(?:registration|person|player|student)`) // also found in tables of events
	likeParent = regexp.MustCompile(`parent|guardian|tuteur`)
	likeGroup  = regexp.MustCompile(`^(?:school|group|party|family)(?:name)?$`)

	likeAnswer = regexp.MustCompile(`^rsvp(?:status|response)?$|^(?:attending|going|coming|response)$|` +
		`^(?:will|can|are|do)you(?:be|able|to|plan|planning|on|still)*(?:attend|com|go|join|makeit)|` +
		`^(?:payment|approval|attendance|guest|refund)status$|^(?:votre)?(?:reponse|presence)$|` +
		`^(?:serez|etes)vous(?:present|desnotres)|^(?:viendrez|venez|participerez|assisterez)vous$`)
	likeQuantity = regexp.MustCompile(`^(?:howmany|(?:total)?(?:number|no)?of|total)(?:tickets|seats|places|spots)|` +
		`^(?:combien|nombre|nbre|nb)de(?:places|billets)`)
	likeNumber     = regexp.MustCompile(`^(?:nombre|nbre|nb)$`) // Nombre is also Spanish for a name
	likeCompanions = regexp.MustCompile(`^(?:plus(?:ones?|1s?)|\+1s?)(?:attending|coming|rsvp)?$|` +
		`(?:additional|extra)(?:guests|people)|^howmany.*bringing|^(?:serez|viendrez|venez)vousaccompagne`)
	likeCount = regexp.MustCompile(`howmany|people|persons|personen|personnes|party|adults|attend|tickets|seats|` +
		`pax|count$|anzahl|places`)
	likeOthers    = regexp.MustCompile(`guests|guestcount|child|kids|kinder|enfants|compan[iy]on|accompa|begleit`)
	likeEscorts   = regexp.MustCompile(`compan[iy]on|accompa|begleit`) // these never include the guest
	likeRowNumber = regexp.MustCompile(`^(?:#|n|no|nr|lfdnr|row|line|index|seq|sequence|sequentiel|serial|pos|position|rank)?$`)
	likeQuestion  = regexp.MustCompile(`^howmany|you|rsvp$`)
	likeAttending = regexp.MustCompile(`attend|rsvp|coming|going|status|confirm|answer|reply|komm|teiln|zusage|presen|particip|` +
		`as?sist|repons|viendr`)
	likeCondition  = regexp.MustCompile(`^(?:is|has)?(?:paid|approved|accepted|confirmed|valid)$|^(?:paye|valide|confirme)e?$|statu[st]`)
	likeCancelling = regexp.MustCompile(`cancel|annul|refund|rembours|desist`)
	likeCategory   = regexp.MustCompile(`^(?:ticket(?:type|class|title|name|tier)|product|produkt)$`)
	likeBarcode    = regexp.MustCompile(`barcode|qrcode|^ticket(?:code|secret)$|^secret$`)

	// likeDetail matches the headings under which no does not mean that a guest stays away.
	likeDetail = regexp.MustCompile(`newsletter|infolettre|consent|optin|marketing|terms|photo|rgpd|gdpr|subscri|abonn|priv|` +
		`veg[ae]|diet|regime|allerg|name|^nom(?:$|d)`)

	// likeSubmitted matches the heading that follows the time at which somebody began to fill in a form.
	likeSubmitted = regexp.MustCompile(`^(?:completiontime|heuredecompletion|(?:submit|stage)date)`)

	// likeAside matches the columns of a guest list that say neither who is coming nor with how many people.
	likeAside = regexp.MustCompile(`name$|mail|phone|mobile|addres|city|^(?:home|billing|shipping|work|invoice)|zip|postal|` +
		`country|^state$|company|organi[sz]ation|title|gender|^age$|date|time|^heure|duration|rating$|stempel|horodat|` +
		`(?:ed|group)(?:on|at)$|price|fee|tax|^total|` +
		`currency|amount|paid.|discount|voucher|code|secret|url|link|slug|id$|^(?:event|order|ticket)(?:type|host|venue|locale)|` +
		`^ticket(?:number|no)?$|^group$|eventbrite|checke?d?in|` +
		`variation|channel|locale|deliverymethod`)
)

// isAboutPeople reports whether text is a heading of a guest list.
func isAboutPeople(text string) bool {
	if len(text) > maxHeadingBytes {
		return false
	}
	name := foldName(text)
	return readPersonHeading(text).part != noPart || likeGuestID.MatchString(name) || likeAnswer.MatchString(name)
}

// inBookings returns what the column at index means in a table of bookings. Only the columns that identify the event
// and the wanted seats are read there.
func (l *layout) inBookings(index int) heading {
	h, name := l.meanings[index], l.folded[index]
	describesEvent := h.column > colDetails && !slices.Contains([]column{colVenue, colDate, colStartTime}, h.column)
	isOpen := h.standing != mapped

	switch {
	case h.column == colCapacity && (!isOpen || !strings.Contains(name, "capac")):
		h.column = colSeats
	case isOpen && l.says(index, likeAnswer):
		h = heading{column: colStatus, standing: usual}
	case isOpen && l.says(index, likeCompanions), isOpen && name == "guests" && l.headed("rsvpedon") >= 0: // Meetup
		h = heading{column: colCompanions, standing: usual}
	case isOpen && h.column == colIgnored && l.says(index, likeQuantity),
		isOpen && l.says(index, likeNumber) &&
			(l.profiles[index].mostly(isCount) || slices.ContainsFunc(l.profiles[index].samples, beginsWithCount)):
		h = heading{column: colSeats, standing: usual}
	case isOpen && h.column != colCustomer && l.people[index].part != noPart,
		describesEvent, h.column == colCapacity, h.column == colDuration,
		isOpen && (h.column == colPerson || h.column == colCompanions),
		isOpen && h.column == colEventType && strings.Contains(l.given[colEventID], "/"):
		h.column = colIgnored
	}
	return h
}

// says reports whether the heading at index matches like, in one of its languages if it has several.
func (l *layout) says(index int, like *regexp.Regexp) bool {
	matches := func(wording string) bool { return like.MatchString(foldName(wording)) }
	return like.MatchString(l.folded[index]) || slices.ContainsFunc(languageBreak.Split(l.cells[index].text, maxWordings), matches)
}

// findFormStart returns the column that says when each guest began to fill in a form, or -1. Its heading, such as
// "Start time", would otherwise be read as the start of an event.
func (l *layout) findFormStart() int {
	// Microsoft Forms begins with the ID, two times, the address and the name. In French, the times have exactly the
	// headings of an event's start and end, so only the ID tells it from a programme.
	for i := range min(2, len(l.people)-3) {
		hasPerson := slices.Equal(l.people[i+2:i+4], []personHeading{{part: partEmail}, {part: partBare}})
		mayBeEnd := i == 1 && l.folded[0] == "id" && l.meanings[2].column != colTitle && !strings.HasPrefix(l.folded[2], "end")
		if hasPerson && l.meanings[i].column == colStartTime && (mayBeEnd || likeSubmitted.MatchString(l.folded[i+1])) {
			return i
		}
	}

	if l.headed("networkid") < 0 { // only Typeform has it, and a programme may have the other headings
		return -1
	}
	for i := 1; i < len(l.folded); i++ {
		if before := l.meanings[i-1].column; (before == colStartTime || before == colDate) && likeSubmitted.MatchString(l.folded[i]) {
			return i - 1
		}
	}
	return -1
}

// columnsLike returns the non-empty columns whose folded headings match like, except those that --column maps.
func (l *layout) columnsLike(like *regexp.Regexp) (indexes []int) {
	for i, name := range l.folded {
		if l.meanings[i].standing != mapped && l.profiles[i].filled > 0 && like.MatchString(name) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// columnMeaning returns the index of the first non-empty column whose heading means c, or -1.
func (l *layout) columnMeaning(c column) int {
	for i, meaning := range l.meanings {
		if meaning.column == c && l.profiles[i].filled > 0 {
			return i
		}
	}
	return -1
}

// guestClues has the columns whose headings suggest a guest list.
type guestClues struct {
	names, firstNames, emails, answers, quantities []int
}

func (l *layout) findGuestClues() guestClues {
	names := l.personColumns(func(h personHeading) bool { return h.part != partEmail && h.owner < ownerBuyer })
	names = filter(names, func(i int) bool { return !l.profiles[i].mostly(isDateOrNumber) }) // First and Last may be days
	emails := l.personColumns(func(h personHeading) bool { return h.part == partEmail && h.owner < ownerContact })

	return guestClues{
		names:      names,
		firstNames: filter(names, func(i int) bool { return l.people[i] == personHeading{part: partFirst} }),
		emails:     append(emails, filter(l.columnsLike(likeParent), l.hasAddresses)...),
		answers:    l.columnsLike(likeAnswer),
		quantities: l.columnsLike(likeQuantity),
	}
}

// hasPeople reports whether clues has addresses, or names that cannot be the titles of events.
func (l *layout) hasPeople(clues guestClues) bool {
	return len(clues.emails) > 0 || slices.ContainsFunc(clues.names, func(i int) bool { return l.meanings[i].column != colTitle })
}

// HasEventsWithPeople reports whether a table that is read as events has names or addresses, as a guest list would.
func (r *Reading) HasEventsWithPeople() bool {
	return slices.ContainsFunc(r.layouts, func(l *layout) bool { return l.eventsHavePeople })
}

// isGuestList reports whether a table without a customer column lists people rather than events.
func (l *layout) isGuestList() bool { return l.suggestsGuests(l.findGuestClues()) }

// suggestsGuests weighs clues against the rest of the table. Names or email addresses alone do not decide it, because a
// programme with dates or capacities can have them too.
func (l *layout) suggestsGuests(clues guestClues) bool {
	for i, name := range l.folded { // a guest ID column that the user maps to something else means events
		if l.meanings[i].standing == mapped && l.given[colEventID] == "" && likeGuestID.MatchString(name) {
			return false
		}
	}

	gives := func(c column) bool { return l.columnMeaning(c) >= 0 || l.given[c] != "" }
	names := clues.names
	hasMail := len(clues.emails) > 0
	hasGuests := l.hasPeople(clues)
	hasDates := gives(colDate) || gives(colStartTime) || l.find(nil, isDate) >= 0

	isOfSale := func(i int) bool { return l.folded[i] != "order" || strings.Contains(l.cells[i].text, "#") }
	order := l.columnMeaning(colOrder)
	hasOrders := order >= 0 && isOfSale(order) || len(clues.quantities) > 0 && !gives(colCapacity)
	hasAnswers := slices.ContainsFunc(clues.answers, func(i int) bool { return l.profiles[i].mostly(isStatus) })

	isTitle := func(i int) bool { return l.meanings[i].column == colTitle && !slices.Contains(names, i) }
	hasTitles := slices.ContainsFunc(l.columnsLike(anyHeading), isTitle) || slices.Contains(l.meanings, heading{column: colTitle})
	describesEvents := hasTitles || gives(colStartTime) || gives(colSlot) || gives(colVenue) ||
		l.find(nil, func(text string) bool { return isClock(text) && !isDate(text) }) >= 0

	// Without another title, the column Name would become the titles of public events.
	start := l.findFormStart()
	isForm := start >= 0 && l.meanings[start].standing != mapped && (hasMail || len(names) > 0)
	hasHalves := len(clues.firstNames) > 0
	publishesNames := hasHalves && !hasTitles && !l.hasCapacityHeading() &&
		slices.ContainsFunc(names, func(i int) bool { return l.meanings[i].column == colTitle })

	switch id := l.findGuestID(); {
	case id >= 0 && l.profiles[id].mostly(isCustomerID),
		id >= 0 && !gives(colCapacity) && !(describesEvents && likeStaff.MatchString(l.folded[id])):
		return true
	case l.given[colEventID] != "":
		return id >= 0 || hasOrders || hasMail || len(names) > 0 || !l.hasOnlyEventDetails()
	case hasGuests && (hasOrders || hasAnswers), publishesNames,
		isForm && !(hasTitles && gives(colDate)): // a form can also collect proposals for events
		return true
	case gives(colEventID):
		// If anything suggests guests, Seats may be the size of a party, which must not replace the event's capacity.
		hasParties := hasGuests || len(l.columnsLike(likeGroup)) > 0 || len(l.columnsLike(likeOneTicketType)) > 0
		countsParties := hasParties && slices.ContainsFunc(l.columnsLike(anyHeading), l.mayBeQuantity)
		return (hasGuests && !gives(colCapacity) || countsParties) && !hasDates && !hasTitles
	case hasDates:
		return (hasMail || hasHalves) && len(names) > 0 && !describesEvents && !gives(colCapacity) && l.given[colDate] == ""
	}
	return !describesEvents && (hasGuests || hasOrders || hasAnswers || len(names) > 0 && !gives(colCapacity)) ||
		hasGuests && !gives(colStartTime)
}

// hasCapacityHeading reports whether a column has capacities that cannot be the sizes of parties.
func (l *layout) hasCapacityHeading() bool {
	at := l.columnMeaning(colCapacity)
	return at >= 0 && !l.mayBeQuantity(at)
}

func isDateOrNumber(text string) bool { return !hasLetter(text) || isDate(text) }

// likeOfGuests matches more headings that a guest list has beside the names.
var likeOfGuests = regexp.MustCompile(`^(?:phone|tel|mobile|portable|diet|regime|allerg|dateofbirth|datedenaissance|birth|` +
	`table(?:$|n[ou°])|(?:numero|n°|no)detable|party(?:size|of)|pax$|covers$)|couverts|convives`)

// likeCovers matches more headings under which a booking has the size of its party.
var likeCovers = regexp.MustCompile(`^guest$|invites|couverts|covers|convives|^pers$`)

// askWhetherGuests asks about a table of events that may be a guest list, because events and their titles are public.
func (l *layout) askWhetherGuests() {
	title := l.index[colTitle]
	if l.exported || l.given[colTitle] != "" || title >= 0 && l.meanings[title].standing == mapped {
		return
	}

	people := l.personColumns(func(h personHeading) bool { return h.owner != ownerOther })
	people = filter(people, func(i int) bool { return !l.profiles[i].mostly(isDateOrNumber) })
	var addresses, names []int
	for i := range l.meanings {
		isUnheaded := !l.isRead(i) && l.people[i].part == noPart && !likeOtherPerson.MatchString(l.folded[i])
		switch {
		case (isUnheaded || slices.Contains(people, i)) && l.hasAddresses(i):
			addresses = append(addresses, i)
		case slices.Contains(people, i) && l.people[i].part != partEmail && l.people[i].owner != ownerContact:
			names = append(names, i)
		}
	}
	if !l.mayBeGuests(names, addresses) {
		return
	}

	var asGuests, asEvents []Flag
	for _, i := range slices.Concat(addresses[:min(len(addresses), 1)], names) {
		asGuests = append(asGuests, *l.personFlag(i))
	}
	for _, i := range slices.Concat(addresses, names) {
		asEvents = append(asEvents, *l.flag(i, colIgnored, ""))
	}
	why := "makes each row a public event, without its names and addresses"
	if title >= 0 {
		asEvents = []Flag{*l.flag(title, colTitle, "")}
		why = fmt.Sprintf("makes each row a public event, with the column %s as its title", Excerpt(l.heading(title)))
	}

	l.ask([]Flag{together(asGuests, "reads each row as a guest, who is identified by these columns"), together(asEvents, why)},
		"the column %s suggests a guest list, but the rows may also be events", Excerpt(l.heading(slices.Concat(names, addresses)[0])))
}

// mayBeGuests reports whether a table that is read as events may be about the people in the columns names and addresses.
// A programme can have those of its organisers, but it has a title beside them, and more seats than a party.
func (l *layout) mayBeGuests(names, addresses []int) bool {
	const largestParty = 8

	isParty := func(text string) bool {
		_, err := parseCount(plainCount(text), 0, largestParty, false)
		return err == nil
	}
	hasParties := !l.hasCapacityHeading() && slices.ContainsFunc(l.columnsLike(anyHeading), func(i int) bool {
		counts := l.mayBeQuantity(i) || l.meanings[i].column == colIgnored && (l.says(i, likeNumber) || l.says(i, likeCount) ||
			l.says(i, likeOthers) || l.says(i, likeCovers))
		known, _ := knownHeading(l.cells[i].text)
		return (counts || known.column == colSeats) && l.profiles[i].mostly(isParty) && !slices.Equal(l.profiles[i].samples, []string{"0"})
	})

	title := l.index[colTitle]
	if !slices.Contains(names, title) {
		lacksTitle := title < 0 && !l.has(colEventID) && !l.hasCapacityHeading() && l.find(likeTitle, isPhrase, names...) < 0
		return len(names) > 0 && lacksTitle || len(names)+len(addresses) > 0 && hasParties
	}

	// All events may have the address of one box office.
	isShared := func(i int) bool {
		return len(l.profiles[i].samples) == 1 && l.profiles[i].repeats && len(l.profiles[title].samples) > 1
	}
	isOwn := func(i int) bool { return !isShared(i) && l.people[i].owner != ownerContact }
	hasDetails := slices.ContainsFunc(addresses, isOwn) || len(l.columnsLike(likeOfGuests)) > 0 || len(l.columnsLike(likeAnswer)) > 0
	hasFullNames := l.profiles[title].mostly(isLikeFullName)
	if l.hasCapacityHeading() {
		return hasDetails && hasFullNames
	}
	return hasDetails || len(names) > 1 || hasParties && (hasFullNames || len(addresses) > 0)
}

// hasOnlyEventDetails reports whether every column with values can only describe an event. Seats and ticket types do
// not qualify, because a guest list has them, too, and reading a party as an event would replace the event's capacity
// or types.
func (l *layout) hasOnlyEventDetails() bool {
	for i, meaning := range l.meanings {
		isLeftOut := l.profiles[i].filled == 0 || meaning.column == colIgnored && meaning.standing == mapped
		isOfGuests := slices.Contains(partyColumns, meaning.column) || l.mayBeQuantity(i) ||
			meaning.standing != mapped && likeOneTicketType.MatchString(l.folded[i])
		if !isLeftOut && (isOfGuests || meaning.column == colIgnored) {
			return false
		}
	}
	return true
}

// mayBeQuantity reports whether a column, such as Seats, is the capacity in a programme and the quantity in a guest list.
func (l *layout) mayBeQuantity(index int) bool {
	return l.meanings[index].column == colCapacity && !strings.Contains(l.folded[index], "capac")
}

// checkUnread adds a problem for each unread column of bookings that may say who is not coming, or who brings others.
// If --set specifies the event, the list is from another application, and that applies to every column that is not
// known to mean something else.
func (l *layout) checkUnread(options *Options) {
	hasQuantity := l.has(colSeats)
	hasAnswer := slices.ContainsFunc(l.statuses, func(s statusColumn) bool { return l.says(s.index, likeAnswer) })
	for _, i := range l.unread() {
		name, values := l.folded[i], &l.profiles[i]
		// objects means that some value seems to say no, and counts that the values seem to count people.
		objects := slices.ContainsFunc(values.samples, func(text string) bool {
			said := judge(text)
			return !isNumber(text) && (said == unwanted || said == undecided && !mayAgree(text))
		})
		counts := values.mostly(isFewPeople) && !slices.Equal(values.samples, []string{"1"}) &&
			(values.numbered < len(values.samples) || values.repeats || likeCount.MatchString(name) || likeOthers.MatchString(name))
		countsType := likeTypeCount.MatchString(name) && values.mostly(isFewPeople) // even if each row has one child
		counts = counts || countsType
		mayCount := l.mayCountPeople(i)
		ofEvents := l.meanings[i].column != colIgnored && l.meanings[i].column != colEventID && strings.HasPrefix(name, "event")
		isAside := likeAside.MatchString(name) && !likeQuestion.MatchString(name) && !countsType &&
			!(mayCount && likeCount.MatchString(name))

		cancels := likeCancelling.MatchString(name) && !strings.Contains(values.samples[0], "://") &&
			slices.ContainsFunc(values.samples, func(text string) bool { return parsePrice(text, false) != free })

		ignoring := l.flag(i, colIgnored, "leaves out the column, which has "+l.countValues(i))
		fix := ignoring
		switch {
		case cancels && !l.exported && !l.has(colStatus) && !l.has(colCancelled):
			l.ask([]Flag{*l.flag(i, colCancelled, "skips the rows with any value but no or 0 in this column"), *ignoring},
				"the column %s may say who has cancelled", Excerpt(l.heading(i)))
			continue
		case ofEvents && l.given[colEventID] != "" && len(values.samples) > 1:
			fix = nil
		case l.exported, likeCategory.MatchString(name), isPartOfPlace(name) && l.meanings[i].column != colSeats,
			l.people[i].part != noPart && !mayCount, slices.Contains(l.personal, i) && !mayCount,
			likeGuestID.MatchString(name) && !(mayCount && l.namesKindOfGuest(i)):
			continue
		case isAside && mayCount && likeOthers.MatchString(name): // it may count people or not, so make no guess
			fix = nil
		case isAside:
			continue
		case objects && values.mostly(isStatus) && slices.ContainsFunc(values.samples, namesCancelling),
			objects && likeCondition.MatchString(name):
			fix = l.suggest(i, colStatus)
		case objects && likeAttending.MatchString(name) && !hasAnswer: // a second question is about something else
			fix, hasAnswer = l.suggest(i, colStatus), true
		case counts && likeEscorts.MatchString(name), counts && likeOthers.MatchString(name) &&
			(hasQuantity || countsType && !likeCount.MatchString(name) || slices.Contains(values.samples, "0") || values.filled < l.rows):
			fix = l.flag(i, colCompanions, "a guess: books this many seats in "+
				"addition to the guest's own: "+l.countValues(i))
		case counts && likeCount.MatchString(name) && hasQuantity: // either may be the one that counts
			fix = nil
		case counts && (likeCount.MatchString(name) || likeOthers.MatchString(name)):
			hasQuantity = true
			fix = l.flag(i, colSeats, "a guess: books this many seats; use companions instead if the number does "+
				"not include the guest: "+l.countValues(i))
		case countsType, mayCount: // leaving the column out could leave guests without seats, so only the user may do that
			fix = nil
		case objects && (slices.ContainsFunc(values.samples, namesCancelling) || !hasAnswer && !likeDetail.MatchString(name)):
			fix = nil // the column may be the only one that says who is not coming
		case !objects && !counts && l.given[colEventID] == "":
			continue
		case values.mostly(isLikeFullName) && !slices.ContainsFunc(l.personal, func(i int) bool { return !l.hasAddresses(i) }):
			l.refuseStrayNames(i, options)
			continue
		}

		meanings, aboutCounts := "quantity, companions", ""
		if counts || mayCount {
			aboutCounts = "; " + addingColumns +
				"; if it counts the seats of a ticket type, give each type its own row, with the columns ticketType and quantity"
		} else {
			meanings += ", " + colTicketType.String()
		}
		var answers []Flag
		switch {
		case ofEvents:
			for _, event := range values.samples[:min(len(values.samples), maxAnswers)] {
				answers = append(answers, *l.choiceFlag(i, []string{event}, "books only the rows of this event"))
			}
		case counts || mayCount:
			answers = []Flag{
				*l.flag(i, colSeats, "books this many seats, including the guest's own"),
				*l.flag(i, colCompanions, "books this many seats in addition to the guest's own"),
			}
			if hasQuantity { // the first answer is the likelier one
				slices.Reverse(answers)
			}
		case objects:
			answers = []Flag{*l.flag(i, colStatus, "books only the rows that say yes in this column")}
		}
		isHeadedAsCount := likeCount.MatchString(name) || likeOthers.MatchString(name) || countsType
		if !(counts || mayCount) || !isHeadedAsCount { // leaving out a count would leave guests without seats
			answers = append(answers, *ignoring)
		}
		l.ask(answers, "the column %s may say who is coming, or how many people: it has %s; say what it means with "+
			"--column '%s=status', %s or ignore, or choose rows with --only%s",
			Excerpt(l.heading(i)), l.countValues(i), l.key(i), meanings, aboutCounts).Fix = fix
	}
}

// refuseStrayNames adds the problem of a column with an unknown heading that seems to have the guests' names. It does not
// quote them, because errors end up in logs.
func (l *layout) refuseStrayNames(index int, options *Options) {
	ignoring := l.flag(index, colIgnored, "leaves out the column, which seems to have names")
	fix := ignoring
	if options.Contacts { // following that advice would store nameless guests
		fix = nil
	}
	answers := append(l.contactAnswers(meaningName, [][]int{{index}}), *ignoring)
	l.ask(answers, "no heading says which column has the guests' names, but the column %s seems to: pass "+
		"--column '%s=%s', or else %s", Excerpt(l.heading(index)), l.key(index), meaningName, ignoring).Fix = fix
}

// warnOfIgnoredAnswers notes the columns that the user leaves out although they say who is not coming.
func (l *layout) warnOfIgnoredAnswers() {
	declines := func(text string) bool { return judge(text) == unwanted }
	for i, meaning := range l.meanings {
		isLeftOut := meaning == heading{column: colIgnored, standing: mapped} && l.chosen[i] == nil
		if isLeftOut && !l.has(colStatus) && l.says(i, likeAnswer) && slices.ContainsFunc(l.profiles[i].samples, declines) {
			l.note("the column %s is ignored, so guests who have declined get seats too", Excerpt(l.heading(i)))
		}
	}
}

// addingColumns says how to read a guest list that counts people in several columns.
const addingColumns = "to add up several columns, read one as quantity and the others as companions"

// leadingCount matches a value such as "2 (aged 5 and 7)".
var leadingCount = regexp.MustCompile(`^[1-9]\d{0,2}(?:$|[\s(+,])`)

func beginsWithCount(text string) bool {
	return isFewPeople(text) || leadingCount.MatchString(text) && !isDate(text) && !isTime(text)
}

// mayCountPeople reports whether a column may have a number of guests. Under an unknown heading, any small numbers may.
// That includes 1 in every row, and 1, 2, 3, so that a short list is not read differently from a long one.
func (l *layout) mayCountPeople(index int) bool {
	name, values := l.folded[index], &l.profiles[index]
	isSomebody := func(text string) bool { return isFewPeople(text) && text != "0" }

	switch {
	case likeRowNumber.MatchString(name) && values.numbered == len(values.samples):
		return false
	case likeCount.MatchString(name), likeOthers.MatchString(name), likeTypeCount.MatchString(name):
		return slices.ContainsFunc(values.samples, func(text string) bool { return beginsWithCount(text) && text != "0" })
	}
	return values.mostly(isFewPeople) && slices.ContainsFunc(values.samples, isSomebody)
}

// namesKindOfGuest reports whether a heading is a bare word such as Member, which may head a count as well as an ID.
func (l *layout) namesKindOfGuest(index int) bool {
	match := likeGuestID.FindStringSubmatch(l.folded[index])
	return match != nil && match[1] == "" && !strings.Contains(l.cells[index].text, "#")
}

// namesCancelling is mayCancel without the words for no, which may answer any question.
func namesCancelling(text string) bool { return mayCancel(text) && !isBoolean(text) }

func isFewPeople(text string) bool {
	_, err := parseCount(plainCount(text), 0, dems.MaxSeats, false)
	return err == nil
}
