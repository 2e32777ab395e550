package webhook

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"dems/internal/program/input"
)

const (
	// secretPrefix marks a secret of Standard Webhooks.
	secretPrefix = "whsec_"
	// maxSecretFileBytes is the size of the largest file of secrets.
	maxSecretFileBytes = 16 << 10
	// MinSecretBytes is the length of the shortest secret that Standard Webhooks recommends.
	MinSecretBytes = 24
)

const secretAdvice = "a secret is whsec_ followed by 24 to 64 random bytes in base64; to generate one, run: echo " +
	"whsec_$(openssl rand -base64 32)"

// ReadSecrets reads the signing secrets in the file at path. There is usually one, but several while a secret is being
// rotated. Errors never show the content of the file.
func ReadSecrets(path string) ([][]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		if strings.HasPrefix(path, secretPrefix) { // path is the secret itself, which err would reveal
			return nil, errors.New("specify a file that contains the secret, not the secret itself")
		}
		return nil, err
	}
	defer file.Close() // only read

	data, err := io.ReadAll(io.LimitReader(file, maxSecretFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxSecretFileBytes {
		return nil, fmt.Errorf("%s has more than %d bytes; %s", path, maxSecretFileBytes, secretAdvice)
	}

	secrets, err := parseSecrets(string(input.Decode(data)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return secrets, nil
}

// writtenSecret is a secret in base64, with the number of its first line.
type writtenSecret struct {
	line int
	text string
}

func parseSecrets(text string) ([][]byte, error) {
	written, err := splitSecrets(text)
	if err != nil {
		return nil, err
	}
	if len(written) == 0 {
		return nil, errors.New("it contains no secret; " + secretAdvice)
	}

	secrets := make([][]byte, len(written))
	for i, secret := range written {
		secrets[i], err = base64.RawStdEncoding.DecodeString(strings.TrimRight(secret.text, "="))
		if err != nil || len(secrets[i]) == 0 {
			return nil, fmt.Errorf("line %d is not a base64 secret; %s", secret.line, secretAdvice)
		}
	}
	return secrets, nil
}

// splitSecrets drops comments and prefixes, and joins the lines that openssl and base64 wrap.
func splitSecrets(text string) (secrets []writtenSecret, err error) {
	if strings.ContainsRune(text, 0) {
		return nil, errors.New("it contains NUL bytes, so it may be UTF-32, or UTF-16 without a byte order mark; save it as UTF-8")
	}

	wrapped := false
	for i, line := range strings.Split(strings.TrimSuffix(text, "\x1a"), "\n") {
		line = input.Unquote(line)
		if line == "" || line[0] == '#' {
			continue
		}

		encoded, marked := strings.CutPrefix(line, secretPrefix)
		switch {
		case marked || len(secrets) == 0:
			secrets = append(secrets, writtenSecret{line: i + 1, text: encoded})
		case wrapped:
			secrets[len(secrets)-1].text += encoded
		default:
			return nil, fmt.Errorf("line %d follows a secret, but does not begin another with %s", i+1, secretPrefix)
		}
		// openssl wraps its output at 64 characters and base64 at 76, so such a line may continue on the next.
		wrapped = len(encoded) == 64 || len(encoded) == 76
	}
	return secrets, nil
}
