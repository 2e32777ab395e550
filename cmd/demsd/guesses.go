package main

// guesses has what people mean by commands that demsd lacks; see commandline.Suggest. Mistyped names, the commands of
// another group and usual synonyms, such as create for issue, need no entry.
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
