package signin

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/language"
)

// LinkPrefix begins the fragment of a sign-in link. The secret follows it.
const LinkPrefix = "sign-in="

// Visit says who wants to sign in, and where they continue afterwards.
type Visit struct {
	Address contact.Address
	Event   dems.EventKey // zero if the guest has not chosen one
	// Language is that of the message. Nil: the site's first. The link doesn't keep it, because a page follows its browser.
	Language *language.Catalogue
}

// HasEvent reports whether the guest has chosen an event.
func (v Visit) HasEvent() bool { return v.Event != dems.EventKey{} }

// linkContent is what the secret of a link says.
type linkContent struct {
	Visit
	made   time.Time // a link keeps only whole seconds
	cutoff uint64    // epoch.cutoff when the message was requested
}

// isValidIn reports whether the link still works in e. A cutoff has the same effect as on the message's code, so that
// using either ends both.
func (c linkContent) isValidIn(e epoch) bool {
	isCutOff := c.cutoff != e.cutoff && c.made.Unix()/60 <= time.UnixMilli(int64(e.cutoff)).Unix()/60
	return !isCutOff && !c.made.Before(e.revoked)
}

// seal returns the secret of a link. It is encrypted, because links end up in browser histories and in the logs of mail
// scanners, and because the requester could otherwise put words into the message as an event's ID.
func (k *key) seal(id cluster.ID, content linkContent) string {
	times := strconv.FormatInt(content.made.Unix(), 10)
	if content.cutoff != 0 { // never at level 10, where a front end of the previous release may get the link
		times += fmt.Sprint("/", content.cutoff)
	}
	event := ""
	if content.HasEvent() {
		event = content.Event.String()
	}
	plain := fmt.Appendf(nil, "%s %s %s", times, event, content.Address.Typed)
	return base64.RawURLEncoding.EncodeToString(k.links.Seal(nil, nil, plain, id[:]))
}

// open returns the content of link, and reports whether it is genuine and has not expired at now. link may be just the secret.
func (k *key) open(id cluster.ID, link string, now time.Time) (content linkContent, isValid bool) {
	if _, secret, isWhole := strings.Cut(link, LinkPrefix); isWhole {
		link = secret
	}
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(strings.TrimSpace(link))
	if err != nil {
		return linkContent{}, false
	}
	plain, err := k.links.Open(nil, nil, sealed, id[:])
	fields := strings.SplitN(string(plain), " ", 3)
	if err != nil || len(fields) != 3 {
		return linkContent{}, false
	}
	made, cutoff, _ := strings.Cut(fields[0], "/")
	event := fields[1]
	address := fields[2]

	seconds, err := strconv.ParseInt(made, 10, 64)
	content.made = time.Unix(seconds, 0)
	if age := now.Sub(content.made); err != nil || age < -clockSkew || age > proofLifetime {
		return linkContent{}, false
	}
	if content.cutoff, err = strconv.ParseUint(cmp.Or(cutoff, "0"), 10, 64); err != nil {
		return linkContent{}, false
	}
	if event != "" && content.Event.UnmarshalText([]byte(event)) != nil {
		return linkContent{}, false
	}
	content.Address, err = contact.ParseAddress(address)
	return content, err == nil
}
