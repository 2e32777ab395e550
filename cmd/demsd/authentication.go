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
	"dems/internal/signin"
)

// newVerifier returns the verifier for clients' tokens. The function cities returns the cluster's cities, and waits for
// them until its context is done if they are not known yet.
func (f *frontEndFlags) newVerifier(
	cities func(context.Context) (dems.Cities, bool), accountKeys *signin.Keys, logger *slog.Logger,
) (*access.Verifier, error) {
	now, cancel := context.WithCancel(context.Background())
	cancel() // with a cancelled context, cities returns immediately, so verifying a token never blocks
	return access.NewVerifier(access.VerifierConfig{
		Dir: f.pkiDir, IssuersFile: f.issuers, IssuersCAFile: f.issuersCAFile, Logger: logger,
		Cities: func() (dems.Cities, bool) { return cities(now) }, AccountKey: accountKeys.Reload,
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

// asOperator attaches an operator's token to every connection of server. A front end with --no-authentication needs
// this, because the nodes require a token even if its clients do not send one.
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
	inner := server.ConnContext // from rest.NewServer
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		token, _ := sign() // the same call succeeded above
		return access.WithBearer(inner(ctx, conn), token)
	}
	return nil
}
