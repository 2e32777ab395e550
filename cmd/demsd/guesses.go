package main

// guesses lists suggestions for commands that do not exist; see commandline.Suggest. Each key is the suggestion, and
// its value lists the words that users might type instead. commandline handles typing errors, subcommands of another
// command, and common synonyms (such as create for issue) without an entry here.
var guesses = map[string][]string{
	"dev, node or frontend":            {"start", "run", "serve", "server", "up"},
	"setup or dev":                     {"init", "install", "configure", "config", "create", "new"},
	"pki":                              {"cert", "certs", "certificate", "certificates", "keys", "tls"},
	"invite and join":                  {"add"},
	"health or demsctl cluster status": {"status", "info", "ping", "check", "cluster"},
	"demsctl snapshot save":            {"backup", "snapshot", "dump"},
	"demsctl cluster upgrade":          {"upgrade", "update"},
	"demsctl cluster remove":           {"leave", "remove"},
	"demsctl, which is the client":     {"event", "events", "book", "order", "ticket", "import", "export", "shell"},
}
