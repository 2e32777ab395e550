// Package message renders every email that DEMS sends, as text and as HTML. Messages show titles, dates and names
// instead of IDs. Guests forward their tickets, so only the sign-in message contains a credential.
//
// Everything that a guest reads comes from the catalogues of package language. A message with several languages has each
// run of paragraphs in one language after the other. Events, tickets and the organiser's own text appear only once.
//
// The package reads no clock, sends nothing and starts no goroutine.
package message

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"time"

	"dems"
	"dems/internal/language"
)

// Site is the website in whose name messages are sent.
type Site struct {
	Name       string        // optional
	URL        string        // without a final slash
	PrivacyURL string        // optional
	Address    string        // the sender's, which gets the replies; optional
	Languages  language.List // in the order in which messages have them; default: English
}

// Title returns the site's name, or else its host.
func (s Site) Title() string {
	if parsed, err := url.Parse(s.URL); err == nil && s.Name == "" {
		return parsed.Hostname()
	}
	return oneLine(s.Name)
}

// Header identifies a message and its recipient.
type Header struct {
	// ID determines the Message-ID, which is random if ID is empty. Mailboxes discard a message whose Message-ID they
	// have seen. So a repeat must have the same ID, and no other message may have it, even after a restore.
	ID        string
	To        string      // the recipient's address
	Name      string      // the recipient's name; optional
	Customer  dems.UserID // used only in the calendar file
	Date      time.Time   // the current time
	CanSignIn bool        // the recipient can sign in as Customer

	// Language is the one that the recipient has asked for. It is optional, and only a sign-in message has one.
	Language *language.Catalogue
}

// Message is a rendered email for one recipient.
type Message struct {
	Header
	Subject, Text, HTML string

	Pictures     []Picture
	Calendar     []byte // an iCalendar file to attach, or nil
	CalendarName string // the name of that file
	SignInCode   string // set in a sign-in message, so that demsd dev can print it
}

// Picture is an image that the HTML shows with a cid: URL.
type Picture struct {
	Name      string // a file name
	ContentID string // without angle brackets
	PNG       []byte
}

// SignIn returns the message with a sign-in code and a sign-in link. It has only one language: header.Language, or else
// the site's first.
func (s Site) SignIn(header Header, code, link string) *Message {
	header.Name = "" // anybody can request this message for any address, so it carries no text of theirs
	s.Languages = language.List{cmp.Or(header.Language, s.Languages.OrEnglish()[0])}

	// The code stays out of the subject, which mail servers log and locked phones display.
	p := s.newPage(header, entry("mail.signIn.heading"))
	p.paragraph(entry("mail.signIn.enterCode"))
	p.signInCode(code)
	p.button(entry("mail.signIn.button"), link)
	p.paragraph(entry("mail.signIn.validity"))
	p.note(entry("mail.signIn.notYou"))
	return p.finish(entry("mail.signIn.subject", "site", s.Title()))
}

// Test returns the message with which an operator tests the mail settings. Like everything for staff, it is in English.
func (s Site) Test(header Header) *Message {
	s.Languages = language.List{language.English()}

	p := s.newPage(header, verbatim("Email works"))
	p.paragraph(verbatim("This is a test. Guests will get their sign-in codes and tickets from the same sender."))
	p.paragraph(verbatim("If it arrived as spam, check the SPF and DKIM records of the sender's domain."))
	return p.finish(verbatim("Test message from " + s.Title()))
}

// Offer returns the message that offers seats from the waiting list until deadline.
func (s Site) Offer(header Header, event Event, seats int, deadline time.Time) *Message {
	seats = max(seats, 1)
	p := s.newPage(header, entry("mail.offer.heading"))
	p.paragraph(entry("mail.offer.holding", "count", seats, "deadline", event.localTime(deadline)))
	p.event(event)

	// Without an account, signing in would give her a new one. And only staff can confirm a paid seat.
	switch {
	case header.CanSignIn && !event.Paid:
		p.button(entry("mail.offer.button"), s.linkTo(event))
	case s.Address != "":
		p.paragraph(entry("mail.offer.contactAt", "site", s.Title(), "address", s.Address))
	default:
		p.paragraph(entry("mail.offer.contact", "site", s.Title()))
	}
	p.note(entry("mail.offer.expiry"))
	return p.finish(entry("mail.offer.subject", "count", seats), event)
}

// Removed returns the message that says that event won't take place.
func (s Site) Removed(header Header, event Event) *Message {
	p := s.newPage(header, entry("mail.removed.heading"))
	p.paragraph(entry("mail.removed.introduction"))
	p.event(event)
	p.button(entry("mail.button.otherEvents"), s.linkToEvents())
	return p.finish(entry("mail.removed.subject"), event)
}

// WaitEnded returns the message that says that the guest is no longer on the waiting list of event, which has been
// removed and added again.
func (s Site) WaitEnded(header Header, event Event) *Message {
	p := s.newPage(header, entry("mail.waitEnded.heading"))
	p.paragraph(entry("mail.waitEnded.introduction"))
	p.event(event)
	p.buttonTo([]Event{event}, entry("mail.button.allEvents"))
	return p.finish(entry("mail.waitEnded.subject"), event)
}

var causesOfDrop = map[dems.Reason]wording{
	0:                          entry("mail.dropped.byOrganiser"),
	dems.ReasonMonthlyLimit:    entry("mail.dropped.monthlyLimit"),
	dems.ReasonSalesClosed:     entry("mail.dropped.salesClosed"),
	dems.ReasonTooManySeats:    entry("mail.dropped.tooManySeats"),
	dems.ReasonUnknownCategory: entry("mail.dropped.unknownCategory"),
}

// Dropped returns the message that says that the guest has been taken off the waiting list of event without a seat. reason
// is zero if a manager has done that.
func (s Site) Dropped(header Header, event Event, reason dems.Reason) *Message {
	p := s.newPage(header, entry("mail.dropped.heading"))
	p.paragraph(entry("mail.dropped.introduction"))
	if cause, isKnown := causesOfDrop[reason]; isKnown {
		p.paragraph(cause)
	}
	p.event(event)
	p.buttonTo([]Event{event}, entry("mail.button.allEvents"))
	return p.finish(entry("mail.dropped.subject"), event)
}

// Announcement returns a manager's plain text for the guests of event. subject is optional.
func (s Site) Announcement(header Header, event Event, subject, text string) *Message {
	subject = oneLine(subject)
	heading := entry("mail.announcement.heading")
	if subject != "" {
		heading = verbatim(subject)
	}

	p := s.newBlankPage(header, heading) // without a greeting, because managers write their own
	if subject != "" {
		p.shared(headingMarkup, subject)
	} else {
		p.heading(heading)
	}
	p.shared(paragraphMarkup, text)
	p.event(event)
	return p.finish(heading, event)
}

// linkTo returns the address of event's page, which the console also gives to visitors who share it. It escapes
// punctuation at the end of the ID, which mail programs would take for that of a sentence.
func (s Site) linkTo(event Event) string {
	link := s.linkToEvents() + "/" + event.Key.String()
	if last := len(link) - 1; strings.ContainsAny(link[last:], "._-") {
		return fmt.Sprintf("%s%%%X", link[:last], link[last])
	}
	return link
}

func (s Site) linkToEvents() string { return s.URL + "/#events" }
