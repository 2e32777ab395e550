package accounts

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// atOnce is how many guests register at the same time.
	atOnce = 64
	// patience is how long one registration may take.
	patience = time.Minute
)

// Account is a guest who has signed in.
type Account struct {
	Customer string `json:"customerID"`
	Token    string `json:"token"`
}

// Register signs count new guests in at the front end with url, which must send its mail to m. It doesn't use their
// tokens, so the front end has cached nothing about them.
func (m *Mailbox) Register(ctx context.Context, url string, count int) ([]Account, error) {
	selfSigned := &tls.Config{InsecureSkipVerify: true}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: selfSigned, MaxIdleConnsPerHost: atOnce}}
	defer client.CloseIdleConnections()

	all, failures := make([]Account, count), make([]error, atOnce)
	var workers sync.WaitGroup
	for worker := range atOnce {
		workers.Go(func() {
			for number := worker; number < count && failures[worker] == nil; number += atOnce {
				all[number], failures[worker] = m.register(ctx, guest{client, url, number})
			}
		})
	}
	workers.Wait()
	return all, cmp.Or(failures...)
}

func (m *Mailbox) register(ctx context.Context, g guest) (account Account, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	address, codes := fmt.Sprintf("visitor-%d@example.org", g.number), make(chan string, 1)
	m.awaited.Store(address, codes)
	if err := g.post(ctx, "/v1/sign-ins", fmt.Sprintf(`{"email":%q}`, address), new(struct{})); err != nil {
		return account, err
	}

	select {
	case code := <-codes:
		body := fmt.Sprintf(`{"email":%q,"code":%q,"name":"Visitor %d","city":"TOR"}`, address, code, g.number)
		err = g.post(ctx, "/v1/account-tokens", body, &account)
	case <-ctx.Done():
		err = fmt.Errorf("wait for the code of %s: %w", address, ctx.Err())
	}
	return account, err
}

type guest struct {
	client *http.Client
	url    string
	number int
}

func (g guest) post(ctx context.Context, path, body string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Forwarded-For", fmt.Sprintf("2001:db8:%x::1", g.number)) // each guest is on their own network

	response, err := g.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s: %s", path, response.Status, content)
	}
	return cmp.Or(err, json.Unmarshal(content, into))
}
