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

// code returns the code for the canonical address in the minute of now, as a message shows it. Codes and links depend
// on the cluster's id, because a rehearsal can have the same keys, and send its mail to a mailbox that testers share.
func (k *key) code(id cluster.ID, address string, now time.Time) string {
	code := k.plainCode(id, address, now)
	return code[:codeLength/2] + "-" + code[codeLength/2:]
}

func (k *key) plainCode(id cluster.ID, address string, now time.Time) string {
	minute := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()/60))
	return crockford.EncodeToString(keyedHash(k.codes, slices.Concat(id[:], minute, []byte(address))))[:codeLength]
}

// acceptsCode reports whether typed is a code for the canonical address that is valid at now.
func (k *key) acceptsCode(id cluster.ID, address, typed string, now time.Time) bool {
	code := []byte(normalizeCode(typed))
	for age := -clockSkew; age <= proofLifetime; age += time.Minute {
		if hmac.Equal(code, []byte(k.plainCode(id, address, now.Add(-age)))) {
			return true
		}
	}
	return false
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
