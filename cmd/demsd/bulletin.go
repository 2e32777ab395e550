package main

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/internal/signin"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/startcheck"
	"dems/transport"
)

const (
	// backupOverdueAfter is the hour between two backups, plus half an hour for taking one.
	backupOverdueAfter = 90 * time.Minute
	// logOverdueAfter is how long a change may wait until the continuous backup has saved and copied it.
	logOverdueAfter = 5 * time.Minute
	// logStartGrace lets the continuous backup catch up after the front end's start, because it could not read before.
	logStartGrace = 15 * time.Second
	// stampTolerance is how far a stamp may be in the future, as after a small correction of the clock.
	stampTolerance = time.Minute
	// failedSuffix is appended to --backup-stamp to get the file that the backup job touches after a failure.
	failedSuffix = ".failed"
	// expiryNotice is how long before its expiry a certificate for clients is reported as a problem. A regular renewal
	// happens earlier.
	expiryNotice = 21 * 24 * time.Hour
)

// serverWatch finds the problems of this server that the nodes cannot see: failing backups, expiring certificates and
// tokens, and files that would prevent a restart. The front end sends them to the nodes in a cluster.Bulletin, so that
// they appear in the cluster status.
type serverWatch struct {
	backupStamp  string // --backup-stamp; "" if the server takes no backups
	domain       string // the first name in --acme-domain, or ""
	isSpare      bool   // --spare
	started      time.Time
	certificates *certificates
	verifier     *access.Verifier // nil without authentication
	tokens       *endingTokens    // nil without authentication
	accounts     *signin.Service  // nil without authentication
	restart      *startcheck.Watch
}

// bulletin implements frontend.Config.Bulletin.
func (w *serverWatch) bulletin() cluster.Bulletin {
	// Only a server that is meant to stay takes backups or has a public domain. IsPermanent makes the cluster status
	// report it if such a front end stops.
	b := cluster.Bulletin{
		Problems: slices.Concat(w.restart.Problems(), w.backupProblems(), w.backupSpaceProblems(),
			w.certificateProblems()),
		IsPermanent: !w.isSpare && (w.backupStamp != "" || w.domain != ""),
	}
	if w.verifier != nil {
		b.TokenKeys = w.verifier.KeysDigest()
	}
	if w.tokens != nil {
		b.Problems = append(b.Problems, w.tokens.problems()...)
	}
	if w.accounts != nil {
		b.Problems = append(b.Problems, w.accounts.Problems()...)
	}
	if manager := w.certificates.managed; manager != nil {
		b.Domain, b.Account = w.domain, manager.Thumbprint()
	}
	return b
}

func (w *serverWatch) backupProblems() []cluster.Problem {
	if w.backupStamp == "" {
		return nil
	}

	succeeded := modTime(w.backupStamp)
	since, last := succeeded, "The last successful backup was at "+succeeded.UTC().Format(time.RFC3339)
	if succeeded.IsZero() {
		since, last = w.started, "None has ever succeeded"
		if tried := modTime(filepath.Dir(w.backupStamp)); !tried.IsZero() && tried.Before(since) {
			// The stamp's directory is created when the backup job first runs. Counting from its modification time
			// keeps a restart of the front end from hiding that backups are overdue.
			since = tried
		}
	}

	switch {
	case hasLastBackupFailed(succeeded, modTime(w.backupStamp+failedSuffix)):
		return []cluster.Problem{cluster.Problemf(cluster.BackupFailing,
			"The last backup on its server failed, or could not be copied. %s; see journalctl -u dems-backup there.", last)}
	case isInFuture(succeeded):
		return []cluster.Problem{cluster.Problemf(cluster.BackupOverdue,
			"%s, which is in the future, so its age is unknown. Check its server's clock, and run systemctl start dems-backup there.", last)}
	case time.Since(since) > backupOverdueAfter:
		return []cluster.Problem{cluster.Problemf(cluster.BackupOverdue,
			"The hourly backup on its server is overdue. %s; see systemctl status 'dems-backup.*' there.", last)}
	}
	return w.logProblems()
}

func isInFuture(stamp time.Time) bool { return time.Until(stamp) > stampTolerance }

// hasLastBackupFailed compares the times of the two stamps, which are zero if they are missing.
func hasLastBackupFailed(succeeded, failed time.Time) bool {
	// A stamp in the future was written before the clock was set back, so a recent one is newer.
	isRecent := func(stamp time.Time) bool { return !isInFuture(stamp) && time.Since(stamp) < backupOverdueAfter }
	switch {
	case isInFuture(succeeded) && isRecent(failed):
		return true
	case isInFuture(failed) && isRecent(succeeded):
		return false
	}
	return failed.After(succeeded)
}

// notes implements frontend.Config.Notes.
func (w *serverWatch) notes() []string {
	if !backupjob.IsUncopied(w.backupStamp) {
		return nil
	}
	return []string{"This server's backups are not copied to another machine, so they would be lost with it. Set " +
		"DEMSCTL_COPY; see docs/operating/backup-and-recovery.md."}
}

// logProblems reports a continuous backup that is behind. It uses the same code as for the hourly backup.
func (w *serverWatch) logProblems() []cluster.Problem {
	safeAt, isActive := backupjob.Progress(w.backupStamp)
	// A stamp in the future is left from a wrong clock. A continuous backup that works would have corrected it.
	if !isActive || time.Since(safeAt).Abs() < logOverdueAfter || time.Since(w.started) < logStartGrace {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.BackupOverdue, "The continuous backup on its server has not saved "+
		"and copied the changes since %s; see journalctl -u dems-backup-log there.", safeAt.UTC().Format(time.RFC3339))}
}

func (w *serverWatch) backupSpaceProblems() []cluster.Problem {
	sentence := backupjob.Shortage(w.backupStamp)
	if sentence == "" {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.BackupsShort, "%s Enlarge its server's disk, or move the backups "+
		"from before a restore elsewhere. demsctl event archive and demsctl history trim make backups smaller.", sentence)}
}

// modTime returns the modification time of the file at path, or the zero time if it is not available.
func modTime(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (w *serverWatch) certificateProblems() (problems []cluster.Problem) {
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	for _, each := range w.certificates.all {
		if credentials, ok := each.certificate.(*transport.Credentials); ok {
			problems = append(problems, credentials.Problems()...)
			continue
		}

		const advice = "Replace the files of --tls-cert and --tls-key"
		ends, notice := each.NotAfter(), expiryNotice
		if web, ok := each.certificate.(*webCertificate); ok {
			// Some certificates are valid for only a few days, and would always be within expiryNotice.
			notice = min(notice, ends.Sub(web.current.Load().Leaf.NotBefore)/4)
		}

		switch left, at := time.Until(ends), ends.UTC().Format(time.RFC3339); {
		case left < 0:
			add(cluster.CertificateExpired, "Its certificate for %s expired at %s. %s.", each.towards, at, advice)
		case left < notice:
			add(cluster.CertificateEnding, "Its certificate for %s expires at %s. %s.", each.towards, at, advice)
		}
	}

	if manager := w.certificates.managed; manager != nil {
		problems = append(problems, renewalProblems(manager.Problem(), manager.NotAfter(), manager.Lifetime())...)
	}
	return problems
}

// renewalProblems returns the problems of a certificate that is renewed automatically. failure is the error of the last
// attempt to renew it, or nil. A failure is reported as RenewalFailing, which raises no alarm, because the next attempt
// usually succeeds.
func renewalProblems(failure error, expires time.Time, lifetime time.Duration) (problems []cluster.Problem) {
	add := func(code cluster.ProblemCode, format string, arguments ...any) {
		problems = append(problems, cluster.Problemf(code, format, arguments...))
	}

	if failure != nil {
		add(cluster.RenewalFailing, "It could not get a new certificate for clients, and keeps trying: %v.", failure)
	}
	switch left := time.Until(expires); {
	case left <= 0:
		add(cluster.CertificateExpired, "It has no valid certificate for clients, so they cannot connect.")
	case left < min(expiryNotice, lifetime/4):
		add(cluster.CertificateEnding, "Its certificate for clients expires at %s, and should have been renewed by now.",
			expires.UTC().Format(time.RFC3339))
	}
	return problems
}
