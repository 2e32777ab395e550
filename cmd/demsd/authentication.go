package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"

	"dems"
	"dems/access"
)

// newVerifier returns the verifier of clients' tokens. Cities returns the cities, and waits for
// them until its context ends.
func (f *frontEndFlags) newVerifier(
	cities func(context.Context) (dems.Cities, bool), logger *slog.Logger,
) (*access.Verifier, error) {
	now, cancel := context.WithCancel(context.Background())
	cancel() // a token does not wait for the cities
	return access.NewVerifier(access.VerifierConfig{
		Dir: f.pkiDir, IssuersFile: f.issuers, IssuersCAFile: f.issuersCAFile, Logger: logger,
		Cities: func() (dems.Cities, bool) { return cities(now) },
	})
}

func loadOperatorSigner(pkiDir string) (*access.Signer, error) {
	signer, err := access.LoadSigner(filepath.Join(pkiDir, defaultTokenKey+".key"))
	if err != nil {
		return nil, fmt.Errorf("--no-authentication needs the token-signing key, because the nodes still require "+
			"tokens: %w", err)
	}
	return signer, nil
}

// asOperator makes a front end without authentication call the nodes with an operator's token,
// which they always demand.
func asOperator(server *http.Server, pkiDir string) error {
	signer, err := loadOperatorSigner(pkiDir)
	if err != nil {
		return err
	}
	sign := func() (string, error) {
		return signer.Sign(access.Identity{Role: access.Operator, Name: "anybody"}, dems.MaxTokenLifetime)
	}
	if _, err := sign(); err != nil {
		return err
	}
	server.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		token, _ := sign() // it has just succeeded
		return access.WithBearer(ctx, token)
	}
	return nil
}
