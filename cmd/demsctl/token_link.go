package main

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/qrpicture/qrencode"
)

// linkLifetime is how long a sign-in link is valid by default. It has to last for a whole evening's event.
const linkLifetime = 12 * time.Hour

// signUserToken signs a new token for user. It never falls back to the caller's token in DEMS_TOKEN, because a sign-in
// link would pass that on to someone else, such as a volunteer at the door.
func signUserToken(p *cli.Program, user dems.UserID, lifetime time.Duration) (string, error) {
	const incomplete = "--link, --qr and --for sign a new token: specify its user with --user, and set DEMS_KEY " +
		"to the path of tokens.key"
	if user == (dems.UserID{}) {
		return "", errors.New(incomplete)
	}
	return signToken(p, access.UserIdentity(user), lifetime, incomplete)
}

// printLink prints a sign-in link with token for the console at the first endpoint, after its QR code if draws is set.
func printLink(p *cli.Program, config *client.Config, token string, draws bool) error {
	if err := config.Validate(); err != nil {
		return err
	}
	console, err := url.Parse(strings.TrimRight(strings.TrimSpace(config.Endpoints[0]), "/") + "/")
	if err != nil {
		return err
	}
	if host := console.Hostname(); host == "localhost" || net.ParseIP(host).IsLoopback() {
		fmt.Fprintln(p.Stderr, "demsctl: this link works only on this machine; for other devices, pass the public "+
			"address with --endpoint")
	}
	// This command sends no request, so it cannot tell a mistake from a proxy's prefix.
	if strings.HasSuffix(console.Path, "/v1/") {
		fmt.Fprintln(p.Stderr, "demsctl: the endpoint ends in /v1; unless a proxy serves the console there, remove /v1 "+
			"and create the link again")
	}

	text := console.String() + "#token=" + token
	if draws {
		rows, err := qrencode.Text(text)
		if err != nil {
			return err
		}
		text = rows.Terminal() + text
	}
	_, err = fmt.Fprintln(p.Stdout, text)
	return err
}
