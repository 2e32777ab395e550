package signin

import (
	"crypto/hmac"
	"encoding/base32"
	"encoding/binary"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems/cluster"
)

const (
	// proofLifetime is how long a code or a link works.
	proofLifetime = 30 * time.Minute
	// clockSkew is how far the clock of the front end that made a code or a link may be ahead.
	clockSkew = time.Minute
	// codeLength is in characters of five bits. An address has 32 valid codes at any time, so one guess in 2^45 is right.
	codeLength = 10
)

// crockford is the base 32 alphabet that lacks I, L, O and U.
var crockford = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ")

// codeSubject is what a code depends on, besides the key and the time.
type codeSubject struct {
	// cluster matters to codes and links, because a rehearsal can have the same keys, and send its mail to a mailbox that
	// testers share.
	cluster cluster.ID
	address string    // canonical
	since   time.Time // see epoch.start
}

// code returns the code for subject in the minute of now, as a message shows it.
func (k *key) code(subject codeSubject, now time.Time) string {
	code := k.plainCode(subject, now)
	return code[:codeLength/2] + "-" + code[codeLength/2:]
}

func (k *key) plainCode(subject codeSubject, now time.Time) string {
	minute := now.Unix() / 60
	text := slices.Concat(subject.cluster[:], binary.BigEndian.AppendUint64(nil, uint64(minute)), []byte(subject.address))
	if minute <= subject.since.Unix()/60 {
		// This changes all codes that were sent in an earlier epoch, and yet allows a new one in the same minute.
		text = binary.BigEndian.AppendUint64(append(text, 0), uint64(subject.since.UnixMilli()))
	}
	return crockford.EncodeToString(keyedHash(k.codes, text))[:codeLength]
}

// acceptsCode reports whether typed is a code for subject that is valid at now, and returns the earliest time at which it
// can have been sent.
func (k *key) acceptsCode(subject codeSubject, typed string, now time.Time) (sent time.Time, isValid bool) {
	code := []byte(normalizeCode(typed))
	for age := -clockSkew; age <= proofLifetime; age += time.Minute {
		if made := now.Add(-age); hmac.Equal(code, []byte(k.plainCode(subject, made))) {
			return later(made.Truncate(time.Minute), subject.since), true
		}
	}
	return time.Time{}, false
}

// normalizeCode undoes what happens to a code when it is typed or pasted.
func normalizeCode(typed string) string {
	return strings.Map(func(r rune) rune {
		r = unicode.ToUpper(r)
		switch {
		case r == 'O':
			return '0'
		case r == 'I', r == 'L':
			return '1'
		case unicode.IsUpper(r), unicode.IsDigit(r):
			return r
		}
		return -1
	}, norm.NFKC.String(typed)) // East Asian keyboards type full-width characters
}
