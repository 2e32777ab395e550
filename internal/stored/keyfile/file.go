// Package keyfile reads and writes keys and certificates in PEM files. It starts no goroutine.
package keyfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"

	"dems/internal/program/input"
	"dems/internal/stored/durable"
)

// Write encodes key with encode, and writes it to path atomically. kind is the type of the PEM block.
func Write(path string, mode fs.FileMode, kind string, encode func(any) ([]byte, error), key any) error {
	data, err := encode(key)
	if err != nil {
		return err
	}
	return durable.Write(path, mode, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
}

// Read decodes the first PEM block of the file at path with parse. It fails unless the result has the type Key.
func Read[Key any](path string, parse func([]byte) (any, error)) (none Key, err error) {
	data, err := ReadPEM(path)
	if err != nil {
		return none, err
	}
	if block, _ := pem.Decode(data); block != nil {
		parsed, err := parse(block.Bytes)
		if key, ok := parsed.(Key); ok && err == nil {
			return key, nil
		}
	}
	return none, fmt.Errorf("%s does not contain the expected kind of key: an %T in PEM format", path, none)
}

// ReadCertificates reads a file of PEM certificates. There is at least one.
func ReadCertificates(path string) (all []*x509.Certificate, err error) {
	data, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	for len(all) == 0 || len(bytes.TrimSpace(data)) > 0 {
		block, rest := pem.Decode(data)
		if block == nil || block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("%s contains something other than PEM certificates", path)
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all, data = append(all, certificate), rest
	}
	return all, nil
}

// ReadPEM returns the text of a file as package pem needs it: in UTF-8, with line feeds, and
// without the space around lines that comes with pasting.
func ReadPEM(path string) ([]byte, error) {
	data, err := input.ReadFile(path)
	if err != nil {
		return nil, err
	}

	var text []byte
	for line := range bytes.Lines(data) {
		text = append(text, bytes.TrimFunc(line, input.IsSpace)...)
		text = append(text, '\n')
	}
	return text, nil
}
