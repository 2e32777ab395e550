package message

import (
	"fmt"
	"html"
	"strings"
	"unicode"
)

// pageStart sets no colours for the page or its text, so that they follow the mail program's light or dark theme. All
// styles are inline, because some programs remove style sheets.
const pageStart = `<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark"><title>%s</title></head>
<body style="margin:0"><div style="max-width:480px;margin:0 auto;padding:20px;font:16px/1.45 system-ui,Arial,sans-serif;` +
	`word-wrap:break-word">`

// page builds the text and the HTML of a message together, so that they say the same. It doesn't use html/template,
// which keeps the linker from dropping unused methods, and would add megabytes to the binary.
type page struct {
	site       Site
	message    Message
	text, html strings.Builder
}

func (s Site) newPage(header Header, heading string) *page {
	header.Name = oneLine(header.Name)
	p := &page{site: s, message: Message{Header: header}}

	p.addHTML(pageStart, heading)
	p.addHTML(`<div style="font-weight:600;opacity:.75">%s</div>`, s.Title())
	p.addHTML(`<h1 dir="auto" style="margin:4px 0 16px;font-size:24px;line-height:1.2">%s</h1>`, heading)
	p.addText(heading)
	if header.Name != "" {
		p.paragraph("Hello " + header.Name + ",")
	}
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
	fmt.Fprintf(&p.html, string(format)+"\n", escaped...)
}

// addText adds a paragraph with lines to the text.
func (p *page) addText(lines ...string) { p.text.WriteString(printable(join("\n", lines...)) + "\n\n") }

func (p *page) paragraph(text string) {
	p.addText(text)
	p.addHTML(`<p dir="auto">%s</p>`, text)
}

func (p *page) note(text string) {
	p.addText(text)
	p.addHTML(`<p style="font-size:14px;opacity:.75">%s</p>`, text)
}

func (p *page) button(label, link string) {
	p.addText(label+":", link)
	p.addHTML(`<p><a href="%s" style="display:inline-block;padding:12px 18px;border-radius:8px;background:#2458d3;color:#fff;`+
		`font-weight:600;text-decoration:none">%s</a></p>`, link, label)
}

func (p *page) signInCode(code string) {
	p.message.SignInCode = code
	p.addText(code)
	p.addHTML(`<p style="margin:20px 0;font:700 32px Menlo,Consolas,monospace;white-space:nowrap">%s</p>`, code)
}

func (p *page) event(event Event) {
	p.addText(event.title(), event.when(), event.where())

	day, times, _ := strings.Cut(event.when(), ", ") // together, they are too wide for a phone
	p.addHTML(`<div style="margin:16px 0;padding:2px 12px;border-left:4px solid #4c7df0">`+
		`<h2 style="margin:0;font-size:19px"><bdi>%s</bdi></h2>%s</div>`, event.title(), join("\n", day, times, event.where()))
}

func (p *page) ticket(label, code, contentID string) {
	side := fmt.Sprint(picturePixels)
	p.addText(label, code)
	p.addHTML(`<p style="padding:14px 8px;border:1px solid #bbb;border-radius:12px;background:#fff;color:#000;text-align:center;`+
		`page-break-inside:avoid"><b>%s</b><br><img src="cid:%s" width="%s" height="%s" alt="QR code"><br>`+
		`<code style="font-size:15px">%s</code></p>`, label, contentID, side, side, code)
}

// finish adds the footer, and returns the message.
func (p *page) finish(subject string) *Message {
	p.addText("-- ", p.site.Title(), p.site.URL)
	p.addHTML(`<p style="margin-top:24px;padding-top:12px;border-top:1px solid #888;font-size:14px;opacity:.75">`+
		`<a href="%s" style="color:inherit">%s</a>`, p.site.URL, p.site.Title())
	if link := p.site.PrivacyURL; link != "" {
		p.addText("Privacy: " + link)
		p.addHTML(`· <a href="%s" style="color:inherit">Privacy</a>`, link)
	}
	p.addHTML(`</p></div></body></html>`)

	p.message.Subject = oneLine(subject)
	p.message.Text = strings.TrimSuffix(p.text.String(), "\n")
	p.message.HTML = p.html.String()
	return &p.message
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
