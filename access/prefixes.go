package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems"
)

// separateUsers ensures that the accounts of two issuers with a prefix never become one user, unless both entries ask
// for that. It fails if a prefix is repeated. If one prefix only begins another, as TORC: begins TORC:shop:, most IDs are
// unambiguous, so the file is valid, and checkOwns gives the others to the longer prefix.
//
// An issuer without a prefix is left out, because its administrators assign whole user IDs on purpose.
func separateUsers(issuers map[string]*issuer) error {
	names := slices.Sorted(maps.Keys(issuers)) // Verifier.load compares the result with the previous one
	for _, name := range names {
		for _, otherName := range names {
			one, other := issuers[name], issuers[otherName]
			own, foreign := one.startOfIDs(), other.startOfIDs()
			switch {
			case one == other || own == "" || !strings.HasPrefix(foreign, own):
			case own != foreign:
				one.foreignPrefixes = append(one.foreignPrefixes, foreign)
			case !one.sharesPrefix || !other.sharesPrefix:
				return fmt.Errorf("issuers %q and %q have the same prefix, %s, so their accounts would become the same users; "+
					`change the prefix of the one that has no users yet, or set "sharedPrefix": true in both entries if `+
					"their claims identify the same people", name, otherName, own)
			}
		}
	}
	return nil
}

// startOfIDs returns i.prefix as user IDs spell it, such as TORC:shop: for torc:shop:. It returns "" if there is none.
func (i *issuer) startOfIDs() string {
	if i.prefix == "" {
		return ""
	}
	user, _ := dems.ParseUserID(i.prefix + "x") // beginsOwnID has accepted it
	return strings.TrimSuffix(user.String(), "x")
}

// checkOwns rejects user, which begins with i.prefix, if it also begins with the longer prefix of another issuer.
func (i *issuer) checkOwns(user dems.UserID) error {
	for _, foreign := range i.foreignPrefixes {
		if strings.HasPrefix(user.String(), foreign) {
			return refuse("The token's %s claim forms a user ID that begins with %s, the prefix of another issuer. "+
				"Ask an operator to change one of the prefixes.", i.user, foreign)
		}
	}
	return nil
}
