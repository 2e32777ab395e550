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
	// With several front ends, one in every tlsRound attempts uses port 443 instead of port 80. The other front ends
	// that Config.FrontEnds counts may no longer exist, and this one may be alone behind a firewall that blocks port
	// 80.
	tlsRound = 4
	// maxFrontEnds caps the result of Config.FrontEnds, which can include front ends that no longer exist.
	maxFrontEnds = 5
	// registrationTime is how long front ends that start together may take to be counted by Config.FrontEnds.
	registrationTime = 5 * time.Second
)

// order obtains a certificate for a new private key. It also returns the key and the chain as PEM, for storing.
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

	// Tell the CA which certificate this order replaces, because Let's Encrypt exempts a renewal that follows its
	// advice from the rate limits. However, a CA rejects such an order if it no longer knows the old certificate, or
	// issued it to another account. So if the order is rejected, and neither a failed challenge nor a rate limit is the
	// reason, try again without that field.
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

// obtain places the order, and chooses the type of challenge. It prefers port 80, because there any front end can
// respond. Port 443 is the fallback for a single front end whose port 80 is blocked.
//
// A single front end tries both ports in one call. Several front ends share the account's limit on failed challenges,
// so each of them tries only one port per call; see tlsRound.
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
	isNotOffered := err != nil && strings.Contains(err.Error(), "no solvers available") // acmez has no error type for this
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

// explain prefixes err, the error of an order, with its likely cause, if that is known.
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
