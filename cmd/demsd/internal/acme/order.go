package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	protocol "github.com/mholt/acmez/v3/acme"

	"dems/internal/wait"
)

const (
	orderTimeout = 5 * time.Minute
	// Among several front ends, one round in tlsRound tries port 443. The others may be gone for good.
	tlsRound = 4
	// maxFrontEnds bounds their count, which includes such former ones.
	maxFrontEnds = 5
	// registrationTime is how long front ends that start together may take to appear in that count.
	registrationTime = 5 * time.Second
)

// order gets a certificate for a new key. It also returns both as PEM.
func (m *Manager) order(ctx context.Context) (*tls.Certificate, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	m.transport.retryAfter.Store(0)

	account, err := m.liveAccount(ctx)
	if err != nil {
		return nil, nil, err
	}
	request, key, err := newRequest(m.config.Domains)
	if err != nil {
		return nil, nil, err
	}
	wanted, err := acmez.OrderParametersFromCSR(account, request)
	if err != nil {
		return nil, nil, err
	}

	// Let's Encrypt exempts an advised renewal from its limits. But an authority refuses to replace a certificate
	// that it has forgotten, or issued to another account.
	if m.advice.HasWindow() {
		wanted.Replaces = m.current.Load().Leaf
	}
	chains, err := m.obtain(ctx, wanted)
	_, refused := errors.AsType[protocol.Problem](err)
	if refused && wanted.Replaces != nil && failedDomain(err) == "" && m.transport.retryAfter.Load() == 0 {
		wanted.Replaces = nil
		chains, err = m.obtain(ctx, wanted)
	}
	if err != nil {
		return nil, nil, err
	}
	if len(chains) == 0 {
		return nil, nil, errors.New("the certificate authority sent no certificate")
	}

	issued, err := tls.X509KeyPair(chains[0].ChainPEM, key)
	return &issued, append(key, chains[0].ChainPEM...), err
}

// obtain tries port 80 first, because there any front end can answer. Port 443 is for a sole one behind a firewall.
// Several front ends share a limit on failed challenges, so each of them tries only one port in a round.
func (m *Manager) obtain(ctx context.Context, wanted acmez.OrderParameters) ([]protocol.Certificate, error) {
	try := func(challenge string, solver acmez.Solver) ([]protocol.Certificate, error) {
		client := acmez.Client{Client: m.client, ChallengeSolvers: map[string]acmez.Solver{challenge: solver}}
		return client.ObtainCertificate(ctx, wanted)
	}
	if !m.config.HasHTTP {
		return try(protocol.ChallengeTypeTLSALPN01, &m.solver)
	}
	if m.failures == tlsRound-1 {
		m.failures = 0
		return try(protocol.ChallengeTypeTLSALPN01, &m.solver)
	}

	chains, err := try(protocol.ChallengeTypeHTTP01, httpSolver{})
	isNotOffered := err != nil && strings.Contains(err.Error(), "no solvers available") // acmez has no type for it
	if isNotOffered {
		return try(protocol.ChallengeTypeTLSALPN01, &m.solver)
	}
	if failedDomain(err) == "" {
		return chains, err
	}

	if !m.isAlone(ctx) {
		m.failures++
	} else if chains, err := try(protocol.ChallengeTypeTLSALPN01, &m.solver); err == nil {
		return chains, nil
	}
	return nil, err
}

// isAlone reports whether no other front end shares the account. Front ends that start together may not have registered
// yet, so it counts a second time before it says yes.
func (m *Manager) isAlone(ctx context.Context) bool {
	if m.config.FrontEnds == nil {
		return true
	}
	return m.frontEnds(ctx) == 1 && wait.For(ctx, m.recountAfter) && m.frontEnds(ctx) == 1
}

// frontEnds returns how many front ends share the account, at least this one.
func (m *Manager) frontEnds(ctx context.Context) int {
	if m.config.FrontEnds == nil {
		return 1
	}
	return min(max(m.config.FrontEnds(ctx), 1), maxFrontEnds)
}

// failedDomain returns the domain whose challenge has failed, or "" if err is of another kind.
func failedDomain(err error) string {
	problem, _ := errors.AsType[protocol.Problem](err)
	authorization, _ := problem.Resource.(protocol.Authorization)
	return authorization.Identifier.Value
}

// explain puts the likely cause before the error of an order.
func (m *Manager) explain(err error) error {
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%s is not trusted; a private certificate "+
			"authority needs --acme-ca: %w", m.config.Directory, err)
	}

	problem, _ := errors.AsType[protocol.Problem](err)
	if domain := failedDomain(err); domain != "" && problem.Type != protocol.ProblemTypeCAA {
		return fmt.Errorf("the certificate authority cannot reach this server at %s; check that each of the "+
			"domain's A and AAAA records in DNS points to a running server, and that ports 80 and 443 are open: %w", domain, problem)
	}
	return err
}
