package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"unicode"
)

func expectNoFiles(t *testing.T, directory string) {
	t.Helper()
	if entries, err := os.ReadDir(directory); err != nil || len(entries) > 0 {
		t.Errorf("the directory has %v: %v", entries, err)
	}
}

func TestTokens(t *testing.T) {
	s := newSite(t)
	s.addEvent("MTL:sky", "In another city")

	for _, token := range []string{"shop", "auditor", "operator"} {
		s.env["DEMS_TOKEN"] = token
		target := filepath.Join(t.TempDir(), "sales.db")
		s.sync(target)
		expectExport(t, target, s.export())
	}

	directory := t.TempDir()
	for token, cause := range map[string]string{
		"manager": "manager", "customer": "customer", "door": "door", "monitor": "monitor", "forged": "unauthenticated", "": "DEMS_TOKEN",
	} {
		s.env["DEMS_TOKEN"] = token
		s.start("--follow", filepath.Join(directory, "sales.db")).expect(1, cause)
	}
	expectNoFiles(t, directory)
}

// TestWrongUsage also checks that no mistake prints a password, or creates a file.
func TestWrongUsage(t *testing.T) {
	s, directory := newSite(t), t.TempDir()
	t.Chdir(directory)
	const url = "postgres://shop:hunter2@127.0.0.1:1/shop"

	for _, arguments := range [][]string{
		{}, {" "}, {"a.db", url}, {url, url}, {"--query", url}, {"--follow=" + url}, {"--timeout", url, "a.db"},
		{"--verify", "a.db"}, {"--resync", "a.db"}, {"--query", "select 1", "a.db"}, {"--query", "", "a.db"},
		{"--verify", "--follow", "a.db"}, {"--query", "select 1", "--follow", "a.db"}, {"."}, {"missing/a.db"},
		{"verify"}, {"SELECT * FROM tickets"}, {"--query", "a.db", "select 1"},
		{"mysql://shop:hunter2@127.0.0.1:1/shop"}, {"postgres:/shop:hunter2@127.0.0.1:1/shop"}, {"sqlite:///a.db"},
		{"jdbc:postgresql://127.0.0.1:1/shop?password=hunter2"}, {"postgres://shop:hunter2@127.0.0.1:port/shop"},
		{"postgres://shop:x@hunter2@127.0.0.1:1/shop"}, {"postgres://127.0.0.1:1/hunter2@127.0.0.1:1/shop"},
		{"postgres://127.0.0.1:1/shop?password=hunter2&sslmode=what"}, {"host=127.0.0.1 port=x password='hunter2"},
	} {
		if failed := s.start(arguments...).expect(2); strings.Contains(failed.stderr.String(), "hunter2") {
			t.Errorf("%q prints the password: %s", arguments, &failed.stderr)
		}
	}
	expectNoFiles(t, directory)
}

func TestUnreachableCluster(t *testing.T) {
	s, target := copiedSite(t)
	s.env["DEMS_ENDPOINTS"] = "127.0.0.1:1"
	s.start(target).expect(3, "unavailable")
	s.sync("--query", "select * from daily_sales", target)
	s.start("--follow", target).awaitNote("keeps trying")
}

func TestMistakenEndpoints(t *testing.T) {
	s, directory := newSite(t), t.TempDir()
	endpoint, target := s.env["DEMS_ENDPOINTS"], filepath.Join(directory, "sales.db")

	s.start("--endpoint", endpoint+"/v1", target).expect(3, "ends in /v1")
	s.start("--endpoint", endpoint+"/#events", target).expect(2, "leave out #")
	expectNoFiles(t, directory)
}

func TestDatabasesThatAreNoCopy(t *testing.T) {
	s := newSite(t)
	everyMode := func(target, cause string) {
		t.Helper()
		for _, flags := range [][]string{{}, {"--follow"}, {"--verify"}, {"--resync"}, {"--query", "select 1"}} {
			s.start(append(flags, target)...).expect(2, cause)
		}
	}

	for _, table := range []string{"tickets", "sync"} {
		target := newDatabase(t)
		if isPostgres(target) {
			edit(t, target, "create schema dems")
		}
		edit(t, target, "create table "+table+" (note text); insert into "+table+" values ('mine')")
		everyMode(target, "not a copy")
		expectRows(t, target, "select * from "+table, "mine")
	}

	_, newer := copiedSite(t)
	edit(t, newer, "update sync set schema_version = 2")
	before := dump(t, newer)
	everyMode(newer, "version 2")
	expectDump(t, newer, before)

	const content = "name,seats\nAnn,2\n"
	table := filepath.Join(t.TempDir(), "guests.csv")
	must(t, os.WriteFile(table, []byte(content), 0o600))
	everyMode(table, "not a copy")
	if after, err := os.ReadFile(table); string(after) != content {
		t.Errorf("the file has %q: %v", after, err)
	}
}

func TestSQLiteFile(t *testing.T) {
	s := newSite(t)
	s.env["DEMSMIRROR_DATABASE"] = filepath.Join(t.TempDir(), "50% of Zoë's #1 sales?.db")
	follower := s.start("--follow")
	follower.awaitNote("up to date")

	files, err := os.ReadDir(filepath.Dir(s.env["DEMSMIRROR_DATABASE"]))
	must(t, err)
	for _, file := range files {
		info, err := file.Info()
		must(t, err)
		if !strings.HasPrefix(file.Name(), filepath.Base(s.env["DEMSMIRROR_DATABASE"])) || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v", file.Name(), info.Mode())
		}
	}

	must(t, os.Remove(s.env["DEMSMIRROR_DATABASE"]))
	follower.expect(2, "deleted")
}

// TestAlteredTables expects the error at the start, although there is no change to copy.
func TestAlteredTables(t *testing.T) {
	for _, statement := range []string{"alter table tickets drop column place", "drop table cart_items"} {
		s, target := copiedSite(t)
		edit(t, target, statement)
		s.start(target).expect(2, "undo that")
	}
}

// TestBackupWhileFollowing copies the file of an idle follower, and runs the manual's statement for a backup.
func TestBackupWhileFollowing(t *testing.T) {
	s, directory := newSite(t), t.TempDir()
	target, copied, saved := filepath.Join(directory, "sales.db"), filepath.Join(directory, "copied.db"), filepath.Join(directory, "saved.db")
	s.addEvent("TOR:sky", "Night Sky")
	follower := s.start("--follow", target)
	follower.awaitNote("up to date")
	s.sell(1, 3)
	awaitTickets(follower, target, 3)

	edit(t, target, "vacuum into '"+saved+"'")
	expectDump(t, saved, dump(t, target))

	// A follower asks for a page only when it has finished the previous one. This one stays unanswered.
	isIdle, resume := make(chan struct{}), make(chan struct{})
	defer close(resume)
	s.beforePage.Store(new(sync.OnceFunc(func() {
		close(isIdle)
		<-resume
	})))
	<-isIdle

	// Reading the file in this process would release the follower's locks.
	must(t, exec.Command("sh", "-c", `cp "$0" "$1"`, target, copied).Run())
	expectDump(t, copied, dump(t, target))
}

func TestQuery(t *testing.T) {
	s, target := copiedSite(t)
	const title = `'); drop table "tickets"; -- $1 ?` + "\u202e"
	s.addEvent("TOR:odd", title)
	s.sync(target)
	expectRows(t, target, "select title from events where event_id = 'TOR:odd'", title)

	// DEMS allows no control characters in titles, but a user's own tables can have them.
	edit(t, target, "create table notes (note text); insert into notes values ('a\x1b[2Jb\tc\nd\re\u009b')")
	printed := s.sync("--query", `select title, note, null as "x`+"\x1b"+`", 2.5e15, date from events, notes order by id;`, target).stdout.String()
	isControl := func(r rune) bool { return r != '\n' && (unicode.IsControl(r) || r == '\u202e') }
	if strings.ContainsFunc(printed, isControl) || strings.Count(printed, "\n") != 3 || !strings.Contains(printed, " 2500000000000000  2031-05-10\n") {
		t.Errorf("the table is %q", printed)
	}

	before := dump(t, target)
	for _, query := range []string{
		"delete from tickets", "select 1; delete from tickets", "commit; delete from tickets", "pragma query_only = 0; delete from tickets",
		"selekt", "select nothing from tickets",
	} {
		s.start("--query", query, target).expect(2)
	}
	expectDump(t, target, before)
}

func TestOtherProgramsLinkNoDriver(t *testing.T) {
	drivers := regexp.MustCompile(`(?m)^(modernc\.org/sqlite|github\.com/jackc/pgx/v5)$`)
	for program, want := range map[string]int{"demsmirror": 2, "demsd": 0, "demsctl": 0} {
		packages, err := exec.Command("go", "list", "-deps", "dems/cmd/"+program).Output()
		must(t, err)
		if linked := drivers.FindAllString(string(packages), -1); len(linked) != want {
			t.Errorf("%s links %q", program, linked)
		}
	}
}
