package main

import (
	"fmt"
	"strings"
	"time"

	"dems/internal/program/help"
)

// roff escapes text, so that it is shown as it is typed.
var roff = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, `"`, `\(dq`).Replace

// manualPage returns the page of a program, with the help of all its commands.
func (r *release) manualPage(p program, commands []help.Command) string {
	var page page
	page.request(".TH %s 1 %s \"DEMS %s\"", strings.ToUpper(p.name), r.time.Format(time.DateOnly), strings.Split(r.version, "+")[0])
	page.request(".nh\n.ad l\n.SH NAME")
	page.text(p.name + " - " + p.purpose)
	page.request(".SH DESCRIPTION")
	page.help(commands[0].Help)

	page.request(".SH COMMANDS")
	page.text("Each command also accepts the flags of its parent commands.")
	for _, c := range commands[1:] {
		page.request(".SS %s", roff(c.Line))
		page.help(c.Help)
	}

	page.request(".SH SEE ALSO")
	for _, other := range programs {
		if other != p {
			page.request(".BR %s (1),", other.name)
		}
	}
	page.text("and the manual in /usr/share/doc/dems/docs.")
	return page.String()
}

// page is a manual page that is being written.
type page struct{ strings.Builder }

func (p *page) request(format string, arguments ...any) { fmt.Fprintf(p, format+"\n", arguments...) }

func (p *page) text(line string) {
	if strings.HasPrefix(line, ".") { // it would be a request
		p.WriteString(`\&`)
	}
	p.WriteString(roff(line) + "\n")
}

// help adds the help of a command. Prose is filled anew, and indented lines stay apart: roff breaks before them.
func (p *page) help(text string) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		p.request(".PP")
		lines := strings.Split(paragraph, "\n")
		for i, line := range lines {
			switch {
			case lines[0] == "Flags:" && strings.HasPrefix(strings.TrimSpace(line), "-"):
				flag, meaning, _ := strings.Cut(strings.TrimSpace(line), "   ")
				p.request(".TP\n\\fB%s\\fR", roff(flag))
				p.text(strings.TrimSpace(meaning))
			case i > 0 && strings.HasPrefix(lines[i-1], " "):
				p.request(".br")
				p.text(line)
			default:
				p.text(line)
			}
		}
	}
}
