package main

import (
	"github.com/spf13/cobra"

	"dems/internal/program/commandline"
)

// organiseHelp groups the commands of root by who uses them, and adds the help topics.
func organiseHelp(root *cobra.Command) {
	commandline.Group(root, "customers and shops",
		"book", "booking", "cancel", "hold", "order", "release", "schedule", "swap", "ticket", "waitlist")
	commandline.Group(root, "managers and door staff",
		"check-in", "contact", "event", "export", "import", "log", "mail", "plan", "type")
	commandline.Group(root, "operators",
		"city", "cluster", "history", "incidents", "registry", "revocations", "revoke", "settings", "snapshot", "token")
	commandline.Group(root, "developers and testers", "bench", "changes", "drill", "fault", "shell")

	root.AddCommand(
		&cobra.Command{Use: "authentication", Short: "Use a token or the token-signing key", Long: authenticationHelp},
		&cobra.Command{Use: "environment", Short: "Set flags with environment variables or a configuration file", Long: environmentHelp},
		&cobra.Command{Use: "ids", Short: "Specify events and users", Long: idsHelp},
		&cobra.Command{Use: "exit-status", Short: "Interpret the exit status in a script", Long: exitStatusHelp},
	)
}

const authenticationHelp = `If the cluster requires authentication, set DEMS_TOKEN to a token, or DEMS_TOKEN_FILE to a file that
contains one. Alternatively, set DEMS_KEY to the path of the token-signing key, tokens.key, so that
demsctl can create its own tokens. Commands for events and bookings then run as the user that you
pass with --user. All other commands run as an operator, under your login name.`

const environmentHelp = `You can set any flag with an environment variable, such as DEMSCTL_LOG_DIR for --log-dir. For four
flags, you can also use a shorter variable name: DEMS_ENDPOINTS or DEMS_ENDPOINT for --endpoint,
DEMS_USER for --user, DEMS_CA_FILE for --ca-file, and DEMS_LOG_DIR for --log-dir. A flag overrides a
DEMSCTL_ variable, which in turn overrides a DEMS_ variable.

If you do not specify an endpoint, demsctl also reads these variables from a configuration file, but
the environment takes precedence. The file is /etc/dems/demsctl.conf, which demsd setup creates for
root. To use another file, set DEMS_CONFIG to its path. If the file sets DEMS_SOCKET to the path of
a Unix socket, demsctl tries the socket first, because it works without DNS or a certificate.

If an endpoint has no scheme, demsctl uses http for loopback addresses and https for all others.`

const idsHelp = `Where a command takes an EVENT, pass the event's type and ID, such as seminar/TORM100519 or
play/TOR:hamlet-0115. You can also pass the type and ID as two arguments, in either order.

A user ID consists of a three-letter city prefix, a letter for the role, and either four digits or a
colon followed by a name. For example, TORC2345 and TORC:48213 are customers, TORM2345 is a manager,
and TORD:gate-1 is a door scanner. TORS:webshop is an online shop, which can act for any customer by
passing --customer.

Event and user IDs that contain a colon are called custom IDs. All others are called short IDs. In a
user ID, the part after the colon is case-sensitive.`

const exitStatusHelp = `Exit status: 0 success
             1 the cluster rejected the request, or a drill failed
             2 invalid usage, or an I/O error (in a file, the output or a log in --log-dir)
             3 the cluster is unavailable or too busy (nothing was changed), or its nodes disagree
             4 the outcome is unknown: the request may or may not have been applied`
