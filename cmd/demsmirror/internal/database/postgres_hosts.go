package database

import (
	"cmp"
	"context"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
)

// postgresHost is one of the hosts in a URL, with the IP address at which it has accepted a connection.
type postgresHost struct {
	name, ip string
	port     uint16
}

// noteWorkingHost makes config, which is for one new connection, set p.working.
func (p *postgresServer) noteWorkingHost(config *pgconn.Config) {
	names, lookup := make(map[string]string), config.LookupFunc
	config.LookupFunc = func(ctx context.Context, name string) ([]string, error) {
		ips, err := lookup(ctx, name)
		for _, ip := range ips {
			names[ip] = cmp.Or(names[ip], name)
		}
		return ips, err
	}

	config.AfterConnect = func(_ context.Context, conn *pgconn.PgConn) error {
		var host *postgresHost // stays nil for a Unix socket
		if remote, ok := conn.Conn().RemoteAddr().(*net.TCPAddr); ok && names[remote.IP.String()] != "" {
			host = &postgresHost{name: names[remote.IP.String()], ip: remote.IP.String(), port: uint16(remote.Port)}
		}
		p.working.Store(host)
		return nil
	}
}

// preferWorkingHost makes config try p.working first. The driver otherwise keeps the order of the URL, and a dead machine
// there would use up the time that askActivity has.
func (p *postgresServer) preferWorkingHost(config *pgconn.Config) {
	working := p.working.Load()
	if working == nil {
		return
	}

	// A host can have two entries: with TLS and without.
	hosts := append([]*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}}, config.Fallbacks...)
	hosts = moveToFront(hosts, func(h *pgconn.FallbackConfig) bool { return h.Host == working.name && h.Port == working.port })
	config.Host = hosts[0].Host
	config.Port = hosts[0].Port
	config.TLSConfig = hosts[0].TLSConfig
	config.Fallbacks = hosts[1:]

	// One name can stand for several machines, too. It is still looked up, so that it can move to another one.
	lookup := config.LookupFunc
	config.LookupFunc = func(ctx context.Context, name string) ([]string, error) {
		ips, err := lookup(ctx, name)
		return moveToFront(ips, func(ip string) bool { return ip == working.ip }), err
	}
}

func moveToFront[T any](all []T, isPreferred func(T) bool) []T {
	var preferred, others []T
	for _, each := range all {
		if isPreferred(each) {
			preferred = append(preferred, each)
		} else {
			others = append(others, each)
		}
	}
	return append(preferred, others...)
}
