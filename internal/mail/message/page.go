package message

import (
	"fmt"
	"html"
	"strings"
	"unicode"

	"dems/internal/language"
)

// pageStart sets no colours for the page or its text, so that they follow the mail program's light or dark theme. All
// styles are inline, because some programs remove style sheets. Those programs also drop the attributes of the html
// element, so the content repeats its language.
const pageStart = `<!DOCTYPE html>
<html lang="%s"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark"><title>%s</title></head>
<body style="margin:0"><div lang="%s" style="max-width:480px;margin:0 auto;padding:20px;` +
	`font:16px/1.45 system-ui,Arial,sans-serif;word-wrap:break-word">`

const (
	headingMarkup   = `<h1 dir="auto" style="margin:4px 0 16px;font-size:24px;line-height:1.2">%s</h1>`
	paragraphMarkup = `<p dir="auto">%s</p>`
)

// page builds the text and the HTML of a message together, so that they say the same. It doesn't use html/template,
// which keeps the linker from dropping unused methods, and would add megabytes to the binary.
type page struct {
	site       Site
	languages  language.List // not empty
	message    Message
	text, html strings.Builder
	// prose has the paragraphs since the last part that all languages share. They wait for the next such part, so that a
	// reader gets all of them in one language before the next language begins.
	prose []block
}

// block is a heading or a paragraph.
type block struct {
	format markup
	text   wording
}

// newPage returns a page that begins with heading and a greeting.
func (s Site) newPage(header Header, heading wording) *page {
	p := s.newBlankPage(header, heading)
	p.heading(heading)
	if name := p.message.Name; name != "" {
		p.paragraph(entry("mail.page.greeting", "name", name))
	}
	return p
}

// newBlankPage returns a page that shows only the site's name.
func (s Site) newBlankPage(header Header, title wording) *page {
	header.Name = oneLine(header.Name)
	p := &page{site: s, languages: s.Languages.OrEnglish(), message: Message{Header: header}}

	code := p.languages[0].Code
	p.addHTML(pageStart, code, p.inline(title), code)
	p.addHTML(`<div style="font-weight:600;opacity:.75">%s</div>`, s.Title())
	return p
}

// markup is HTML with a %s for each text. Only constants convert to it implicitly.
type markup string

// addHTML is the only function that writes HTML. It escapes every one of texts.
func (p *page) addHTML(format markup, texts ...string) {
	escaped := make([]any, len(texts))
	for i, text := range texts {
		escaped[i] = strings.ReplaceAll(html.EscapeString(printable(text)), "\n", "<br>")
	}
	fmt.Fprintf(&p.html, string(format), escaped...)
}

// addTranslations adds w to the HTML in each language, with separator between them.
func (p *page) addTranslations(w wording, separator string) {
	for i, one := range translate(w, p.languages) {
		if i > 0 {
			p.addHTML(`%s`, separator)
		}
		if one.code == p.languages[0].Code {
			p.addHTML(`%s`, one.text)
		} else {
			p.addHTML(`<span lang="%s">%s</span>`, one.code, one.text)
		}
	}
}

// addText adds a paragraph with lines to the text.
func (p *page) addText(lines ...string) { p.text.WriteString(printable(join("\n", lines...)) + "\n\n") }

// inline returns w in each language, on one line.
func (p *page) inline(w wording) string { return translate(w, p.languages).join(sameLine) }

// lines returns w in each language, with a line for each.
func (p *page) lines(w wording) string { return translate(w, p.languages).join(newLine) }

// lastLanguage is the one whose punctuation follows an inline text.
func (p *page) lastLanguage() *language.Catalogue { return p.languages[len(p.languages)-1] }

func (p *page) heading(text wording) { p.prose = append(p.prose, block{headingMarkup, text}) }

func (p *page) paragraph(text wording) { p.prose = append(p.prose, block{paragraphMarkup, text}) }

func (p *page) note(text wording) {
	p.prose = append(p.prose, block{`<p style="font-size:14px;opacity:.75">%s</p>`, text})
}

// endProse writes the waiting paragraphs in each language. Every part that the languages share calls it first.
func (p *page) endProse() {
	if len(p.prose) == 0 {
		return
	}

	for i, catalogue := range p.languages {
		if i > 0 && len(p.prose) > 1 { // a single paragraph and its translation are easier to read as a pair
			p.addHTML(`<hr style="width:48px;margin:20px 0;border:0;border-top:1px solid #888">`)
		}
		p.addHTML(`<div lang="%s">`, catalogue.Code)
		for _, b := range p.prose {
			text := b.text.in(catalogue)
			p.addText(text)
			p.addHTML(b.format, text)
		}
		p.addHTML("</div>\n")
	}
	p.prose = nil
}

// shared adds the organiser's own text, which has no translations.
func (p *page) shared(format markup, text string) {
	p.endProse()
	p.addText(text)
	p.addHTML(format, text)
}

// linkLabel returns label as it precedes a link in the text.
func (p *page) linkLabel(label wording) string {
	return p.lastLanguage().Text("mail.page.linkLabel", "label", p.inline(label))
}

func (p *page) button(label wording, link string) {
	p.endProse()
	p.addText(p.linkLabel(label), link)
	p.addHTML(`<p><a href="%s" style="display:inline-block;padding:12px 18px;border-radius:8px;background:#2458d3;color:#fff;`+
		`font-weight:600;text-align:center;text-decoration:none">`, link)
	p.addTranslations(label, newLine)
	p.addHTML("</a></p>\n")
}

// buttonTo adds a button to the page of the only event in events. If there are several, or it has no page, the button
// leads to the list of events, and has listLabel.
func (p *page) buttonTo(events []Event, listLabel wording) {
	if len(events) == 1 && !events[0].IsGone {
		p.button(entry("mail.button.event"), p.site.linkTo(events[0]))
	} else {
		p.button(listLabel, p.site.linkToEvents())
	}
}

func (p *page) signInCode(code string) {
	p.endProse()
	p.message.SignInCode = code
	p.addText(code)
	p.addHTML(`<p style="margin:20px 0;font:700 32px Menlo,Consolas,monospace;white-space:nowrap">%s</p>`+"\n", code)
}

func (p *page) event(event Event) {
	p.endProse()
	p.addText(p.inline(event.title()), p.lines(capitalised(event.when())), event.where())

	p.addHTML(`<div style="margin:16px 0;padding:2px 12px;border-left:4px solid #4c7df0"><h2 style="margin:0;font-size:19px"><bdi>`)
	p.addTranslations(event.title(), sameLine)
	p.addHTML(`</bdi></h2>`)
	days, times := event.daysAndTimes()
	for _, catalogue := range p.languages {
		when := join("\n", capitalised(days).in(catalogue), times.in(catalogue)) // together, they are too wide for a phone
		p.addHTML(`<div lang="%s" style="margin:4px 0">%s</div>`, catalogue.Code, when)
	}
	p.addHTML("%s</div>\n", event.where())
}

// ticketLabel describes one ticket.
type ticketLabel struct {
	position   wording
	ticketType string  // optional
	seat       wording // optional
}

// ticket adds a ticket with the picture that has contentID. If contentID is empty, the code appears only as text.
func (p *page) ticket(label ticketLabel, code, contentID string) {
	p.endProse()
	p.addText(join(p.beforeTicketType(), p.inline(label.position), label.ticketType), p.lines(label.seat), code)

	if contentID == "" {
		p.addHTML(`<p dir="auto">`)
		p.addTicketLabel(label)
		p.addHTML("<br>%s</p>\n", code)
		return
	}

	side := fmt.Sprint(picturePixels)
	p.addHTML(`<p style="padding:14px 8px;border:1px solid #bbb;border-radius:12px;background:#fff;color:#000;text-align:center;` +
		`page-break-inside:avoid"><b>`)
	p.addTicketLabel(label)
	p.addHTML(`</b><br><img src="cid:%s" width="%s" height="%s" alt="%s"><br><code style="font-size:15px">%s</code></p>`+"\n",
		contentID, side, side, p.inline(entry("mail.ticket.qrCode")), code)
}

// beforeTicketType returns what separates a ticket's type from its position, whose translations fill a phone's line.
func (p *page) beforeTicketType() string {
	if len(p.languages) > 1 {
		return newLine
	}
	return " · "
}

func (p *page) addTicketLabel(label ticketLabel) {
	p.addTranslations(label.position, sameLine)
	if label.ticketType != "" {
		p.addHTML(`%s`, p.beforeTicketType()+label.ticketType)
	}
	if label.seat != nil {
		p.addHTML(`<br>`)
		p.addTranslations(label.seat, newLine)
	}
}

// finish adds the footer, and returns the message. Its subject is topic, followed by the events that it is about.
func (p *page) finish(topic wording, events ...Event) *Message {
	p.endProse()
	p.addText("-- ", p.site.Title(), p.site.URL)
	p.addHTML(`<p style="margin-top:24px;padding-top:12px;border-top:1px solid #888;font-size:14px;opacity:.75">`+
		`<a href="%s" style="color:inherit">%s</a>`, p.site.URL, p.site.Title())
	if link := p.site.PrivacyURL; link != "" {
		label := entry("mail.page.privacy")
		p.addText(p.linkLabel(label) + " " + link)
		p.addHTML(` · <a href="%s" style="color:inherit">`, link)
		p.addTranslations(label, sameLine)
		p.addHTML(`</a>`)
	}
	p.addHTML("</p></div></body></html>\n")

	p.message.Subject = p.subject(topic, events)
	p.message.Text = strings.TrimSuffix(p.text.String(), "\n")
	p.message.HTML = p.html.String()
	return &p.message
}

func (p *page) subject(topic wording, events []Event) string {
	if len(events) == 0 {
		return p.inline(topic)
	}
	return p.lastLanguage().Text("mail.subject.about", "heading", p.inline(topic), "event", p.summary(events))
}

// summary identifies events in a subject. With several languages, it has only digits after the title, so that it needs
// no translation and the subject stays short.
func (p *page) summary(events []Event) string {
	title := p.inline(events[0].title())
	day := events[0].schedule().firstDay
	others := len(events) - 1
	isOneLanguage := len(p.languages) == 1

	switch {
	case others > 0 && isOneLanguage:
		return p.inline(entry("mail.subject.moreEvents", "title", title, "count", others))
	case others > 0:
		return fmt.Sprintf("%s (+%d)", title, others)
	case !day.Valid():
		return title
	case isOneLanguage:
		return join(", ", title, p.inline(shortDate(day)))
	}
	return join(", ", title, day.String())
}

// printable returns text as valid UTF-8 whose lines end with \n. It drops control characters, including those that
// reverse the direction of the text after them.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\r', r == '\n':
			return '\n'
		case r != '\t' && unicode.IsControl(r), r >= '\u202a' && r <= '\u202e', r >= '\u2066' && r <= '\u2069':
			return -1
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

func oneLine(text string) string { return strings.Join(strings.Fields(printable(text)), " ") }
