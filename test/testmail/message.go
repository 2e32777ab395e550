package testmail

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	netmail "net/mail"
	"net/textproto"
	"strings"
	"testing"
)

// Message is an email as a mail program would decode it.
type Message struct {
	To, Name            string // the recipient
	ID                  string // the Message-ID
	Subject, Text, HTML string
	Pictures            [][]byte // the PNG files that the HTML shows; package qrreader reads them
	Calendar            string
	Header              netmail.Header
	Raw                 []byte

	IsEncrypted, IsUTF8 bool // a Server has received it over TLS, and with SMTPUTF8
}

// Parse decodes the content of an .eml file. It shares no code with the encoder.
func Parse(t testing.TB, raw []byte) Message {
	t.Helper()
	message, err := parse(raw)
	must(t, err)
	return message
}

func parse(raw []byte) (Message, error) {
	parsed, err := netmail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return Message{}, err
	}
	to, err := netmail.ParseAddress(parsed.Header.Get("To"))
	if err != nil {
		return Message{}, err
	}

	m := Message{To: to.Address, Name: to.Name, ID: parsed.Header.Get("Message-ID"), Header: parsed.Header, Raw: raw}
	if m.Subject, err = new(mime.WordDecoder).DecodeHeader(parsed.Header.Get("Subject")); err != nil {
		return Message{}, err
	}
	err = m.addPart(textproto.MIMEHeader(parsed.Header), parsed.Body)
	return m, err
}

func (m *Message) addPart(header textproto.MIMEHeader, body io.Reader) error {
	kind, parameters, err := mime.ParseMediaType(header.Get("Content-Type"))
	if err != nil {
		return err
	}
	if strings.HasPrefix(kind, "multipart/") {
		return m.addParts(multipart.NewReader(body, parameters["boundary"]))
	}

	if header.Get("Content-Transfer-Encoding") == "base64" { // package multipart decodes quoted-printable
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	content, err := io.ReadAll(body)
	text := strings.ReplaceAll(string(content), "\r\n", "\n")

	switch kind {
	case "text/plain":
		m.Text = text
	case "text/html":
		m.HTML = text
	case "text/calendar":
		m.Calendar = string(content)
	case "image/png":
		id, hasBrackets := strings.CutPrefix(header.Get("Content-ID"), "<")
		if !hasBrackets || !strings.Contains(m.HTML, `"cid:`+strings.TrimSuffix(id, ">")+`"`) {
			return fmt.Errorf("the HTML doesn't show the picture %q", header.Get("Content-ID"))
		}
		m.Pictures = append(m.Pictures, content)
	default:
		return fmt.Errorf("unexpected part %s", kind)
	}
	return err
}

func (m *Message) addParts(parts *multipart.Reader) error {
	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = m.addPart(part.Header, part)
		}
		if err != nil {
			return err
		}
	}
}
