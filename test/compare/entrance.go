package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"dems/test/compare/internal/accounts"
	"dems/test/compare/internal/caller"
	"dems/test/internal/launch"
)

// entranceKinds are what serves TLS: one front end, three, or nginx before one.
var entranceKinds = []string{"one", "three", "nginx"}

// nginxConfig takes the address of nginx, that of the front end, and the limit on open files.
const nginxConfig = `daemon off; pid nginx.pid; error_log stderr; worker_processes auto; worker_rlimit_nofile %[3]d;
events { worker_connections %[3]d; }
http {
	access_log off;
	upstream dems { server %[2]s; keepalive 1024; }
	server {
		listen %[1]s ssl http2 reuseport backlog=4096;
		ssl_certificate web.crt; ssl_certificate_key web.key; ssl_protocols TLSv1.3;
		keepalive_requests 100000;
		location / {
			proxy_pass http://dems; proxy_http_version 1.1;
			proxy_set_header Connection ""; proxy_set_header Host $http_host;
		}
	}
}`

// entrance is the servers by which visitors reach a development cluster over TLS. The cluster's own front end stays idle.
type entrance struct {
	service            // with the front ends of the entrance
	addresses []string // that serve TLS
	proxies   []int    // process IDs
	started   []*launch.Process
	mailbox   *accounts.Mailbox // nil if the front ends send no mail
	wasKilled bool              // a process has run out of -memory
}

func (s *settings) setEntrances(list string) error {
	s.entrances = nil
	for kind := range strings.SplitSeq(list, ",") {
		kind = strings.TrimSpace(kind)
		if !slices.Contains(entranceKinds, kind) {
			return fmt.Errorf("%q is not one of %s", kind, strings.Join(entranceKinds, ", "))
		}
		s.entrances = append(s.entrances, kind)
	}
	return nil
}

// withEntrance runs an entrance while use runs.
func withEntrance(ctx context.Context, running service, kind string, sendsMail bool, use func(*entrance) error) (err error) {
	e := &entrance{service: running}
	e.frontEnd = nil
	if sendsMail {
		if e.mailbox, err = accounts.Listen(ctx); err != nil {
			return err
		}
		defer e.mailbox.Close()
	}
	defer func() { err = errors.Join(err, e.stop()) }()

	err = e.run(ctx, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=localhost", "-keyout", "web.key", "-out", "web.crt")
	if err != nil {
		return err
	}
	switch kind {
	case "one":
		err = e.addFrontEnd(ctx, true)
	case "three":
		err = errors.Join(e.addFrontEnd(ctx, true), e.addFrontEnd(ctx, true), e.addFrontEnd(ctx, true))
	default:
		err = e.addNginx(ctx)
	}
	if err != nil {
		log, _ := os.ReadFile(e.log()) // none if nothing has started
		return fmt.Errorf("%w\n%s", err, log)
	}
	return use(e)
}

func (e *entrance) addFrontEnd(ctx context.Context, hasTLS bool) error {
	var registry struct{ Nodes []struct{ Address string } }
	office := caller.NewConn(ctx, e.url)
	defer office.Close()
	if err := office.Ask(caller.Get("/v1/registry", e.signer.Token("TORM0001")), &registry); err != nil {
		return err
	}
	free, err := freeAddresses(1)
	if err != nil {
		return err
	}

	address, id := free[0], fmt.Sprint("web", len(e.frontEnd)+1)
	serve := []string{"frontend", "--id", id, "--listen", address, "--pki-dir", "pki"}
	await := []string{"health", "frontend", "--listen", address, "--wait", "1m"}
	for _, node := range registry.Nodes {
		serve = append(serve, "--nodes", node.Address)
	}
	if e.mailbox != nil {
		serve = append(append(serve, e.mailbox.Flags()...), "--url", "https://"+address)
	}
	if hasTLS {
		serve, await = append(serve, "--tls-cert", "web.crt", "--tls-key", "web.key"), append(await, "--tls-cert", "web.crt")
	}

	if err := e.run(ctx, e.demsd, "pki", "all", "--authority-dir", "pki", "--dir", "pki", "--nodes", "n1", "--frontends", id); err != nil {
		return err
	}
	pid, err := e.start(e.demsd, serve...)
	if err != nil {
		return err
	}
	e.frontEnd, e.addresses = append(e.frontEnd, pid), append(e.addresses, address)
	return e.run(ctx, e.demsd, await...)
}

func (e *entrance) addNginx(ctx context.Context) error {
	if err := e.addFrontEnd(ctx, false); err != nil {
		return err
	}
	var files syscall.Rlimit
	free, err := freeAddresses(1)
	if err := errors.Join(err, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)); err != nil {
		return err
	}
	address := free[0]
	config := fmt.Appendf(nil, nginxConfig, address, e.addresses[0], min(files.Max, 1<<16))
	if err := os.WriteFile(filepath.Join(e.dataDir, "nginx.conf"), config, 0o600); err != nil {
		return err
	}

	master, err := e.start("nginx", "-p", ".", "-c", "nginx.conf", "-e", "stderr")
	if err != nil {
		return fmt.Errorf("%w; install Debian's nginx-light, or leave it out of -entrances", err)
	}
	e.addresses = []string{address}
	if err := e.run(ctx, e.demsd, "health", "frontend", "--listen", address, "--tls-cert", "web.crt", "--wait", "20s"); err != nil {
		return err
	}

	workers, err := exec.CommandContext(ctx, "ps", "-o", "pid=", "--ppid", strconv.Itoa(master)).Output()
	for worker := range strings.FieldsSeq(string(workers)) {
		pid, _ := strconv.Atoi(worker) // ps prints numbers
		e.proxies = append(e.proxies, pid)
	}
	return err
}

// inspect notes the memory of the front ends, and how often they have lost sight of a node.
func (e *entrance) inspect(f figures) error {
	for _, pid := range e.frontEnd {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return err
		}
		peak, err := statusBytes(string(status), "VmHWM")
		if err != nil {
			return err
		}
		f[frontEndPeak] = max(f[frontEndPeak], float64(peak>>20))
	}

	log, err := os.ReadFile(e.log())
	f[nodesMissed] = float64(bytes.Count(log, []byte("reachable=false")))
	return err
}

func (e *entrance) log() string { return filepath.Join(e.dataDir, "entrance.log") }

// run runs a program in the cluster's folder, to its end.
func (e *entrance) run(ctx context.Context, program string, args ...string) error {
	command := exec.CommandContext(ctx, program, args...)
	command.Dir = e.dataDir
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, args[0], err, output)
	}
	return nil
}

// start starts a server in the cluster's folder.
func (e *entrance) start(program string, args ...string) (pid int, err error) {
	command := e.group.command(program, args...)
	command.Dir, command.SysProcAttr = e.dataDir, launch.EndedBy(syscall.SIGTERM) // nginx has to end its workers
	server, err := launch.Logged(command, e.log())
	if err != nil {
		return 0, err
	}
	e.started = append(e.started, server)
	return command.Process.Pid, nil
}

func (e *entrance) stop() (err error) {
	for _, server := range slices.Backward(e.started) {
		if e.wasKilled && server.HasEnded() {
			continue // the table reports it
		}
		err = errors.Join(err, server.Stop())
	}
	return err
}
