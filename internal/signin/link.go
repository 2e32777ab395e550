package signin

import (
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

// seal returns the secret of a link for visit. It is encrypted, because links end up in browser histories and in the
// logs of mail scanners, and because the requester could otherwise put words into the message as an event's ID.
func (k *key) seal(id cluster.ID, visit Visit, now time.Time) string {
	event := ""
	if visit.HasEvent() {
		event = visit.Event.String()
	}
	plain := fmt.Appendf(nil, "%d %s %s", now.Unix(), event, visit.Address.Typed)
	return base64.RawURLEncoding.EncodeToString(k.links.Seal(nil, nil, plain, id[:]))
}

// open returns the visit in link and when link was made, and reports whether it is valid at now. link may be just the secret.
func (k *key) open(id cluster.ID, link string, now time.Time) (visit Visit, made time.Time, isValid bool) {
	if _, secret, isWhole := strings.Cut(link, LinkPrefix); isWhole {
		link = secret
	}
	sealed, err := base64.RawURLEncoding.Strict().DecodeString(strings.TrimSpace(link))
	if err != nil {
		return Visit{}, made, false
	}
	plain, err := k.links.Open(nil, nil, sealed, id[:])
	fields := strings.SplitN(string(plain), " ", 3)
	if err != nil || len(fields) != 3 {
		return Visit{}, made, false
	}
	event := fields[1]
	address := fields[2]

	seconds, err := strconv.ParseInt(fields[0], 10, 64)
	made = time.Unix(seconds, 0)
	if age := now.Sub(made); err != nil || age < -clockSkew || age > proofLifetime {
		return Visit{}, made, false
	}
	if event != "" && visit.Event.UnmarshalText([]byte(event)) != nil {
		return Visit{}, made, false
	}
	visit.Address, err = contact.ParseAddress(address)
	return visit, made, err == nil
}
