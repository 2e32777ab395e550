package main

// guesses maps real commands to the nonexistent ones for which demsctl suggests them; see commandline.Suggest. Typos,
// commands of another group and common synonyms, such as create for add, need no entry.
var guesses = map[string][]string{
	"cluster status":           {"status", "health", "info", "ping", "node", "nodes", "members", "leader", "servers"},
	"snapshot save":            {"backup", "backups", "dump", "cluster backup"},
	"book":                     {"buy", "sell", "purchase", "reserve", "register"},
	"schedule":                 {"bookings", "tickets", "orders", "holds", "booking list", "order list", "ticket list"},
	"event list":               {"events", "search", "find", "browse", "list", "ls", "availability"},
	"event add":                {"create", "new", "add", "update", "edit"},
	"event remove":             {"delete", "rm"},
	"event bookings":           {"guests", "attendees", "event guests", "event attendees", "event tickets"},
	"cancel or order cancel":   {"refund", "unbook"},
	"swap":                     {"exchange", "rebook"},
	"check-in":                 {"scan", "admit", "door", "check-out", "checkout", "ticket scan", "ticket check-in"},
	"plan":                     {"hall", "halls", "seats", "seating", "venue"},
	"contact":                  {"customer", "customers", "erase", "forget"},
	"city":                     {"cities"},
	"waitlist join":            {"queue", "waitlist add"},
	"token":                    {"login", "signin", "auth", "user", "users"},
	"settings":                 {"config", "configure", "set", "limit"},
	"changes":                  {"feed", "watch", "follow", "webhook", "webhooks"},
	"ticket reseat":            {"ticket move"},
	"cluster add":              {"cluster join"},
	"demsd restore":            {"restore", "snapshot restore", "snapshot load", "cluster restore"},
	"demsd dev or demsd setup": {"start", "run", "serve", "dev", "init", "setup", "install", "cluster start", "cluster init"},
}
