package smtp

import (
	"context"
	"crypto/rand"
	netmail "net/mail"
	"os"
	"path/filepath"
	"time"

	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/internal/stored/durable"
)

// Directory is a mail.Transport that saves each message as an .eml file, for development. The files' names sort by
// time. Several processes can share a directory.
type Directory struct {
	Path string // created if it is missing
	From netmail.Address
}

// Deliver implements mail.Transport.
func (d Directory) Deliver(ctx context.Context, msg *message.Message) mail.Result {
	to, ok := parseAddress(msg.To)
	if !ok {
		return malformedAddress
	}
	if result := d.Probe(ctx); result.Outcome != mail.Delivered {
		return result
	}

	name := time.Now().UTC().Format("20060102-150405.000000-") + rand.Text()[:6] + ".eml"
	return fileResult(mail.StageData, durable.Write(filepath.Join(d.Path, name), 0o600, encode(d.From, to, msg)))
}

// Probe implements mail.Transport.
func (d Directory) Probe(context.Context) mail.Result {
	return fileResult(mail.StageConnect, os.MkdirAll(d.Path, 0o700))
}

// CloseIdle implements mail.Transport.
func (Directory) CloseIdle() {}

func fileResult(stage mail.Stage, err error) mail.Result {
	if err != nil {
		return mail.Result{Outcome: mail.ServerFailing, Stage: stage, Reason: err.Error()}
	}
	return mail.Result{Outcome: mail.Delivered}
}
