package sheet

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// These match the folded headings that say whether an event is to go on sale.
var (
	likeEventStatus = regexp.MustCompile(`^(?:event|show|performance|session|post|publish(?:ing)?|publication|sales?)?(?:statu[st]|etat)` +
		`(?:(?:d[eu]|dela|del.?)?(?:evenement|spectacle|seance|representation|publication|ventes?))?$|` +
		`^(?:visibility|visibilite|privacy|confidentialite|publication)$`)
	// mayBeStatus also matches the status of something else, such as the catering.
	mayBeStatus = regexp.MustCompile(`statu[st]|^etat`)
	likeOpening = regexp.MustCompile(`^(?:date(?:de|d.)?)?(?:(?:tickets)?onsale|(?:mise?)?envente|` +
		`(?:ticket)?(?:sales?|bookings?|registrations?)(?:start|open|begin)s?|` +
		`(?:ouverture|debut)(?:des?|dela)?(?:ventes?|billetterie|reservations?|inscriptions?))(?:date|from|on|at|le|apartirdu)?$`)
	// Under these, yes puts an event on sale, or keeps it from that.
	likeShown = regexp.MustCompile(`^(?:is|est)?(?:active?|actif|enabled|publish(?:ed)?|publiee?|publier|visible|onsale|envente|` +
		`goingahead|takingplace|maintenue?|(?:aura|a)lieu)` +
		`(?:\(e\)|online|onwebsite|enligne|surlesite)?$`)
	likeHidden = regexp.MustCompile(`^(?:is|est)?(?:draft|brouillon|hidden|hide|masquee?|cachee?|unpublished|nonpubliee?|inactive|` +
		`inactif|cancell?ed|annulee?|annulation|deleted|supprimee?)(?:\(e\))?$`)
	// These are like the previous two, but may mean something else.
	mayBeShown = regexp.MustCompile(`^(?:is|est)?(?:publi(?:c|que)|(?:mise?)?enligne|live|listed|confirmed|confirmee?|` +
		`approved|approuvee?|validee?|` +
		`bookable|reservable|affichee?r?|display|showon(?:web)?site)(?:\(e\))?$`)
	mayBeHidden = regexp.MustCompile(`^(?:is|est)?(?:private|privee?|unlisted|inviteonly|invitationonly|surinvitation|internal|interne|` +
		`archived|archivee?|postponed|reportee?|tentative|provisional|provisoire)(?:event)?(?:\(e\))?$`)
)

// gate is a column that says yes or no to an event's sale, such as Published or Draft. A table may have several.
type gate struct {
	index int
	// These say what each kind of cell means for the event.
	yes    verdict
	no     verdict
	empty  verdict
	phrase verdict // any other text, such as a date
	reason Reason  // that yes gives
}

// findGates sets l.gates for a table of events, and finds its other columns of statuses.
func (l *layout) findGates(options *Options) {
	for i := range l.meanings {
		meaning, values := &l.meanings[i], &l.profiles[i]
		isOpen := meaning.standing != mapped && (meaning.column == colIgnored || meaning.column == colActive)
		isSwitch := values.mostly(isBoolean) || values.mostly(isDate)
		shows := meaning.column == colActive || isOpen && l.says(i, likeShown)
		mayShow, mayHide := isOpen && isSwitch && l.says(i, mayBeShown), isOpen && isSwitch && l.says(i, mayBeHidden)

		g := gate{index: i, yes: wanted, no: wanted, empty: wanted, phrase: undecided}
		switch {
		case values.filled == 0:
			continue
		case isOpen && l.says(i, likeOpening) && values.mostly(isDate):
			meaning.column = colIgnored
			if !l.gives(colOpens) && !options.Columns.ignoresOthers() {
				answers := []Flag{*l.flag(i, colOpens, "starts the sales on these dates"), *l.flag(i, colIgnored, "starts the sales at once")}
				l.ask(answers, "the column %s may say when sales start", Excerpt(l.heading(i)))
			}
			continue
		case meaning.column == colCancelled:
			g.yes, g.phrase, g.reason = unwanted, unwanted, reasonIn(l.folded[i])
			if meaning.standing == mapped {
				g.reason = max(g.reason, CalledOff)
			}
		case isOpen && l.says(i, likeHidden):
			meaning.column, g.yes, g.reason = colCancelled, unwanted, reasonIn(l.folded[i])
		case mayHide:
			meaning.column, g.yes, g.reason = colCancelled, undecided, reasonIn(l.folded[i])
		case shows && (isSwitch || meaning.standing == mapped), mayShow:
			meaning.column, g.no, g.empty = colActive, undecided, undecided
			if shows {
				g.no = unwanted
			}
			if values.mostly(isDate) {
				g.phrase = wanted
			}
		case shows, isOpen && l.says(i, likeEventStatus) && values.mostly(isPhrase):
			meaning.column = colStatus
			continue
		case isOpen && l.says(i, mayBeStatus) && values.mostly(isPhrase) && l.chosen[i] == nil && !options.Columns.ignoresOthers() &&
			!values.only(func(text string) bool { return judge(text) == wanted }):
			answers := []Flag{*l.flag(i, colStatus, "skips the events that this column calls off"), *l.flag(i, colIgnored, "leaves out the column")}
			l.ask(answers, "the column %s may have the status of the events: it has %s", Excerpt(l.heading(i)), l.countValues(i))
			continue
		default:
			continue
		}
		if l.given[meaning.column] == "" {
			l.gates = append(l.gates, g)
		}
	}
}

func (g *gate) judge(text string) verdict {
	switch yes, known := parseBoolean(text); {
	case text == "":
		return g.empty
	case !known && g.phrase == unwanted && !isDate(text) && judge(text) != foreign && !(judge(text) == unwanted && mayCancel(text)):
		return undecided // "Not cancelled" is no reason for a cancellation, as "illness" is
	case !known:
		return g.phrase
	case yes:
		return g.yes
	}
	return g.no
}

// isClosedByGate reports whether one of the gates keeps the row's event from going on sale.
func (p *rowParser) isClosedByGate() bool {
	for i := range p.gates {
		g := &p.gates[i]
		said := g.judge(valueOf(p.cellAt(g.index)))
		if p.chosen[g.index] == nil && (said == unwanted || said == undecided && p.doubt(g.index)) {
			return true
		}
	}
	return false
}

// Reason is why a row of events is withdrawn.
type Reason uint8

// The reasons. Only CalledOff and Postponed say that the event does not take place.
const (
	NotOnSale Reason = iota // a draft, an unpublished event, or a mark that is unclear
	CalledOff
	Postponed
)

// These match folded statuses, headings and markers.
var (
	saysCalledOff = regexp.MustCompile(`cancel|ann?ul|calledoff|ab(?:ge)?sag|storn|fallt|ausgefallen|suspendid|afgelast`)
	saysPostponed = regexp.MustCompile(`postpon|reporte|verschoben|aplazad|rinviat|uitgesteld`)
)

func reasonIn(text string) Reason {
	switch text = foldName(text); {
	case saysPostponed.MatchString(text):
		return Postponed
	case saysCalledOff.MatchString(text):
		return CalledOff
	}
	return NotOnSale
}

// reason returns the strongest reason that a withdrawn row of events gives beyond doubt.
func (p *rowParser) reason() Reason {
	reason := reasonIn(markerOf(p.cell(colTitle)))
	see := func(status string) {
		if judge(status) == unwanted {
			reason = max(reason, reasonIn(status))
		}
	}

	see(p.given[colStatus])
	if yes, _ := parseBoolean(p.given[colCancelled]); yes {
		reason = max(reason, CalledOff)
	}
	for i, meaning := range p.meanings {
		if (meaning.column == colStatus || meaning.column == colCancelled) && p.given[meaning.column] == "" {
			see(valueOf(p.cellAt(i)))
		}
	}
	for _, g := range p.gates {
		text := valueOf(p.cellAt(g.index))
		if yes, _ := parseBoolean(text); yes || isDate(text) {
			reason = max(reason, g.reason)
		}
	}
	return reason
}

var doubtfulAnswers = []Flag{
	{Name: FlagDoubtful, Value: skipDoubtful, Why: "skips the events that may be cancelled, private or unpublished"},
	{Name: FlagDoubtful, Value: importDoubtful, Why: "puts the events that may be cancelled, private or unpublished on sale"},
}

// doubt handles the cell at index, which may or may not keep an event from going on sale. It reports whether the event is
// skipped. Without --doubtful, it asks.
func (p *rowParser) doubt(index int) bool {
	if p.options.Doubtful == "" {
		p.askAbout(index, doubtfulAnswers, "this event may be cancelled, private or unpublished: pass --doubtful skip or --doubtful import")
	}
	return p.options.Doubtful == skipDoubtful
}

const (
	offWords    = `cancell?ed|called off|postponed|annul[ée]e?s?|reportée?s?|unpublished|non publiée?`
	hiddenWords = `draft|brouillon|private|privée?|hidden|masquée?|cachée?`
	markerNoun  = `(?:event|show|concert|spectacle|séance|soirée|[ée]v[éèe]nement)`
	marker      = `(?:` + markerNoun + ` )?(?:` + offWords + `|` + hiddenWords + `)(?: ` + markerNoun + `)?`
	markerEdge  = `[\s\p{Zs}*!:|/–—\p{So}\x{FE0F}()\[\]-]`
)

var (
	// markedTitle matches a title with a marker that punctuation or capitals set apart. One of its groups has the rest.
	markedTitle = regexp.MustCompile(`(?s)^` + markerEdge + `*(?i:` + marker + `)(?:\p{Zs}*[*!:|/–—)\]]|\p{Zs}+-|` +
		`-\p{Zs})[\s\p{Zs}*!:|/–—-]*(\S.*)$|` +
		`^(.*?\S)[\s\p{Zs}]*(?:[*:|/–—(\[]|\p{Zs}-)` + markerEdge + `*(?i:` + marker + `)` + markerEdge + `*$|` +
		`^(?:CANCELL?ED|ANNUL[ÉE]E?) (.*\p{Ll}.*)$|^(.*\p{Ll}.*) (?:CANCELL?ED|ANNUL[ÉE]E?)$`)
	// mayBeMarked matches other texts that may be such a marker. "Private Lives" and "Draft beers" are none.
	mayBeMarked = regexp.MustCompile(`(?i:(?:^|\PL)(?:` + offWords + `|report[ée]e? (?:au|à))(?:\PL|$))|` +
		`(?i:^\PL*` + marker + `\PL*$|[(\[]` + marker + `|` + markerNoun + ` privée?|private (?:event|hire|party|function))|` +
		`^(?:DRAFT|BROUILLON|PRIVATE|PRIVÉ|REPORTE) .*\p{Ll}`)
	// isNotice matches a remark that begins with a marker.
	isNotice = regexp.MustCompile(`(?i)^\PL*(?:(?:this |cet? |cette )?` + markerNoun + ` (?:is |has been |` +
		`est )?)?(?:` + offWords + `)(?:\PL|$)|` +
		`(?i)^\PL*` + marker + `\p{Zs}*(?:[*!:–—)\]-]|$)`)
	// endsInNotice matches a remark such as "Sorry, the performance is cancelled". Its group has the words before the marker.
	endsInNotice = regexp.MustCompile(`(?i)^(.*?\PL)(?:` + offWords + `)` +
		`(?:\p{Zs}*(?:[^\pL\p{Zs}]|$)| (?:due|because|owing|for|to|until|pour|en raison|à|au|suite|faute)(?:\PL|$))`)
	isConditional = regexp.MustCompile(`(?i)(?:^|\PL)(?:if|unless|may|might|can|cannot|could|not|never|si|peut|peuvent|pas|non|jamais)\PL`)
)

// hasMarkerStem is a quick test that text passes if any of the patterns for markers can match it.
func hasMarkerStem(text string) bool {
	const length = len("canc")

	for at := 0; at+length <= len(text); at++ {
		if at > 0 && text[at-1] < unicode.MaxASCII && unicode.IsLetter(rune(text[at-1])) {
			continue
		}
		const lower = 'a' - 'A'
		switch stem := [length]byte{text[at] | lower, text[at+1] | lower, text[at+2] | lower, text[at+3] | lower}; string(stem[:]) {
		case "canc", "call", "post", "annu", "repo", "unpu", "publ", "draf", "brou", "priv", "hidd", "masq", "cach":
			return true
		}
	}
	return false
}

// withoutMarker returns "Hamlet" for a title such as "CANCELLED: Hamlet".
func withoutMarker(title string) (rest string, isMarked bool) {
	if !hasMarkerStem(title) {
		return title, false
	}
	if groups := markedTitle.FindStringSubmatch(title); groups != nil {
		return strings.Join(groups[1:], ""), true
	}
	return title, false
}

// markerOf returns what withoutMarker removes from title.
func markerOf(title string) string {
	rest, _ := withoutMarker(title)
	return strings.Replace(title, rest, "", 1)
}

// These match the markers that are no part of a real title, unlike those of "Private: A Memoir" and "NFL: Draft".
var (
	offMarker    = regexp.MustCompile(`(?i)` + offWords)
	leadingDraft = regexp.MustCompile(`(?i)^\PL*(?:` + markerNoun + ` )?(?:draft|brouillon)`)
)

// hasNotice reports whether the remark text may say that its event is off.
func hasNotice(text string) bool {
	groups := endsInNotice.FindStringSubmatch(text)
	return groups != nil && !isConditional.MatchString(groups[1]) || isNotice.MatchString(text)
}

// isMarked reports whether the row's title, or the beginning of a remark, keeps its event from going on sale.
func (p *rowParser) isMarked() bool {
	const noticeBytes = 64

	if at := p.index[colTitle]; at >= 0 && hasMarkerStem(p.cellAt(at)) {
		title := p.cellAt(at)
		mark := markerOf(title)
		if offMarker.MatchString(mark) || strings.HasPrefix(title, mark) && leadingDraft.MatchString(mark) {
			return true
		}
		if mark != "" || mayBeMarked.MatchString(title) {
			return p.doubt(at)
		}
	}

	for i, text := range p.record.Cells {
		text = text[:min(len(text), noticeBytes)]
		if (i >= len(p.isRemark) || p.isRemark[i]) && hasMarkerStem(text) && hasNotice(text) {
			return p.doubt(i)
		}
	}
	return false
}

// findRemarks reports for each column of a table of events whether people may note in it that an event is off.
func (l *layout) findRemarks(options *Options) []bool {
	isRemark := make([]bool, len(l.meanings))
	for i := range isRemark {
		isProse := slices.Contains([]int{l.index[colDescription], l.index[colVenue], l.index[colEventType]}, i) || l.meanings[i].column == colPaid
		isRemark[i] = isProse || !l.isRead(i) && !options.Columns.ignoresOthers()
	}
	return isRemark
}
