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
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/program/input"
)

func tokenCommand(p *cli.Program) *cobra.Command {
	var link, draws bool
	var monitor string
	var lifetime time.Duration
	command := &cobra.Command{
		Use:   "token",
		Short: "Print a token for --user, an operator or a monitor, for other programs",
		Long: `Sign a token with the key in DEMS_KEY and print it. It is valid for an hour. Without --user it
names an operator with your name. A token for --monitor is valid for 90 days.

--link prints an address that signs --user in to the console of the first --endpoint, and --qr also
draws it for a phone's camera. A link is valid for 12 hours, and is as secret as its token.`,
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
				return errors.New("there is no token: name a tokens.key in DEMS_KEY")
			}

			isLink, hasLifetime := link || draws, command.Flags().Changed("for")
			var token string
			switch {
			case command.Flags().Changed("monitor") && isLink:
				err = errors.New("--monitor makes a token for a program: leave out --link and --qr")
			case command.Flags().Changed("monitor"):
				if !hasLifetime {
					lifetime = dems.MaxTokenLifetime
				}
				token, err = signToken(p, access.Identity{Role: access.Monitor, Name: monitor}, lifetime,
					"--monitor signs a new token: name a tokens.key in DEMS_KEY")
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
	command.Flags().BoolVar(&link, "link", false, "print a link that signs in to the console")
	command.Flags().BoolVar(&draws, "qr", false, "print that link, and draw it as a QR code")
	command.Flags().DurationVar(&lifetime, "for", 0, "how long the token of --user or --monitor is valid, as in 8h or 3d; at most 90d")
	command.Flags().StringVar(&monitor, "monitor", "", "the name of a program that may read only metrics and the status")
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
		Long: `Declare void every token of a user, operator, auditor or monitor, or every certificate of a front end or
a node, that was issued before now. New ones work at once; those of an identity provider after one
minute, because its clock may be ahead. Letter case does not matter, except after the colon
of a user ID.`,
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
						"demsctl: tokens of an identity provider count if they are issued at least one minute from now")
				}
			})(command, nil)
		},
	}
}

func revocationsCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:     "revocations",
		Short:   "List the revocations of tokens and certificates",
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
