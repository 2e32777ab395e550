//go:build linux && machine

package main

import (
	"io"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems/test/testpostgres"
)

// TestMain makes all tests use PostgreSQL.
func TestMain(m *testing.M) {
	var server *testpostgres.Server
	newDatabase = func(t *testing.T) string {
		if server == nil {
			server = testpostgres.Start(t)
		}
		return server.NewDatabase(t)
	}

	m.Run()
	if server != nil {
		server.Close()
	}
}

func TestPostgresSetUp(t *testing.T) {
	server, s := testpostgres.Start(t), newSite(t)
	t.Cleanup(server.Close)
	s.addEvent("TOR:sky", "王芳's Night Sky")
	s.sell(1, 2)

	t.Run("wrong password", func(t *testing.T) {
		target := server.NewDatabase(t)
		s.sync(target)
		before := dump(t, target)

		for _, flags := range [][]string{{}, {"--follow"}, {"--verify"}, {"--query", "select 1"}} {
			failed := s.start(append(flags, strings.Replace(target, testpostgres.Password, "hunter2", 1))...).expect(2, "28P01")
			if strings.Contains(failed.stderr.String(), "hunter2") {
				t.Errorf("the password is in %s", &failed.stderr)
			}
		}
		expectDump(t, target, before)
	})

	t.Run("missing database", func(t *testing.T) {
		s.start("--follow", server.NewDatabase(t)+"_typo").expect(2, "3D000")
	})

	t.Run("beside a shop's tables, without the right to create schemas", func(t *testing.T) {
		target := server.NewDatabase(t)
		edit(t, target, "create table public.tickets (note text); insert into public.tickets values ('mine')")
		name := target[strings.LastIndex(target, "/")+1:]
		server.Administer(t, "revoke create on database "+name+" from shop")
		s.start("--follow", target).expect(2, "42501")

		server.Administer(t, "grant create on database "+name+" to shop")
		edit(t, target, "create schema dems")
		server.Administer(t, "revoke create on database "+name+" from shop")
		s.sync(target)
		expectRows(t, target, "select note, (select count(*) from tickets) from public.tickets", "mine|2")
	})

	// Each of these is found although there is no change to copy, and the message has statements that cure it.
	for _, revoked := range []string{
		"all on schema dems", "select on dems.sync", "update on dems.sync", "insert on dems.events", "update on dems.tickets",
		"delete on dems.cart_items", "connect on database NAME", "temporary on database NAME",
	} {
		t.Run("without the right to "+revoked, func(t *testing.T) {
			target := server.NewDatabase(t)
			if !strings.HasPrefix(revoked, "temporary") { // a copy that has been checked needs no temporary tables
				s.sync(target)
			}
			owner := connect(t, target)
			owner.SetMaxOpenConns(1)
			_, err := owner.Exec("revoke " + strings.Replace(revoked, "NAME", path.Base(target), 1) + " from shop, public")
			must(t, err)

			failed := s.start(target).expect(2, "42501")
			_, cure, _ := strings.Cut(failed.stderr.String(), "to run: ")
			_, err = owner.Exec(cure)
			must(t, err)
			s.sync(target)
		})
	}

	t.Run("a server that is no database", func(t *testing.T) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		defer listener.Close()
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				_, _ = io.WriteString(conn, "SSH-2.0-OpenSSH_9.2\r\n") // the client may have gone
				_, _ = io.Copy(io.Discard, conn)
				conn.Close()
			}
		}()
		s.start("--follow", "postgres://shop@"+listener.Addr().String()+"/shop").expect(2, "PostgreSQL server")
	})

	t.Run("a changed password in the password file", func(t *testing.T) {
		target, file := server.NewDatabase(t), filepath.Join(t.TempDir(), "pgpass")
		server.Administer(t, "create role rotated login password 'first' in role shop")
		must(t, os.WriteFile(file, []byte("*:*:*:rotated:first\n"), 0o600))
		s.sync(target)
		follower := s.start("--follow", strings.Replace(target, "shop:"+testpostgres.Password, "rotated", 1)+"?passfile="+file)
		follower.awaitNote("up to date")

		must(t, os.WriteFile(file, []byte("*:*:*:rotated:second\n"), 0o600))
		server.Administer(t, "alter role rotated password 'second'")
		server.Administer(t, "select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = 'rotated'")
		synced := rows(t, target, "select synced_at from sync")
		follower.await("synced_at has advanced", func() bool { return !slices.Equal(synced, rows(t, target, "select synced_at from sync")) })

		server.Administer(t, "alter role rotated password 'third'")
		server.Administer(t, "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'rotated'")
		follower.expect(2, "28P01")
	})

	t.Run("TLS that the server lacks", func(t *testing.T) {
		s.start("--follow", server.NewDatabase(t)+"?sslmode=require").expect(2, "sslmode")
	})

	t.Run("a database that is being replicated", func(t *testing.T) {
		target := server.NewDatabase(t)
		server.Administer(t, "alter role shop superuser")
		edit(t, target, "create publication everything for all tables")
		server.Administer(t, "alter role shop nosuperuser")

		s.do(cart("TORC:1", "cart", "TOR:sky", "Adult"))
		s.sync(target)
		s.do(cart("TORC:1", "cart", "TOR:sky", "Adult", "Child"))
		s.sync("--verify", target)
	})

	t.Run("an encoding that lacks a letter", func(t *testing.T) {
		newSite(t).start(server.NewDatabase(t, "encoding LATIN1")).expect(2, "22P05", "UTF8") // before any title needs one
	})

	t.Run("server down", func(t *testing.T) {
		target := server.NewDatabase(t)
		server.Kill()
		s.start(target).expect(3, server.Address)

		follower := s.start("--follow", target)
		follower.awaitNote("keeps trying")
		server.Restart(t)
		follower.awaitNote("up to date")
		expectExport(t, target, s.export())
	})
}
