package imports

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"net/url"
	"regexp"
	"slices"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// token is the value of "plan" in a preview, which the client sends back to confirm the import. With it, any front end
// can check that the import matches the preview. It grants no permissions, so it needs no signature.
type token struct {
	nonce string // part of every idempotency key, so that each preview takes effect at most once
	input string // digest of the user, the options and the file
	steps string // digest of what would be sent
}

func (t token) String() string { return t.nonce + "." + t.input + "." + t.steps }

func (t token) keyPrefix() string { return "import-" + t.nonce + "-" }

var tokenPattern = regexp.MustCompile(`^([0-9A-Z]{26})\.([0-9a-f]{32})\.([0-9a-f]{32})$`)

func parseToken(text string) (token, error) {
	parts := tokenPattern.FindStringSubmatch(text)
	if parts == nil {
		return token{}, api.Malformed("The plan parameter must be the value returned by POST /v1/import/preview.")
	}
	return token{parts[1], parts[2], parts[3]}, nil
}

func newNonce() string { return rand.Text()[:26] }

// laterParameters are included in the digest only if they are present. Every new parameter belongs here: during a rolling
// upgrade, a preview and its import can reach front ends of different versions, which must compute the same digest.
var laterParameters = []string{
	sheet.FlagEncoding, sheet.FlagHiddenRows, importer.FlagDuplicates,
	sheet.FlagSet, sheet.FlagOnly, sheet.FlagEarliest, sheet.FlagZones, sheet.FlagTwoYears, importer.FlagOverLimit,
	sheet.FlagContacts, importer.FlagContactChanges, importer.FlagAccounts, importer.FlagCancelled, importer.FlagRebook,
	sheet.FlagDoubtful,
	importer.FlagCloses, importer.FlagPast,
}

// inputDigest returns the digest of user, the options in query, and file. It excludes the parameter plan, which only
// the import has, so that a preview and its import get the same digest.
func inputDigest(user dems.UserID, query url.Values, file []byte) string {
	digest := sha256.New()
	fmt.Fprintln(digest, user)
	for _, name := range PreviewParameters {
		if !slices.Contains(laterParameters, name) {
			fmt.Fprintf(digest, "%q\n", query[name])
		} else if query.Has(name) {
			fmt.Fprintf(digest, "%s %q\n", name, query[name])
		}
	}

	digest.Write(file)
	return digestText(digest)
}

func digestText(digest hash.Hash) string { return hex.EncodeToString(digest.Sum(nil)[:16]) }
