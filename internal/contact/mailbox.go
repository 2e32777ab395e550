package contact

import "strings"

// aliasRule says which spellings of an address a mail provider delivers to the same person.
type aliasRule struct {
	domain  string // stands for all of the provider's domains
	ignored string // the characters that make no difference before the @
}

var (
	gmail  = aliasRule{domain: "gmail.com", ignored: "."}
	proton = aliasRule{domain: "proton.me", ignored: ".-_"}
	icloud = aliasRule{domain: "icloud.com"}

	aliasRules = map[string]aliasRule{
		"gmail.com": gmail, "googlemail.com": gmail,
		"proton.me": proton, "protonmail.com": proton, "protonmail.ch": proton, "pm.me": proton,
		"icloud.com": icloud, "me.com": icloud, "mac.com": icloud,
	}
)

// Mailbox returns one name for all the addresses that usually reach the same person: those that differ only in a +tag,
// or in what their provider ignores. It is for limits, and must never decide who owns an account.
func (a Address) Mailbox() string {
	local, domain, _ := strings.Cut(a.Canonical, "@")
	local, _, _ = strings.Cut(local, "+")
	if rule, hasRule := aliasRules[domain]; hasRule {
		domain = rule.domain
		for _, ignored := range rule.ignored {
			local = strings.ReplaceAll(local, string(ignored), "")
		}
	}
	return local + "@" + domain
}

// IsAlias reports whether the address is one of the many other spellings of its Mailbox.
func (a Address) IsAlias() bool { return a.Canonical != a.Mailbox() }
