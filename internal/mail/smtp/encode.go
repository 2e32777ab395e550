package smtp

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	netmail "net/mail"
	"strings"
	"unicode"

	gomail "github.com/wneessen/go-mail"

	"dems/internal/contact"
	"dems/internal/mail/message"
)

// parseAddress converts the domain of an address to punycode, which every server understands. It must use the contacts'
// rules, or a sign-in code could go to another domain than the account's. The part before the @ keeps its case.
func parseAddress(text string) (_ netmail.Address, ok bool) {
	parsed, err := contact.ParseAddress(text)
	local, _, _ := strings.Cut(parsed.Typed, "@")
	_, domain, _ := strings.Cut(parsed.Canonical, "@")
	return netmail.Address{Address: local + "@" + domain}, err == nil
}

// envelope returns address in angle brackets, without its name.
func envelope(address netmail.Address) string {
	address.Name = ""
	return address.String()
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}

// encode returns msg in MIME format.
func encode(from, to netmail.Address, msg *message.Message) []byte {
	encoded := gomail.NewMsg(gomail.WithNoDefaultUserAgent())

	// Unlike go-mail's methods that end in Format, these escape the names. net/mail writes a backslash beside a
	// non-ASCII letter in a way that it can't parse itself.
	to.Name = headerText(strings.ReplaceAll(msg.Name, `\`, " "))
	encoded.FromMailAddress(&from)
	encoded.ToMailAddress(&to)
	encoded.Subject(headerText(msg.Subject))
	if !msg.Date.IsZero() {
		encoded.SetDateWithValue(msg.Date)
	}

	// The hash makes any ID a valid header, and hides what it was built from.
	id := sha256.Sum256([]byte(cmp.Or(msg.ID, rand.Text())))
	_, domain, _ := strings.Cut(from.Address, "@")
	encoded.SetMessageIDWithValue(fmt.Sprintf("%x@%s", id[:12], domain))
	encoded.SetGenHeader("Auto-Submitted", "auto-generated") // prevents out-of-office replies (RFC 3834)

	encoded.SetBodyString(gomail.TypeTextPlain, msg.Text)
	encoded.AddAlternativeString(gomail.TypeTextHTML, msg.HTML)
	for _, picture := range msg.Pictures {
		encoded.EmbedReadSeeker(picture.Name, bytes.NewReader(picture.PNG), gomail.WithFileContentType("image/png"),
			gomail.WithFileContentID("<"+picture.ContentID+">")) // go-mail doesn't add the brackets
	}
	if msg.Calendar != nil {
		// Without a method parameter, mail programs offer the file instead of asking for a reply to an invitation.
		encoded.AttachReadSeeker(msg.CalendarName, bytes.NewReader(msg.Calendar), gomail.WithFileContentType("text/calendar; charset=utf-8"))
	}

	var content bytes.Buffer
	_, _ = encoded.WriteTo(&content) // copying from memory to memory cannot fail
	return content.Bytes()
}

// headerText keeps mail programs from decoding a part of text that looks like an encoded word (RFC 2047).
func headerText(text string) string { return strings.ReplaceAll(text, "=?", "= ?") }
