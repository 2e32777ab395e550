package contact

import "testing"

func TestMailboxCountsWhatOnePersonHas(t *testing.T) {
	for typed, want := range map[string]string{
		"Ann.Lee+a+b@example.org":   "ann.lee@example.org",
		"a.nn.lee+x.y@Gmail.com":    "annlee@gmail.com",
		"ann.lee@googlemail.com":    "annlee@gmail.com",
		"ann-lee@gmail.com":         "ann-lee@gmail.com",
		"ann.lee@gmail.com.example": "ann.lee@gmail.com.example",
		"a.nn_l-ee@pm.me":           "annlee@proton.me",
		"ann.lee@me.com":            "ann.lee@icloud.com",
		"ann@stra\u00dfe.example":   "ann@xn--strae-oqa.example",
		"ann+x@caf\u00e9.example":   "ann@xn--caf-dma.example",
	} {
		address, err := ParseAddress(typed)
		if got := address.Mailbox(); err != nil || got != want {
			t.Errorf("%s has the mailbox %s, %v, want %s", typed, got, err, want)
		}
	}
}
