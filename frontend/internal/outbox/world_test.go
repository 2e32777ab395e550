package outbox_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/internal/outbox"
	"dems/frontend/rest"
	"dems/internal/contact"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/test/fakecluster"
)

// promptly is the time within which a message reaches an idle mail server.
const promptly = 2 * time.Second

const boxOffice = "tickets@example.org"

// onceSettled is promptly for a message about an edit, which waits a minute for more edits.
const onceSettled = time.Minute + promptly

var (
	toronto = dems.City{'T', 'O', 'R'}
	manager = dems.UserID{City: toronto, Role: dems.Manager, Number: 1}
	inMay   = dems.Date{Month: 5, Day: 1} // virtual time begins on 1 January 2000
	inJune  = dems.Date{Month: 6, Day: 2}
	inJuly  = dems.Date{Month: 7, Day: 3}

	accepted      = mail.Result{Outcome: mail.Delivered}
	overQuota     = mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 550, Enhanced: "5.4.5"}
	unknownDomain = mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 450, Enhanced: "4.1.2"}
	noSuchUser    = mail.Result{Outcome: mail.BadAddress, Stage: mail.StageRecipient, Code: 550, Enhanced: "5.1.1"}
	serverDown    = mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageConnect}

	greylisted     = mail.Result{Outcome: mail.Refused, Stage: mail.StageRecipient, Code: 450, Enhanced: "4.2.0"}
	deferredAtData = mail.Result{Outcome: mail.Refused, Stage: mail.StageData, Code: 451, Enhanced: "4.3.0"}
	spam           = mail.Result{Outcome: mail.Refused, Stage: mail.StageData, Code: 554, Enhanced: "5.7.1"}
	unanswered     = mail.Result{Outcome: mail.ServerFailing, Stage: mail.StageData, Reason: "no reply"} // but the message arrives
)

type worldCluster interface {
	outbox.Cluster
	rest.Cluster
}

// world is a cluster with a mail server, in virtual time.
type world struct {
	*testing.T
	cluster worldCluster
	fake    *fakecluster.Cluster // nil with real nodes

	// These apply to the front ends that start afterwards.
	capacity  int     // how many messages may wait in the outbox; 0 for the default
	perMinute float64 // the limit on messages sent; 0 for none

	cannotReadFeed atomic.Bool

	mu       sync.Mutex
	rule     func(frontEnd, to string) mail.Result // the mail server's response; to is "" for a connection check
	inbox    []*message.Message
	attempts int
	// Messages whose subject begins with one of these take a second, or are rejected for their content.
	slowSubject, spamSubject string
}

func inWorld(t *testing.T, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newWorld(t)) })
}

// inLevel10 is inWorld for a cluster that hasn't been raised to level 11.
func inLevel10(t *testing.T, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newWorldAt(t, cluster.Level10)) })
}

func newWorld(t *testing.T) *world { return newWorldAt(t, cluster.MaxLevel) }

func newWorldAt(t *testing.T, level cluster.Level) *world {
	fake, err := fakecluster.NewCluster()
	w := &world{T: t, cluster: fake, fake: fake}
	w.must(err)
	w.change(cluster.Change{Kind: cluster.Raise, Level: level})
	w.open()
	return w
}

// open adds the events Gala and Talk, and the contacts of Ann and Bob.
func (w *world) open() {
	w.respond(accepted, everyAddress)
	w.do(addEvent("Gala", 2000), addEvent("Talk", 2), putContact("ann", "ann"), putContact("bob", "bob"))
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) change(change cluster.Change) cluster.Changed {
	w.Helper()
	changed, err := w.cluster.Change(w.Context(), change)
	w.must(err)
	return changed
}

// try executes command, by default as a manager. Unlike do, it tolerates a rejection.
func (w *world) try(command dems.Command) dems.Result {
	w.Helper()
	command.By, command.Time = cmp.Or(command.By, manager), time.Now()
	execute := w.cluster.Read
	if command.Op.Mutates() {
		execute = w.cluster.Do
	}
	reply, err := execute(w.Context(), command)
	w.must(err)
	return reply.Result
}

func (w *world) do(commands ...dems.Command) {
	w.Helper()
	for _, command := range commands {
		if code := w.try(command).Code; code != dems.OK {
			w.Fatalf("%s: %s", command.Op, code)
		}
	}
}

func (w *world) tickets(name, title string) []dems.Ticket {
	return w.try(commandFor(dems.GetBooking, name, title)).Tickets
}

// fillGala books a seat for each of count guests, whose addresses begin with "guest". They get no message about that.
func (w *world) fillGala(count int) {
	for i := range count {
		name := fmt.Sprint("guest", i)
		w.do(book(name, "Gala", 1), putContact(name, name))
	}
}

// everyAddress is the prefix that all addresses have.
const everyAddress = ""

// respond makes the mail server return result for the addresses that begin with prefix, and accept all others.
func (w *world) respond(result mail.Result, prefix string) {
	w.setRule(func(_, to string) mail.Result {
		if strings.HasPrefix(to, prefix) {
			return result
		}
		return accepted
	})
}

func (w *world) setRule(rule func(frontEnd, to string) mail.Result) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rule = rule
}

// receive lets some time pass, and empties the inbox.
func (w *world) receive(within time.Duration) (messages []*message.Message) {
	time.Sleep(within)
	w.mu.Lock()
	defer w.mu.Unlock()
	messages, w.inbox = w.inbox, nil
	return messages
}

// expect is receive for exactly the wanted messages, such as "ann: Your ticket: Gala", in any order.
func (w *world) expect(within time.Duration, want ...string) []*message.Message {
	w.Helper()
	messages := w.receive(within)
	var got []string
	for _, m := range messages {
		got = append(got, summaryOf(m))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.Fatalf("got %q, want %q", got, want)
	}
	return messages
}

// expectInOrder is like expect, but the order counts.
func (w *world) expectInOrder(within time.Duration, want ...string) []*message.Message {
	w.Helper()
	messages := w.expect(within, want...)
	for i, m := range messages {
		if summaryOf(m) != want[i] {
			w.Fatalf("message %d is %q, want the order %q", i+1, summaryOf(m), want)
		}
	}
	return messages
}

var dateInSubject = regexp.MustCompile(`, \d+ \w+ \d+$`)

func summaryOf(m *message.Message) string {
	withoutDate := dateInSubject.ReplaceAllString(m.Subject, "")
	return strings.TrimSuffix(m.To, "@example.org") + ": " + withoutDate
}

// expectNoMail lets some time pass, in which no message may arrive.
func (w *world) expectNoMail(within time.Duration) {
	w.Helper()
	w.expect(within)
}

// frontEnd is a running Outbox with its connections.
type frontEnd struct {
	*outbox.Outbox
	*link
	stop func()
}

// link connects a front end to the cluster and the mail server.
type link struct {
	outbox.Cluster
	w                           *world
	id                          string
	cannotWrite, losesResponses atomic.Bool
	isRolledBack                atomic.Bool // its server has proof of a rollback
	afterWrite                  atomic.Pointer[func(dems.Op)]
	reads                       atomic.Int32
}

func (l *link) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	l.reads.Add(1)
	return l.Cluster.ReadUnlogged(ctx, command)
}

func (l *link) Standing() frontend.Standing {
	standing := l.Cluster.Standing()
	standing.IsStopped = l.isRolledBack.Load()
	return standing
}

func (l *link) Do(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	if l.cannotWrite.Load() {
		return frontend.Reply{}, &dems.Error{Code: dems.Unavailable}
	}
	reply, err := l.Cluster.Do(ctx, command)
	if hook := l.afterWrite.Load(); hook != nil {
		(*hook)(command.Op)
	}
	if l.losesResponses.Load() {
		return frontend.Reply{}, &dems.Error{Code: dems.Indeterminate}
	}
	return reply, err
}

func (l *link) Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	if l.w.cannotReadFeed.Load() {
		return frontend.ChangePage{}, &dems.Error{Code: dems.Unavailable}
	}
	return l.Cluster.Changes(ctx, query)
}

func (l *link) Deliver(_ context.Context, m *message.Message) mail.Result {
	time.Sleep(10*time.Millisecond + l.w.delayOf(m))
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	l.w.attempts++
	result := l.w.rule(l.id, m.To)
	if l.w.spamSubject != "" && strings.HasPrefix(m.Subject, l.w.spamSubject) {
		result = spam
	}
	if result == accepted || result == unanswered {
		l.w.inbox = append(l.w.inbox, m)
	}
	return result
}

// delayOf returns how much longer than usual the mail server takes to respond to m.
func (w *world) delayOf(m *message.Message) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.slowSubject != "" && strings.HasPrefix(m.Subject, w.slowSubject) {
		return time.Second
	}
	return 0
}

func (l *link) Probe(context.Context) mail.Result {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	if result := l.w.rule(l.id, ""); result.Outcome == mail.ServerFailing && result != unanswered {
		return result
	}
	return accepted
}

func (*link) CloseIdle() {}

// start starts a front end. The first one becomes the sender.
func (w *world) start(id string) frontEnd {
	time.Sleep(time.Second) // so that earlier commands are in its past, and an earlier front end has become the sender
	return w.startNow(id)
}

// startNow is start without letting any time pass first.
func (w *world) startNow(id string) frontEnd {
	l, logger := &link{Cluster: w.cluster, w: w, id: id}, slog.New(slog.NewTextHandler(w.Output(), nil))
	site := message.Site{URL: "https://example.org", Address: boxOffice}
	mailer := mail.New(mail.Config{Transport: l, Site: site, PerMinute: w.perMinute, Logger: logger})
	o := outbox.New(outbox.Config{Cluster: l, Mailer: mailer, FrontEnd: id, Logger: logger, Capacity: w.capacity, HasSignIn: true})

	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() { mailer.Run(ctx) })
	running.Go(func() { o.Run(ctx) })
	w.Cleanup(running.Wait)
	return frontEnd{Outbox: o, link: l, stop: func() {
		cancel()
		running.Wait()
	}}
}

// startWithoutMail starts a front end that has no mail server.
func (w *world) startWithoutMail(id string) frontEnd {
	l := &link{Cluster: w.cluster, w: w, id: id}
	o := outbox.New(outbox.Config{Cluster: l, FrontEnd: id, Logger: slog.New(slog.NewTextHandler(w.Output(), nil)), Capacity: w.capacity})
	var running sync.WaitGroup
	running.Go(func() { o.Run(w.Context()) })
	w.Cleanup(running.Wait)
	return frontEnd{Outbox: o, link: l}
}

// kill stops f as a crash would, without the last write in which it hands over its work.
func (f frontEnd) kill() {
	f.cannotWrite.Store(true)
	f.stop()
}

func (f frontEnd) status() outbox.Status {
	status, err := f.Status(f.w.Context())
	f.w.must(err)
	return status
}

// untold returns all pages of the unsent messages about key.
func (f frontEnd) untold(key dems.EventKey) (all []outbox.Unsent) {
	for after := ""; ; {
		page, err := f.Unsent(f.w.Context(), key, after)
		f.w.must(err)
		all = append(all, page.Messages...)
		if after = page.Next; after == "" {
			return all
		}
	}
}

// expectProblem checks that the only problem has code and contains detail. With "", there must be none.
func (f frontEnd) expectProblem(code cluster.ProblemCode, detail string) {
	f.w.Helper()
	got := f.Problems()
	if code == "" && len(got) > 0 || code != "" && (len(got) != 1 || got[0].Code != code || !strings.Contains(got[0].Detail, detail)) {
		f.w.Errorf("got the problems %v, want %q with %q", got, code, detail)
	}
}

func (f frontEnd) expectNoProblem() {
	f.w.Helper()
	f.expectProblem("", "")
}

func guest(name string) dems.UserID {
	return dems.UserID{City: toronto, Role: dems.Customer, Name: name}
}

func event(title string) dems.EventKey {
	return dems.KeyOf("seminar", dems.EventID{City: toronto, Name: strings.ToLower(title)})
}

func putContact(name, mailbox string) dems.Command {
	command, _ := contact.Command(manager, dems.ContactWrite{Customer: guest(name), Email: mailbox + "@example.org"}, time.Now())
	return command
}

func addEvent(title string, capacity uint32) dems.Command {
	command := update(title, dems.Details{Title: title, Date: inMay, Venue: "Attic", SeatsPerCustomer: 9})
	command.Capacity = capacity
	return command
}

func update(title string, details dems.Details) dems.Command {
	return dems.Command{Op: dems.AddEvent, Event: event(title), Patch: dems.NewPatch(details)}
}

func remove(title string) dems.Command {
	return dems.Command{Op: dems.RemoveEvent, Event: event(title), Bookings: dems.CancelBookings}
}

// rebook removes the event from, and moves its guests to the event to.
func rebook(from, to string) dems.Command {
	return dems.Command{Op: dems.RemoveEvent, Event: event(from), To: event(to)}
}

func commandFor(op dems.Op, name, title string) dems.Command {
	return dems.Command{Op: op, Customer: guest(name), Event: event(title)}
}

func book(name, title string, seats uint32) dems.Command {
	command := commandFor(dems.BookEvent, name, title)
	command.Seats = seats
	return command
}

func swap(name, from, to string) dems.Command {
	return dems.Command{Op: dems.SwapEvent, Customer: guest(name), OldEvent: event(from), Event: event(to)}
}

// order books seats at each of the events.
func order(name string, seats uint32, titles ...string) dems.Command {
	var items []dems.Item
	for _, title := range titles {
		items = append(items, dems.Item{Event: event(title), Seats: seats})
	}
	return dems.Command{Op: dems.PutOrder, Customer: guest(name), Party: dems.Party{OrderID: "cart"}, Items: &items}
}

func cancelOrder(name string) dems.Command {
	return dems.Command{Op: dems.CancelOrder, Customer: guest(name), Party: dems.Party{OrderID: "cart"}}
}

// held makes command hold its seats for ten minutes, instead of booking them.
func held(command dems.Command) dems.Command {
	command.Seconds = 600
	return command
}

func onTicket(op dems.Op, number uint64) dems.Command {
	return dems.Command{Op: op, Party: dems.Party{Ticket: number}}
}

func transfer(number uint64, to string) dems.Command {
	command := onTicket(dems.ReplaceTicket, number)
	command.Customer = guest(to)
	return command
}

// note returns a letter to the guests of an event, with its own subject.
func note(title, subject string) dems.Command {
	command, _ := outbox.Letter{Subject: subject, Text: "Hello"}.Command(event(title))
	return command
}

// letterTo returns a manager's letter to the guests of an event. Its idempotency key is fixed, so a second one is a
// retry.
func letterTo(title string) dems.Command {
	command, _ := outbox.Letter{Subject: "Parking", Text: "Use the <north> gate."}.Command(event(title))
	command.Key = "once"
	return command
}
