package main

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/boombuler/barcode/qr"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/program/input"
	"dems/internal/qrpicture"
)

// linkLifetime is how long the token of a link is valid by default: it has to outlast an evening.
const linkLifetime = 12 * time.Hour

// signToken signs a new token for a user. It never returns the caller's own token from DEMS_TOKEN, which a link
// would hand to a volunteer.
func signToken(p *cli.Program, user dems.UserID, lifetime time.Duration) (string, error) {
	key := input.Setting(input.Variable(p.Getenv, "DEMS_KEY"))
	if key == "" || user == (dems.UserID{}) {
		return "", errors.New("--link, --qr and --for sign a new token: name its user with --user, " +
			"and a tokens.key in DEMS_KEY")
	}

	signer, err := access.LoadSigner(key)
	if err != nil {
		return "", err
	}
	return signer.Sign(access.UserIdentity(user), lifetime)
}

// printLink prints the address of the first endpoint's console with a token, and may draw it first.
func printLink(p *cli.Program, config *client.Config, token string, draws bool) error {
	if err := config.Validate(); err != nil {
		return err
	}
	console, err := url.Parse(strings.TrimRight(strings.TrimSpace(config.Endpoints[0]), "/") + "/")
	if err != nil {
		return err
	}
	if host := console.Hostname(); host == "localhost" || net.ParseIP(host).IsLoopback() {
		fmt.Fprintln(p.Stderr, "demsctl: this link works only on this machine; --endpoint names the address for others")
	}

	text := console.String() + "#token=" + token
	if draws {
		symbol, err := qr.Encode(text, qr.L, qr.Unicode) // the lowest level fits into 80 columns
		if err != nil {
			return err
		}
		text = qrpicture.Of(symbol).Terminal() + text
	}
	_, err = fmt.Fprintln(p.Stdout, text)
	return err
}
