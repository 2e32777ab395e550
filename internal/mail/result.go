package mail

import (
	"cmp"
	"fmt"
	"strings"
)

// Outcome classifies an attempt to deliver a message.
type Outcome uint8

const (
	// NotSent means that the caller gave up, or had nothing to send. If it gave up while it waited for the server's
	// last reply, the message may still arrive.
	NotSent Outcome = iota
	// Delivered means that the mail server has accepted the message, or that a probe has succeeded.
	Delivered
	// BadAddress means that the recipient's address doesn't exist, so a retry is pointless.
	BadAddress
	// Refused means that the server has rejected this message for another reason. Other messages may succeed, and so
	// may a retry. That holds even for codes that begin with 5: Gmail reports a spent quota as 550 5.4.5.
	Refused
	// ServerFailing means that no message can be sent at the moment. At StageData, this one may still arrive.
	ServerFailing
)

// Stage is a step of a delivery.
type Stage string

// The stages of a delivery.
const (
	StageConnect   Stage = "connect"
	StageGreeting  Stage = "greeting"
	StageTLS       Stage = "TLS"
	StageLogin     Stage = "AUTH"
	StageSender    Stage = "MAIL FROM"
	StageRecipient Stage = "RCPT TO"
	StageData      Stage = "DATA"
)

// Result is the result of one attempt. It never contains an address, a password or the server's text, which often
// quotes the recipient. So it is safe to log.
type Result struct {
	Outcome  Outcome
	Stage    Stage  // where the attempt failed
	Code     int    // of the server's reply, such as 550; 0 if there was none
	Enhanced string // the reply's enhanced status code, such as 5.1.1, if it has one
	Reason   string // an explanation for operators
}

// BlamesRecipient reports whether the failure is known to lie in the recipient's address or mailbox.
func (r Result) BlamesRecipient() bool {
	if r.Outcome != Refused || r.Stage != StageRecipient {
		return r.Outcome == BadAddress
	}
	if r.Code == 0 { // the server wasn't asked, because it doesn't support the address's characters
		return true
	}

	// In RFC 3463, X.1.X concerns an address, and X.2.X a mailbox.
	_, subject, _ := strings.Cut(r.Enhanced, ".")
	blamesSender := subject == "1.7" || subject == "1.8"
	return !blamesSender && (strings.HasPrefix(subject, "1.") || strings.HasPrefix(subject, "2."))
}

// String returns a phrase such as "the mail server rejected the user name or password (AUTH 535 5.7.8)".
func (r Result) String() string {
	switch r.Outcome {
	case NotSent:
		return "not sent"
	case Delivered:
		return "delivered"
	}

	detail := string(r.Stage)
	if r.Code != 0 {
		detail = strings.TrimSpace(fmt.Sprintf("%s %d %s", r.Stage, r.Code, r.Enhanced))
	}
	return fmt.Sprintf("%s (%s)", cmp.Or(r.Reason, "the delivery failed"), detail)
}
