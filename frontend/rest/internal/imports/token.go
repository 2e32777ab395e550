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

// token is the plan of a preview. Any front end can check with it that an import matches the preview.
// It grants nothing, so it needs no signature.
type token struct {
	nonce string // begins the idempotency keys, so that one preview has its effect once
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

// laterParameters count in a digest only if they are given, so that front ends without them agree on a plan.
var laterParameters = []string{
	sheet.FlagSet, sheet.FlagOnly, sheet.FlagEarliest, sheet.FlagZones, sheet.FlagTwoYears, importer.FlagOverLimit,
}

// inputDigest leaves out the plan, which the preview's own query lacks.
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
