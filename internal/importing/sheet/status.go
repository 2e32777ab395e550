package sheet

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// verdict is what a status says about its row.
type verdict uint8

const (
	foreign   verdict = iota // none of its words is a status
	undecided                // ambiguous, such as "pending" or "Paid - refunded"
	wanted
	unwanted
	neutral // a filler word; judge never returns it
)

// statusWords is the closed list of statuses, folded. Most are words, and some are whole phrases.
var statusWords = func() map[string]verdict {
	all := make(map[string]verdict)
	for said, words := range map[verdict]string{
		wanted: `yes y true 1 x ✓ ✔ oui ja si confirmed confirm booked attending attended attend checked checkedin going ` +
			`coming registered paid complete completed ok okay valid active accepted accept accepts approved published ` +
			`publish public available fewleft sellingfast publie publiee enligne envente ouvert ouverte disponible actif ` +
			`maintenu maintenue programme programmee planifie planifiee live scheduled eventscheduled onsale soldout open ` +
			`closed full placed present yesillbethere notcancelled notcanceled ` +
			`goingahead takingplace nonannule nonannulee pasannule pasannulee ` +
			`paye payee confirme confirmee inscrit inscrite complet valide presente accepte acceptee viens viendrai ` +
			`participe participerai jeseraila jyserai bestatigt gebucht bezahlt angemeldet ` +
			`zugesagt ausverkauft pagado pagada confirmado confirmada confermato confermata pagato bevestigd betaald`,
		unwanted: `no n false 0 non nein nee cancelled canceled cancel cancellation eventcancelled eventpostponed ` +
			`refunded declined decline declines regrets rejected withdrawn deleted removed void voided expired ` +
			`postponed calledoff inactive unpublished draft notattending notgoing notcoming sorrycantmakeit ` +
			`notpublished brouillon nonpublie nonpubliee depublie depubliee inactif supprime supprimee annule annulee annules ` +
			`annulation reporte reportee rembourse remboursee refuse refusee declinee ` +
			`jenevienspas jeneviendraipas jeneseraipasla jeneseraipaspresent jeneseraipaspresente abgesagt absage ` +
			`storniert storno stornierung entfallt falltaus ausgefallen verschoben abgelaufen cancelado cancelada ` +
			`anulado anulada suspendido suspendida aplazado aplazada annullato annullata rinviato rinviata ` +
			`geannuleerd afgelast uitgesteld`,
		undecided: `not cant cannot wont unable sorry maybe perhaps unsure tentative pending unpaid unconfirmed invited ` +
			`waitlist waitlisted waiting partially partly partial requested request refund failed transferred ` +
			`chargeback disputed noshow absent absente peutetre attente warteliste ausstehend vielleicht pendiente wachtlijst`,
		neutral: `in and order booking ticket registration payment event free fully online by cash card i will am be there ` +
			`je serai la avec plaisir`,
	} {
		for word := range strings.FieldsSeq(words) {
			all[word] = said
		}
	}
	return all
}()

// wordsOf returns the folded words of a text.
func wordsOf(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool {
		return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mn, unicode.So) && r != '\'' && r != '’'
	})
	for i, word := range words {
		words[i] = foldName(apostrophes.Replace(word))
	}
	return words
}

var apostrophes = strings.NewReplacer("'", "", "’", "")

// judge classifies a status. A status is wanted only if all its words are wanted or neutral. An unwanted status may
// also contain unknown words. They often give a reason, as in "cancelled due to rain".
func judge(text string) verdict {
	words := wordsOf(text)
	if whole := statusWords[strings.Join(words, "")]; whole != foreign && whole != neutral {
		return whole
	}

	var said [neutral + 1]bool
	for _, word := range words {
		if len(word) > len("no") || word == words[0] && strings.HasPrefix(text[min(len(word), len(text)):], ",") {
			said[statusWords[word]] = true
		} else if statusWords[word] != neutral { // a short word decides nothing in "No 5" or "no refund"
			said[foreign], said[undecided] = true, said[undecided] || word == "no"
		}
	}

	switch {
	case said[undecided], said[wanted] && (said[unwanted] || said[foreign]):
		return undecided
	case said[unwanted]:
		return unwanted
	case said[wanted]:
		return wanted
	}
	return foreign
}

// mayCancel reports whether text has an unwanted word of more than three letters, such as "cancelled".
func mayCancel(text string) bool {
	return slices.ContainsFunc(wordsOf(text), func(word string) bool { return len(word) > 3 && statusWords[word] == unwanted })
}

// mayAgree reports whether a status is wanted, or is an answer such as "Yes, with pleasure".
func mayAgree(text string) bool {
	words := wordsOf(text)
	if judge(text) == wanted {
		return true
	}

	yes, _ := parseBoolean(strings.Join(words[:min(len(words), 1)], ""))
	return yes && words[0] != "on" && !slices.ContainsFunc(words, isObjection)
}

func isObjection(word string) bool {
	return statusWords[word] == unwanted || statusWords[word] == undecided
}

// statusColumn is a column that says whether rows are wanted. A table may have that of an order beside that of a ticket.
type statusColumn struct {
	index    int
	verdicts map[string]verdict // of its first values
	answers  []Flag
	fix      *Flag
	cause    string
}

// newStatusColumn classifies the sample values of the column at index, and prepares the message and the flag for rows
// whose status is unclear.
func (l *layout) newStatusColumn(index int) statusColumn {
	s, values := statusColumn{index: index, verdicts: make(map[string]verdict)}, &l.profiles[index]

	var agreeing []string
	isQuestion := !strings.Contains(l.folded[index], "stat") && l.hasBookings()
	for _, sample := range values.samples {
		s.verdicts[sample] = judge(sample)
		if isCoded := len(sample) == 1 || !l.hasBookings() && isBoolean(sample); isCoded && !isQuestion { // 0 may mean all is well
			s.verdicts[sample] = undecided
		}
		if mayAgree(sample) {
			agreeing = append(agreeing, sample)
		}
	}

	// A guest who has not answered a question has not said yes.
	s.verdicts[""] = undecided
	if !isQuestion || len(agreeing) == 0 {
		s.verdicts[""] = wanted
		if values.filled < l.rows && len(agreeing) > 0 {
			agreeing = append(agreeing, "")
		}
	}

	if len(agreeing) > 0 && len(values.samples) < maxSamples && !slices.ContainsFunc(agreeing, values.mask.hides) {
		s.answers = []Flag{*l.choiceFlag(index, agreeing, "skips the other rows; the column has "+l.countValues(index))}
		s.fix = &s.answers[0]
	}

	noun := "an event"
	if l.hasBookings() {
		noun = "a seat"
		s.answers = append(s.answers, l.unclearAnswers(index, s.verdicts)...)
	} else {
		s.answers = append(s.answers, doubtfulAnswers...)
	}
	s.cause = fmt.Sprintf("it is not known whether this status wants %s; the column has %s: choose values with --only '%s=…'",
		noun, l.countValues(index), l.key(index))
	return s
}

// unclearAnswers returns the answers that give seats to the guests whose status, in the column at index, is unclear.
func (l *layout) unclearAnswers(index int, verdicts map[string]verdict) []Flag {
	values := &l.profiles[index]
	coming := slices.DeleteFunc(slices.Clone(values.samples), func(sample string) bool { return verdicts[sample] == unwanted })
	if values.filled < l.rows {
		coming = append(coming, "")
	}

	if len(values.samples) == maxSamples || !slices.ContainsFunc(values.samples, isStatus) {
		return []Flag{*l.flag(index, colIgnored, "books every row, regardless of its value in that column: "+l.countValues(index))}
	}
	if slices.ContainsFunc(coming, values.mask.hides) { // the flag would quote the value
		return nil
	}
	return []Flag{*l.choiceFlag(index, coming, "also books the guests whose status is unclear")}
}

// isCancelled reads the columns that say whether the row is wanted. In the column cancelled, a date or a reason
// means yes.
func (p *rowParser) isCancelled() bool {
	if text := p.text(colCancelled); text != "" && p.chosen[p.index[colCancelled]] == nil {
		if value, known := parseBoolean(text); !known && judge(text) == wanted {
			p.fail(colCancelled, "enter yes or no")
		} else if value || !known {
			return true
		}
	}
	if p.text(colActive) != "" && p.chosen[p.index[colActive]] == nil && !p.boolean(colActive) && !p.failed[colActive] {
		return true
	}
	if judge(p.given[colStatus]) == unwanted {
		return true
	}

	for i := range p.statuses {
		if p.saysNo(&p.statuses[i]) {
			return true
		}
	}
	return !p.hasBookings() && (p.isClosedByGate() || !p.exported && p.isMarked())
}

// saysNo reports whether the row's status in s is unwanted. An unclear status is a problem, unless --doubtful settles it.
func (p *rowParser) saysNo(s *statusColumn) bool {
	text := valueOf(p.cellAt(s.index))
	said, seen := s.verdicts[text]
	if !seen {
		said = judge(text)
	}
	if said == wanted && text == "" && isToBeAnnounced(p.cellAt(s.index)) {
		said = undecided
	}

	switch {
	case said == wanted || said == unwanted:
	case p.hasBookings() || p.options.Doubtful == "":
		problem := p.askAbout(s.index, s.answers, s.cause)
		if text != "" || s.verdicts[""] != wanted { // --only cannot tell "TBC" from an empty cell
			problem.Fix = s.fix
		}
	default:
		return p.options.Doubtful == skipDoubtful
	}
	return said == unwanted
}
