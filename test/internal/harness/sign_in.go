//go:build linux

package harness

import (
	"errors"
	"regexp"
	"testing"

	"dems/test/testmail"
)

var (
	signInCode = regexp.MustCompile(`\b[0-9A-Z]{5}-[0-9A-Z]{5}\b`)
	signInLink = regexp.MustCompile(`\S+/#sign-in=[\w-]+`)
)

// StartForGuests starts nodes and a front end with public events, which sends its mail to server.
func StartForGuests(t *testing.T, size int, server *testmail.Server, flags ...string) *ProcessCluster {
	t.Helper()
	c := &ProcessCluster{Cluster: NewCluster(t, t.TempDir(), size), Environment: []string{"DEMSD_LOG_LEVEL=debug"}}
	c.Prepare()
	for _, name := range c.Nodes {
		c.Start(name)
	}
	c.Start("fe1", append(append(server.Flags(), "--url", c.URL, "--public-events"), flags...)...)
	c.WaitHealthy(ReadyDeadline)
	return c
}

// AwaitSignIn calls request, and returns the code and the link in the sign-in message that address then gets. delivered
// returns all messages so far, oldest first.
func AwaitSignIn(t *testing.T, delivered func() []testmail.Message, address string, request func()) (code, link string) {
	t.Helper()
	before := len(delivered())
	request()
	Eventually(t, ReadyDeadline, "a sign-in message for "+address, func() error {
		for _, message := range delivered()[before:] {
			if link = signInLink.FindString(message.Text); link != "" && message.To == address {
				code = signInCode.FindString(message.Text)
				return nil
			}
		}
		return errors.New("none has arrived")
	})
	return code, link
}
