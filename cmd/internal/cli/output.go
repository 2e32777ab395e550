package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"dems/client"
)

// lineWidth is the width, in characters, at which demsctl wraps human-readable text.
const lineWidth = 80

// EmitValue is like Emit, but encodes value as the JSON body.
func (p *Program) EmitValue(value any, people func(page io.Writer)) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return p.Emit(body, people)
}

// Emit writes a response to standard output. With -o json, it writes body. Otherwise, it calls the function people to
// write the human-readable form, and aligns the columns that it separates with tabs.
func (p *Program) Emit(body []byte, people func(page io.Writer)) error {
	return p.emitAs(body, people, func(text string) string { return p.coloured(Printable(text)) })
}

// EmitText is like Emit, for output that contains text from users, such as titles. It doesn't colour status words,
// which such text could contain by chance.
func (p *Program) EmitText(body []byte, people func(page io.Writer)) error {
	return p.emitAs(body, people, Legible)
}

// EmitTextValue is like EmitText, but encodes value as the JSON body.
func (p *Program) EmitTextValue(value any, people func(page io.Writer)) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return p.EmitText(body, people)
}

func (p *Program) emitAs(body []byte, people func(page io.Writer), finish func(text string) string) error {
	if p.Output == "json" {
		return p.Print(string(bytes.TrimSpace(body)) + "\n")
	}
	var text strings.Builder
	page := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	people(page)
	if err := page.Flush(); err != nil {
		return err
	}
	return p.Print(finish(blanksAtEnd.ReplaceAllString(text.String(), "")))
}

var blanksAtEnd = regexp.MustCompile(`(?m) +$`)

// Show returns a command's RunE function, which calls ask and prints the response with Emit.
func Show[T interface{ Common() *client.Reply }](
	p *Program, ask func(*client.Client, context.Context) (T, error), people func(page io.Writer, answer T),
) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, _ []string) error {
		api, err := p.Connect()
		if err != nil {
			return err
		}
		answer, err := ask(api, command.Context())
		if err != nil {
			return err
		}

		defer p.NoteUnknown(answer.Common().Unknown)
		return p.Emit(answer.Common().Body, func(page io.Writer) { people(page, answer) })
	}
}

// Print writes to standard output with one write.
func (p *Program) Print(text string) error {
	if _, err := io.WriteString(p.Stdout, text); err != nil {
		return fmt.Errorf("cannot write the response to standard output: %w", err)
	}
	return nil
}

// colours maps the terminal's SGR codes for green, yellow and red to the whole words that are shown in that colour.
var colours = map[string]*regexp.Regexp{
	"32": regexp.MustCompile(`(?m)(^|  )(healthy|readdition|recovery|Passed|ADMIT)(  |$)`),
	"33": regexp.MustCompile(`(?m)(^|  )(suspected|replacing|accusation|suspicion|RESCAN|UNKNOWN)(  |$)`),
	"31": regexp.MustCompile(
		`(?m)(^|  )(down|incorrect|verdict|conviction|removal|quarantine|no-majority|bug|Not passed|REFUSE)(  |:|$)`),
}

// coloured returns text with its status words in colour, or unchanged if p.Colour is false.
func (p *Program) coloured(text string) string {
	for code, words := range colours {
		if p.Colour {
			text = words.ReplaceAllString(text, "$1\x1b["+code+"m$2\x1b[0m$3")
		}
	}
	return text
}

// Printable replaces the unprintable characters in text, except line feeds, so that it cannot move a terminal's cursor
// or change its colours.
func Printable(text string) string {
	if isPlain(text) {
		return text
	}

	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) || r == '\n' {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// isPlain reports whether a text is lines of printable ASCII.
func isPlain(text string) bool {
	for _, b := range []byte(text) {
		isVisible := b >= ' ' && b <= '~'
		if !isVisible && b != '\n' {
			return false
		}
	}
	return true
}

// Legible is like Printable, for text from users. It keeps the spaces, joiners and marks that some writing systems and
// emoji need. It replaces only characters that control a terminal or change the direction of the following text.
func Legible(text string) string {
	return strings.Map(func(r rune) rune {
		reorders := r >= '\u202a' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
		if r != '\n' && (reorders || unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp)) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// foldedWord matches what Fold keeps on one line: a word, or a short quotation, which may be a command to copy.
var foldedWord = regexp.MustCompile(`"[^"\pC]{1,60}"\S*|\S+`)

// Fold returns head followed by text, wrapped at lineWidth. Continuation lines are indented by the width of head.
func Fold(head, text string) string {
	line, folded := head, ""
	for _, word := range foldedWord.FindAllString(text, -1) {
		if line != head && utf8.RuneCountInString(line+word) > lineWidth {
			folded += strings.TrimRight(line, " ") + "\n"
			head = strings.Repeat(" ", utf8.RuneCountInString(head))
			line = head
		}
		line += word + " "
	}
	return folded + strings.TrimRight(line, " ")
}
