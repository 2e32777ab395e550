package signin

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/contact"
	"dems/internal/mail"
	"dems/internal/mail/message"
)

var (
	toronto = dems.City{'T', 'O', 'R'}
	home    = netip.MustParsePrefix("192.0.2.1/32")
	school  = netip.MustParsePrefix("192.0.2.2/32")
)

// networkNumber returns one of many networks.
func networkNumber(n int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), 32)
}

// site is the keys, the contacts and the mail server that some front ends share.
type site struct {
	t   *testing.T
	dir string
	log bytes.Buffer

	mu        sync.Mutex
	id        cluster.ID
	contacts  map[dems.UserID]cluster.Contact
	cutoffs   map[string]cluster.ProofCutoff // by address; nil at a level that has none
	index     uint64
	reads     int
	readTakes time.Duration
	isDown    bool
	health    mail.Health
	outcome   mail.Outcome
	sent      []*message.Message
}

type frontEnd struct {
	*Service
	verifier *access.Verifier
}

// run runs test in virtual time, with a site and one front end.
func run(t *testing.T, test func(s *site, f frontEnd)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, dir: t.TempDir(), id: cluster.ID{1}, contacts: map[dems.UserID]cluster.Contact{}, outcome: mail.Delivered}
		s.cutoffs = map[string]cluster.ProofCutoff{}
		s.must(access.CreateKey(s.dir, s.dir, "tokens"))
		s.must(WriteKey(s.dir, s.dir))
		test(s, s.startFrontEnd())
	})
}

func (s *site) startFrontEnd() frontEnd { return s.startFrontEndWith(s) }

func (s *site) startFrontEndWith(mailer Mailer, options ...func(*Config)) frontEnd {
	keys := &Keys{Dir: s.dir}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: s.dir, AccountKey: keys.Reload, Logger: slog.New(slog.DiscardHandler)})
	s.must(err)
	config := Config{
		Keys: keys, Cluster: s, Revocations: new(Revocations), Mailer: mailer, Budget: DefaultBudget,
		Logger: slog.New(slog.NewTextHandler(&s.log, nil)),
	}
	for _, option := range options {
		option(&config)
	}
	service := New(config)
	go service.Run(s.t.Context())
	return frontEnd{service, verifier}
}

func (f frontEnd) verify(token string) error {
	_, err := f.Guard(f.verifier.Verify)(token)
	return err
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) expect(what string, err error, want dems.Code) {
	s.t.Helper()
	if dems.CodeOf(err) != want {
		s.t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

func (s *site) expectProblems(f frontEnd, want ...cluster.ProblemCode) {
	s.t.Helper()
	var got []cluster.ProblemCode
	for _, problem := range f.Problems() {
		got = append(got, problem.Code)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the problems are %v, want %v", f.Problems(), want)
	}
}

func (s *site) address(text string) contact.Address {
	address, err := contact.ParseAddress(text)
	s.must(err)
	return address
}

func (s *site) locked(work func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	work()
}

func (s *site) ask(f frontEnd, address string, from netip.Prefix) error {
	_, err := f.Request(s.t.Context(), Visit{Address: s.address(address)}, from, nil)
	return err
}

func (s *site) check(f frontEnd, address contact.Address, code string, from netip.Prefix) error {
	_, err := f.CheckCode(s.t.Context(), address, code, from)
	return err
}

// request asks for a sign-in, and returns the message that is delivered, or nil.
func (s *site) request(f frontEnd, address string, from netip.Prefix) *message.Message {
	s.t.Helper()
	s.must(s.ask(f, address, from))
	if sent := s.takeMessages(); len(sent) > 0 {
		return sent[0]
	}
	return nil
}

func (s *site) takeMessages() (sent []*message.Message) {
	synctest.Wait()
	s.locked(func() { sent, s.sent = s.sent, nil })
	return sent
}

func linkIn(m *message.Message) string {
	return regexp.MustCompile(`\S+#sign-in=\S+`).FindString(m.Text)
}

// register creates an account, and returns it with a token.
func (s *site) register(f frontEnd, address string) (cluster.Contact, string) {
	s.t.Helper()
	accounts, err := f.Accounts(s.t.Context(), s.address(address), Choice{Name: "Ann Lee", City: toronto})
	s.must(err)
	token, _, err := f.Issue(s.t.Context(), accounts[0], Proof{Sent: time.Now(), spentFor: accounts[0].Customer}) // it spends nothing
	s.must(err)
	return accounts[0], token
}

func (s *site) ClusterID() (id cluster.ID, isKnown bool) {
	s.locked(func() { id = s.id })
	return id, true
}

func (s *site) FindContacts(_ context.Context, search cluster.ContactSearch) (found cluster.FoundContacts, _ error) {
	var pause time.Duration
	s.locked(func() { pause = s.readTakes })
	time.Sleep(pause)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	switch {
	case s.isDown:
		return found, &dems.Error{Code: dems.Unavailable}
	case len(search.Customers) > dems.MaxPage:
		return found, errors.New("too many customers")
	case search.Address != "":
		return cluster.FoundContacts{Contacts: s.accountsLocked(search.Address), Cutoff: s.cutoffs[search.Address]}, nil
	}
	for _, customer := range search.Customers {
		if stored, has := s.contacts[customer]; has {
			found.Contacts = append(found.Contacts, stored)
		}
	}
	return found, nil
}

func (s *site) accountsLocked(address string) (found []cluster.Contact) {
	for _, stored := range s.contacts {
		if stored.SignIn && stored.Address == address {
			found = append(found, stored)
		}
	}
	return found
}

func (s *site) Apply(_ context.Context, command dems.Command) error {
	if command.Op == dems.SpendProofs {
		return s.spendProofs(command)
	}

	var change cluster.ContactChange
	cluster.ContactChangeFields(cluster.NewReader(*command.Payload), &change)
	time.Sleep(time.Millisecond) // simultaneous attempts all read before the first one writes

	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.accountsLocked(change.Address)) > 0 {
		return &dems.Error{Code: dems.PreconditionFailed}
	}
	s.index++
	s.contacts[command.Customer] = cluster.Contact{
		Contact: dems.Contact{Customer: command.Customer, Name: change.Name, SignIn: true}, Address: change.Address, AddressIndex: s.index,
	}
	return nil
}

func (s *site) spendProofs(command dems.Command) error {
	use, err := cluster.Decode(*command.Payload, "use", cluster.ProofUseFields)
	s.must(err)

	s.mu.Lock()
	defer s.mu.Unlock()
	address := s.contacts[command.Customer].Address
	switch {
	case s.cutoffs == nil:
		return &dems.Error{Code: dems.UpgradeRequired}
	case s.cutoffs[address].At != use.Previous:
		return &dems.Error{Code: dems.PreconditionFailed}
	}
	s.cutoffs[address] = cluster.ProofCutoff{At: use.At, Previous: use.Previous, Customer: command.Customer}
	return nil
}

func (s *site) Site() message.Site { return message.Site{URL: "https://tickets.example.org"} }

func (s *site) Health() (health mail.Health) {
	s.locked(func() { health = s.health })
	return health
}

func (*site) Refusals() mail.Refusals { return mail.Refusals{} }

func (s *site) SendFunc(_ context.Context, _ mail.Priority, render func() *message.Message) mail.Result {
	msg := render()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outcome == mail.Delivered {
		s.sent = append(s.sent, msg)
	}
	return mail.Result{Outcome: s.outcome}
}
