package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/input"
)

func tokenCommand(p *cli.Program) *cobra.Command {
	var link, draws bool
	var monitor string
	var lifetime time.Duration
	command := &cobra.Command{
		Use:   "token",
		Short: "Create a token or sign-in link for a user, an operator or a monitor",
		Long: `Create a token, sign it with the key that DEMS_KEY points to, and print it. The token is for the
user specified by --user. If you omit --user, it is an operator token with your login name. By
default, a token is valid for one hour, or for 90 days if you pass --monitor.

With --link, the command prints a link that signs the user in to the web console at the first
--endpoint. With --qr, it also shows the link as a QR code that you can scan with a phone. A sign-in
link is valid for 12 hours by default. It contains a token, so keep it secret.`,
		Example: `  export DEMS_KEY=dems-pki/tokens.key
  curl -H @<(echo "Authorization: Bearer $(demsctl token --user OTWC0007)") http://127.0.0.1:8080/v1/identity
  demsctl token --endpoint https://tickets.example.org --user TORD:gate-1 --qr --for 3d
  demsctl token --monitor prometheus > metrics.token`,
		RunE: func(command *cobra.Command, _ []string) error {
			config, err := p.ClientConfig()
			if err != nil {
				return err
			}
			if config.Token == nil {
				return errors.New("there is no token: set DEMS_KEY to the path of tokens.key")
			}

			isLink, hasLifetime := link || draws, command.Flags().Changed("for")
			var token string
			switch {
			case command.Flags().Changed("monitor") && isLink:
				err = errors.New("--monitor creates a token for a monitoring tool, so it cannot be combined with " +
					"--link or --qr")
			case command.Flags().Changed("monitor"):
				if !hasLifetime {
					lifetime = dems.MaxTokenLifetime
				}
				token, err = signToken(p, access.Identity{Role: access.Monitor, Name: monitor}, lifetime,
					"--monitor signs a new token: set DEMS_KEY to the path of tokens.key")
			case hasLifetime:
				token, err = signUserToken(p, config.User, lifetime)
			case isLink:
				token, err = signUserToken(p, config.User, linkLifetime)
			default:
				token, err = config.Token(config.User)
			}
			if err != nil {
				return err
			}

			if isLink {
				return printLink(p, &config, token, draws)
			}
			_, err = fmt.Fprintln(p.Stdout, token)
			return err
		},
	}
	command.Flags().BoolVar(&link, "link", false, "print a sign-in link for the web console")
	command.Flags().BoolVar(&draws, "qr", false, "print the sign-in link, and show it as a QR code")
	command.Flags().DurationVar(&lifetime, "for", 0,
		"how long a --user or --monitor token is valid, such as 8h or 3d; at most 90d")
	command.Flags().StringVar(&monitor, "monitor", "",
		"create a token for the monitoring tool with this name, which can read only metrics and the cluster status")
	return command
}

// signToken signs a new token for identity with the key in DEMS_KEY. withoutKey is the error message if there is none.
func signToken(p *cli.Program, identity access.Identity, lifetime time.Duration, withoutKey string) (string, error) {
	key := input.Setting(input.Variable(p.Getenv, "DEMS_KEY"))
	if key == "" {
		return "", errors.New(withoutKey)
	}
	signer, err := access.LoadSigner(key)
	if err != nil {
		return "", err
	}
	return signer.Sign(identity, lifetime)
}

func revokeCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke SUBJECT",
		Short: "Revoke all tokens or certificates issued so far to a user or a server",
		Long: `Revoke every token issued so far to a user, operator, auditor or monitor, or every certificate
issued so far to a front end or node. SUBJECT is not case-sensitive, except for the part of a user
ID after the colon.

Tokens and certificates that you issue after the revocation work immediately. Tokens from an
external identity provider are an exception: because the provider's clock may be ahead, they work
only if they are dated at least a minute after the revocation. Microsoft Entra ID backdates its
tokens by five minutes, so its users have to wait six minutes.`,
		Example: `  demsctl revoke MTLC0001
  demsctl revoke TORC:48213
  demsctl revoke operator/alice
  demsctl revoke frontend/fe2`,
		RunE: func(command *cobra.Command, arguments []string) error {
			return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.Revoked, error) {
				return api.Revoke(ctx, arguments[0])
			}, func(page io.Writer, revoked *client.Revoked) {
				fmt.Fprintf(page, "Revoked: everything issued to %s before %s\n", revoked.Subject,
					revoked.Before.UTC().Format(time.RFC3339Nano))
				if _, user := dems.ParseUserID(revoked.Subject); user {
					fmt.Fprintln(p.Stderr,
						"demsctl: a user of an identity provider can get a valid token again in one minute, or in six if the provider "+
							"backdates its tokens, as Microsoft Entra ID does")
				}
			})(command, nil)
		},
	}
}

func revocationsCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:     "revocations",
		Short:   "List token and certificate revocations",
		Example: "  demsctl revocations",
		RunE: cli.Show(p, (*client.Client).Revocations, func(page io.Writer, list *client.RevocationList) {
			fmt.Fprintln(page, "SUBJECT\tISSUED BEFORE\tBY")
			for _, revoked := range list.Revocations {
				fmt.Fprintf(page, "%s\t%s\t%s\n", revoked.Subject, revoked.Before.UTC().Format(time.RFC3339Nano),
					revoked.By)
			}
		}),
	}
}
