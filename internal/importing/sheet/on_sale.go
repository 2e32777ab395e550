package sheet

import (
	"regexp"
	"strings"
	"unicode"
)

// These match the folded headings that say whether an event is to go on sale.
var (
	likeEventStatus = regexp.MustCompile(`statu[st]|^etat|^(?:visibility|visibilite|privacy|confidentialite|publication)$`)
	// Under these, yes puts an event on sale, or keeps it from that.
	likeShown = regexp.MustCompile(`^(?:is|est)?(?:active?|actif|enabled|publish(?:ed)?|publiee?|publier|visible|onsale|envente)` +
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
}

// findGates sets l.gates for a table of events, and finds its other columns of statuses.
func (l *layout) findGates() {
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
		case meaning.column == colCancelled:
			g.yes, g.phrase = unwanted, unwanted
		case isOpen && l.says(i, likeHidden):
			meaning.column, g.yes = colCancelled, unwanted
		case mayHide:
			meaning.column, g.yes = colCancelled, undecided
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

var doubtfulAnswers = []Flag{
	{Name: FlagDoubtful, Value: skipDoubtful, Why: "treats the events that may be cancelled, private or unpublished as cancelled"},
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

// calledOff matches the markers that are never part of a real title, unlike that of "Private: A Memoir".
var calledOff = regexp.MustCompile(`(?i)` + offWords + `|draft|brouillon`)

// isMarked reports whether the row's title, or the beginning of a remark, keeps its event from going on sale.
func (p *rowParser) isMarked() bool {
	const noticeBytes = 48

	if at := p.index[colTitle]; at >= 0 && hasMarkerStem(p.cellAt(at)) {
		title := p.cellAt(at)
		rest, isMarked := withoutMarker(title)
		if isMarked && calledOff.MatchString(strings.Replace(title, rest, "", 1)) {
			return true
		}
		if isMarked || mayBeMarked.MatchString(title) {
			return p.doubt(at)
		}
	}

	for i, text := range p.record.Cells {
		text = text[:min(len(text), noticeBytes)]
		if (i >= len(p.isRemark) || p.isRemark[i]) && hasMarkerStem(text) && isNotice.MatchString(text) {
			return p.doubt(i)
		}
	}
	return false
}

// findRemarks reports for each column of a table of events whether people may note in it that an event is off.
func (l *layout) findRemarks(options *Options) []bool {
	isRemark := make([]bool, len(l.meanings))
	for i := range isRemark {
		isProse := i == l.index[colDescription] || i == l.index[colVenue] || i == l.index[colEventType]
		isRemark[i] = isProse || !l.isRead(i) && !options.Columns.ignoresOthers()
	}
	return isRemark
}
