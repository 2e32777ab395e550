package trouble

import (
	"cmp"
	"slices"

	"dems/cluster"
)

// Urgency says how soon a problem raises the alarm. A greater Urgency raises it sooner.
type Urgency int

// The urgencies.
const (
	// Notice never raises the alarm. The problem is only a line in the status.
	Notice Urgency = iota
	// Degraded raises it once a server has been unhealthy for longer than a reboot takes.
	Degraded
	// Outage raises it once a front end has been unable to write for longer than an election takes.
	Outage
	// Immediate raises it without a delay. Waiting does not clear the problem, which endangers the data or future sales.
	Immediate
)

// Summaries complete the sentence "Tell whoever runs your servers that ...". They name no server.
const (
	twoClusters     = "two sets of servers may be selling the same seats"
	dataDamaged     = "data has been lost or damaged"
	serverDown      = "a server is down"
	serverRestarts  = "a server keeps restarting"
	serverFaulty    = "one server is faulty"
	quarantined     = "a faulty server is quarantined"
	versionsDiffer  = "the servers run different versions"
	cannotSell      = "a server cannot take bookings"
	serverFlaps     = "a server keeps going down"
	requestsFail    = "customers are getting errors"
	cannotRestart   = "a server would fail if it were restarted"
	diskFilling     = "a disk is filling up"
	memoryShort     = "a server is short of memory"
	backupsFailing  = "backups are not working"
	backupsShort    = "there is too little room for backups"
	tokenExpiring   = "a shop or a monitor needs a new token"
	notRenewed      = "a certificate is not being renewed"
	keysDiffer      = "the servers have different keys"
	cannotSignIn    = "guests cannot sign in"
	mailFailing     = "guests are not getting their email"
	mailPaused      = "email to guests is paused until they run demsctl mail start"
	budgetSpent     = "some guests get no sign-in email, because a daily budget is spent"
	duplicateID     = "two servers have the same name"
	twoServers      = "two servers are less safe than one or three"
	unknownProblems = "a newer server reports a problem"
)

// row describes one problem code.
type row struct {
	code    cluster.ProblemCode
	urgency Urgency
	summary string // "" for a Notice
}

// table has a row for every problem code, in the order in which Words reports them. Tests compare it with the constants of
// package cluster, with docs/reference/problems.md, with the OpenAPI document and with packaging/alerts.yml.
var table = []row{
	{cluster.TwoClusters, Immediate, twoClusters},
	{cluster.RolledBack, Immediate, dataDamaged},
	{cluster.SalesStopped, Immediate, dataDamaged},
	{cluster.HistoryLost, Immediate, dataDamaged},
	{cluster.BrokenState, Immediate, dataDamaged},
	{cluster.DataDeleted, Immediate, dataDamaged},

	{cluster.Stuck, Immediate, serverDown},
	{cluster.Survivor, Immediate, serverDown},
	{cluster.Unreachable, Degraded, serverDown},
	{cluster.Waiting, Degraded, serverDown},
	{cluster.CatchingUp, Degraded, serverDown},
	{cluster.NoProgress, Degraded, serverDown},
	{cluster.NoLeader, Degraded, serverDown},
	{cluster.NoVote, Degraded, serverDown},
	{cluster.CutOff, Degraded, serverDown},
	{cluster.InQuarantine, Degraded, quarantined}, // a drill ends the quarantine that it has caused
	{cluster.Restarting, Degraded, serverRestarts},
	{cluster.CrashLoop, Immediate, serverRestarts}, // the nodes have waited already
	{cluster.RepeatedOutages, Immediate, serverFlaps},
	{cluster.CannotWrite, Outage, cannotSell},
	{cluster.RequestsFailing, Immediate, requestsFail}, // the front end has waited already
	{cluster.CannotRestart, Degraded, cannotRestart},   // somebody may be copying a certificate

	{cluster.LowDisk, Immediate, diskFilling},
	{cluster.SnapshotsFailing, Immediate, diskFilling},
	{cluster.LowMemory, Immediate, memoryShort},
	{cluster.BackupFailing, Immediate, backupsFailing},
	{cluster.BackupOverdue, Immediate, backupsFailing},
	{cluster.BackupsShort, Immediate, backupsShort},
	{cluster.MailFailing, Immediate, mailFailing}, // the front end has waited already
	{cluster.MailPaused, Immediate, mailPaused},
	{cluster.SignInBudgetSpent, Immediate, budgetSpent},
	{cluster.TokenEnding, Immediate, tokenExpiring},
	{cluster.CertificateEnding, Immediate, notRenewed},
	{cluster.CertificateExpired, Immediate, notRenewed},
	{cluster.KeysDiffer, Degraded, keysDiffer},        // somebody may be copying a key to one server after another
	{cluster.DuplicateID, Degraded, duplicateID},      // a new process may overlap with the one that it replaces
	{cluster.AccountKeyStale, Degraded, cannotSignIn}, // somebody may be replacing the token-signing key
	{cluster.CannotJoin, Immediate, serverFaulty},
	{cluster.CannotLead, Immediate, serverFaulty},
	{cluster.WrongReads, Degraded, serverFaulty}, // the nodes may be about to replace it
	{cluster.VersionDiffers, Immediate, versionsDiffer},
	{cluster.TwoServers, Immediate, twoServers},

	{cluster.RenewalFailing, Notice, ""},  // CertificateEnding joins it when little time is left
	{cluster.CAExpiring, Notice, ""},      // it turns into CertificateEnding when little time is left
	{cluster.TokenExpired, Notice, ""},    // anybody who finds an old token can cause it
	{cluster.VisitorsLimited, Notice, ""}, // a rush is no alarm, and anybody can open connections
	{cluster.HistoryMissing, Notice, ""},
	{cluster.WorkFailed, Notice, ""},
	{cluster.SlowDisk, Notice, ""},
	{cluster.WrongClock, Notice, ""},
	{cluster.Deposed, Notice, ""},
	{cluster.ErasureFailing, Notice, ""}, // a full disk, its usual cause, raises the alarm itself
	{cluster.OldDataKept, Notice, ""},
}

// unknown is the row of a code from a newer server. Nothing says that such a problem is harmless.
var unknown = row{urgency: Immediate, summary: unknownProblems}

func rowOf(code cluster.ProblemCode) row {
	if at := slices.IndexFunc(table, func(r row) bool { return r.code == code }); at >= 0 {
		return table[at]
	}
	return unknown
}

// UrgencyOf returns how soon a problem with code raises the alarm.
func UrgencyOf(code cluster.ProblemCode) Urgency { return rowOf(code).urgency }

// Codes returns all problem codes that this version knows.
func Codes() []cluster.ProblemCode {
	codes := make([]cluster.ProblemCode, len(table))
	for i, r := range table {
		codes[i] = r.code
	}
	return codes
}

// ServerCodes returns the codes that a front end can report about itself, its server or the whole cluster.
func ServerCodes() []cluster.ProblemCode {
	ofBoth := []cluster.ProblemCode{
		cluster.CertificateExpired, cluster.CertificateEnding, cluster.CAExpiring, cluster.CannotRestart, cluster.KeysDiffer,
		cluster.WrongReads, cluster.VersionDiffers, cluster.RolledBack,
	}
	return slices.DeleteFunc(Codes(), func(code cluster.ProblemCode) bool {
		return slices.Contains(cluster.ProblemCodes(), code) && !slices.Contains(ofBoth, code)
	})
}

// MostUrgent returns at most limit of problems. If some have to be left out, those are the least urgent.
func MostUrgent(problems []cluster.Problem, limit int) []cluster.Problem {
	if len(problems) <= limit {
		return problems
	}
	byUrgency := func(a, b cluster.Problem) int { return cmp.Compare(UrgencyOf(b.Code), UrgencyOf(a.Code)) }
	return slices.SortedStableFunc(slices.Values(problems), byUrgency)[:limit]
}
