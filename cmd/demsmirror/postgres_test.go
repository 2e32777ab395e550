//go:build linux && machine

package main

import (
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
		s.start(server.NewDatabase(t, "encoding LATIN1")).expect(2, "22P05")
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
