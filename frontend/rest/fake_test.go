package rest

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/mail"
	"dems/internal/mail/message"
	"dems/test/draw"
)

// restFake is a cluster whose results the test decides. Each function field that is set replaces the default result of
// a method. With the zero restFake, every operation succeeds.
//
// The default results are arbitrary, but tests expect them: every log index and first ticket number is 812, and 2 of 3
// nodes agree.
type restFake struct {
	citiesUnknown bool // Cities blocks, as it does when a front end has just started
	registry      func(context.Context) (cluster.Registry, error)
	status        cluster.Status
	transfer      func(context.Context, cluster.NodeID) error
	cityLog       func(context.Context, dems.City, uint64) (cluster.CityLogPage, error)
	incident      func(context.Context, uint64) ([]cluster.Incident, error)
	replace       func(context.Context, cluster.NodeID) error
	inject        func(context.Context, cluster.NodeID, cluster.Fault) error
	end           func(context.Context) error
	backup        func(context.Context, func(frontend.Backup) (io.Writer, error)) error
	votes         func(context.Context, func(frontend.Votes) error) error
	change        func(cluster.Change) (cluster.Changed, error)
	checks        []frontend.Check
	revocations   []cluster.Revocation
	answer        func(context.Context, dems.Command) (frontend.Reply, error) // for Do and Read

	observer func(canWrite bool) []cluster.Problem

	mu       sync.Mutex
	commands []dems.Command // that reached Do or Read
	calls    []string       // methods that were called, except those that a front end also calls on its own
}

func (f *restFake) called(method string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, method)
}

func (f *restFake) calledMethods() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]string(nil), f.calls...)
}

func (f *restFake) command(t *testing.T) dems.Command {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.commands) != 1 {
		t.Fatalf("%d commands reached the cluster, want 1", len(f.commands))
	}
	return f.commands[0]
}

func (f *restFake) Cities(ctx context.Context) (dems.Cities, bool) {
	if f.citiesUnknown {
		<-ctx.Done()
	}
	return dems.DefaultCities(), !f.citiesUnknown
}

func (f *restFake) operate(ctx context.Context, method string, command dems.Command) (frontend.Reply, error) {
	f.called(method)
	f.mu.Lock()
	f.commands = append(f.commands, command)
	f.mu.Unlock()
	if f.answer != nil {
		return f.answer(ctx, command)
	}
	return agreed(command), nil
}

func (f *restFake) Do(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	return f.operate(ctx, "Do", command)
}

func (f *restFake) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	return f.operate(ctx, "Read", command)
}

// DoSome executes only the first command.
func (f *restFake) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	return doOne(ctx, f, commands[0])
}

// doOne executes command on c, and returns its result as DoSome does.
func doOne(ctx context.Context, c executor, command dems.Command) (frontend.Replies, error) {
	do := c.Read
	if command.Op.Mutates() {
		do = c.Do
	}

	reply, err := do(ctx, command)
	if err != nil {
		return frontend.Replies{}, err
	}
	return frontend.Replies{Results: []dems.Result{reply.Result}, Sequence: reply.Sequence, Agreeing: reply.Agreeing, Asked: reply.Asked}, nil
}

func (f *restFake) ReadSchedule(ctx context.Context, command dems.Command, _ dems.EventKey, _ int) (frontend.Reply, error) {
	return f.operate(ctx, "ReadSchedule", command)
}

// Peek fails, so every rejection has its plain advice.
func (f *restFake) Peek(context.Context, dems.Command) (dems.Result, error) {
	return dems.Result{}, &dems.Error{Code: dems.Unavailable}
}

func (f *restFake) Browse(_ context.Context, browse dems.Browse) (frontend.Reply, error) {
	f.called("Browse")
	if browse.Subject != dems.BrowseEvents {
		result := dems.Result{Plans: []dems.Plan{{ID: "TOR:main", Places: 3}}, Map: &dems.PlaceMap{Plan: "TOR:main", State: ".x#"}}
		return frontend.Reply{Result: result, Sequence: 812, Agreeing: 2, Asked: 3}, nil
	}
	events := []dems.EventView{{Key: seminar, Capacity: 3, Booked: 1}, {Key: conference, Capacity: 2}}
	return frontend.Reply{Result: dems.Result{Sequence: 812, Events: events}, Sequence: 812, Agreeing: 2, Asked: 3}, nil
}

func (f *restFake) SearchTickets(context.Context, cluster.TicketSearch) (frontend.Reply, error) {
	f.called("SearchTickets")
	found := []dems.Ticket{{Number: 812, Event: seminar, OrderID: "order-1041"}}
	return frontend.Reply{Result: dems.Result{Tickets: found}, Sequence: 812, Agreeing: 2, Asked: 3}, nil
}

func (f *restFake) Contacts(context.Context, cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error) {
	f.called("Contacts")
	customer, _ := dems.ParseUserID("MTLC0001")
	found := []cluster.Contact{{Contact: dems.Contact{Customer: customer, Name: "Zoë Côté", Revision: 7}}}
	return cluster.FoundContacts{Contacts: found}, frontend.Reply{Sequence: 812, Agreeing: 2, Asked: 3}, nil
}

func (f *restFake) Outbox(context.Context, cluster.OutboxSearch) (cluster.OutboxView, error) {
	f.called("Outbox")
	return cluster.OutboxView{Head: cluster.OutboxHead{Mode: cluster.OutboxRunning}}, nil
}

func (f *restFake) Guests(context.Context, cluster.GuestSearch) (cluster.GuestPage, error) {
	f.called("Guests")
	return cluster.GuestPage{}, nil
}

// ReadUnlogged finds an event that has not finished.
func (f *restFake) ReadUnlogged(_ context.Context, command dems.Command) (dems.Result, error) {
	f.called("ReadUnlogged")
	details := dems.Details{EndDate: dems.Date{Year: 99, Month: 12, Day: 31}} // 2099
	return dems.Result{Event: dems.EventView{Key: command.Event, Details: &details}}, nil
}

// acceptingTransport is a mail server that accepts every message.
type acceptingTransport struct{ mail.Transport }

func (acceptingTransport) Deliver(context.Context, *message.Message) mail.Result {
	return mail.Result{Outcome: mail.Delivered}
}

func (f *restFake) DoorList(context.Context, dems.EventKey) (cluster.DoorList, frontend.Reply, error) {
	f.called("DoorList")
	listed := []dems.DoorTicket{{Number: 812, Place: "Stalls/A/7"}}
	return cluster.DoorList{Version: 800, Tickets: listed}, frontend.Reply{Sequence: 812, Agreeing: 2, Asked: 3}, nil
}

func (f *restFake) Registry(ctx context.Context) (cluster.Registry, error) {
	f.called("Registry")
	if f.registry != nil {
		return f.registry(ctx)
	}
	return cluster.Registry{Cities: dems.DefaultCities()}, nil
}

func (f *restFake) Status(context.Context) cluster.Status {
	f.called("Status")
	status := f.status
	cannotWrite := func(f cluster.FrontEndView) bool { return f.Problems.Has(cluster.CannotWrite) }
	observed := f.observer(!slices.ContainsFunc(status.FrontEnds, cannotWrite))
	status.Problems = cluster.NewProblems(append(status.Problems.All(), observed...)...)
	return status
}

func (f *restFake) Observe(observer func(canWrite bool) []cluster.Problem) { f.observer = observer }

func (f *restFake) Standing() frontend.Standing {
	return frontend.Standing{Level: cluster.Floor, InTouch: true}
}

func (f *restFake) LogIndex() uint64 { return 0 }

// Catalogue returns the built-in types and the default settings.
func (f *restFake) Catalogue(context.Context) (dems.Catalogue, error) {
	catalogue := dems.Catalogue{Settings: dems.DefaultSettings()}
	for _, eventType := range dems.EventTypes {
		catalogue.Types = append(catalogue.Types, dems.NamedType{Name: eventType.String()})
	}
	return catalogue, nil
}

func (f *restFake) Transfer(ctx context.Context, to cluster.NodeID) error {
	f.called("Transfer")
	if f.transfer != nil {
		return f.transfer(ctx, to)
	}
	return nil
}

func (f *restFake) CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error) {
	f.called("CityLog")
	if f.cityLog != nil {
		return f.cityLog(ctx, city, first)
	}
	return cluster.CityLogPage{First: first, Total: first + 1, Records: []byte(`{"op":"bookEvent"}` + "\n")}, nil
}

func (f *restFake) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	f.called("Incidents")
	if f.incident != nil {
		return f.incident(ctx, from)
	}
	return nil, nil
}

func (f *restFake) Replace(ctx context.Context, id cluster.NodeID) error {
	f.called("Replace")
	if f.replace != nil {
		return f.replace(ctx, id)
	}
	return nil
}

func (f *restFake) Change(_ context.Context, change cluster.Change) (cluster.Changed, error) {
	f.called("Change")
	if f.change != nil {
		return f.change(change)
	}
	return cluster.Changed{Index: 812}, nil
}

func (f *restFake) FreshCities(context.Context) (dems.Cities, error) {
	return dems.DefaultCities(), nil
}

func (f *restFake) Revocations(context.Context) ([]cluster.Revocation, error) {
	f.called("Revocations")
	return f.revocations, nil
}

func (f *restFake) Revoke(_ context.Context, revocation cluster.Revocation) (uint64, error) {
	f.called("Revoke")
	f.revocations = append(f.revocations, revocation)
	return 812, nil
}

func (f *restFake) Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error {
	f.called("Inject")
	if f.inject != nil {
		return f.inject(ctx, id, fault)
	}
	return nil
}

func (f *restFake) EndFaults(ctx context.Context) error {
	f.called("EndFaults")
	if f.end != nil {
		return f.end(ctx)
	}
	return nil
}

func (f *restFake) Votes(ctx context.Context, show func(frontend.Votes) error) error {
	f.called("Votes")
	if f.votes != nil {
		return f.votes(ctx, show)
	}
	right := frontend.NodeVote{Answer: "Booked", Results: cluster.Digest{1}, State: cluster.Digest{2}}
	return show(frontend.Votes{Sequence: 812, Op: dems.BookEvent, By: montrealer, Answer: "Booked", Nodes: map[cluster.NodeID]frontend.NodeVote{"n1": right}})
}

func (f *restFake) Backup(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
	f.called("Backup")
	if f.backup != nil {
		return f.backup(ctx, begin)
	}
	to, err := begin(frontend.Backup{ID: cluster.BackupID{Index: 812, Digest: cluster.Digest{0xab}}, Node: "n2", Agreeing: 2, Asked: 3})
	if err != nil {
		return err
	}
	_, err = to.Write([]byte("DEMSBACK"))
	return err
}

func (f *restFake) BackupState(_ context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
	f.called("BackupState")
	to, err := begin(frontend.Backup{ID: cluster.BackupID{Index: 812}, Node: "n2", Agreeing: 2, Asked: 3})
	if err != nil {
		return err
	}
	_, err = to.Write([]byte("state"))
	return err
}

func (f *restFake) Checks(context.Context) []frontend.Check {
	f.called("Checks")
	return f.checks
}

// agreed returns a successful reply to command, on which a majority of the nodes agree.
func agreed(command dems.Command) frontend.Reply {
	event := dems.EventView{Key: command.Event, Capacity: 3, Booked: 1}
	holds := []dems.Hold{{Customer: montrealer, Event: command.Event, Expires: restTime}}
	waits := []dems.Wait{{Customer: montrealer, Event: command.Event, Position: 1}}
	result := dems.Result{}
	switch command.Op {
	case dems.AddEvent:
		result.Outcome = dems.Created
		result.Event = dems.EventView{Key: command.Event, Capacity: max(command.Capacity, 1)}
	case dems.PutContact:
		result.Outcome = dems.Created
	case dems.EraseContact:
		result.Outcome = dems.Erased
	case dems.RemoveEvent:
		result.Outcome, result.Event = dems.Removed, event
	case dems.ListEventAvailability:
		result.Type, result.TypeName = command.Event.Type, command.Event.TypeName
	case dems.BookEvent:
		result.Outcome, result.Booking, result.Customer = dems.Booked, command.Event, command.Customer
		if command.Seats != 0 {
			result.Party = dems.Party{Seats: command.Seats, Category: command.Category, Ticket: 812}
		}
	case dems.GetBookingSchedule:
		result.Customer = command.Customer
	case dems.CancelEvent:
		result.Outcome, result.Booking, result.Customer = dems.Cancelled, command.Event, command.Customer
		if result.Booking.Type == 0 {
			result.Booking.Type = dems.Seminar
		}
	case dems.SwapEvent:
		result.Outcome, result.Booking, result.Customer = dems.Swapped, command.Event, command.Customer
		result.Old = command.OldEvent
	case dems.GetBooking:
		result.Booking, result.Customer = seminar, command.Customer
	case dems.GetEvent, dems.ListBookings, dems.PreviewRemoval:
		result.Event = event
	case dems.HoldSeat:
		result.Outcome, result.Holds = dems.Held, holds
	case dems.ReleaseHold:
		result.Outcome, result.Holds = dems.Released, holds
	case dems.JoinWaitlist:
		result.Outcome, result.Waits = dems.Waiting, waits
	case dems.LeaveWaitlist:
		result.Outcome, result.Waits = dems.Left, waits
	case dems.PutOrder:
		result.Outcome, result.Order, result.New = dems.Booked, bookedOrder(&command), true
	case dems.GetOrder:
		result.Order = bookedOrder(&command)
	case dems.CancelOrder:
		result.Outcome = dems.Released
		result.Order = &dems.Order{ID: command.OrderID, Customer: command.Customer, State: dems.Released}
	case dems.PutPlan:
		result.Outcome, result.Plans = dems.Created, []dems.Plan{{ID: command.Plan.ID, Places: 3}}
	case dems.RemovePlan:
		result.Outcome, result.Plans = dems.Removed, []dems.Plan{{ID: command.Plan.ID, Places: 3}}
	case dems.CancelTicket, dems.CheckIn, dems.UndoCheckIn, dems.GetTicket, dems.ReplaceTicket, dems.CheckOut, dems.ReseatTicket,
		dems.SetTicketType:
		result.Outcome = map[dems.Op]dems.Outcome{
			dems.CancelTicket: dems.Cancelled, dems.CheckIn: dems.CheckedIn, dems.UndoCheckIn: dems.Undone,
			dems.ReplaceTicket: dems.Replaced, dems.CheckOut: dems.CheckedOut, dems.ReseatTicket: dems.Reseated,
			dems.SetTicketType: dems.Retyped,
		}[command.Op]
		result.Tickets = []dems.Ticket{{Number: 812, Event: seminar, Customer: montrealer}}
	case dems.AddType:
		result.Outcome, result.Label = dems.Created, command.Label
		result.Type, result.TypeName = command.Event.Type, command.Event.TypeName
	case dems.ListWaitlist:
		result.Event, result.Waits = event, waits
	}
	return frontend.Reply{Result: result, Sequence: 812, Agreeing: 2, Asked: 3}
}

// bookedOrder returns the order that a command asks for, with a ticket for each seat.
func bookedOrder(command *dems.Command) *dems.Order {
	order := &dems.Order{ID: command.OrderID, Customer: command.Customer, State: dems.Booked}
	for _, item := range command.OrderItems() {
		tickets := make([]dems.Ticket, item.Seats)
		for i := range tickets {
			tickets[i] = dems.Ticket{Number: uint64(812 + i), Code: dems.TicketCode{byte(i), 7}}
		}
		order.Items = append(order.Items, dems.OrderItem{Item: item, Tickets: tickets})
	}
	return order
}

// restTime is the fixed time of a test's handler. It is not in UTC, and has a fraction of a millisecond, so that tests
// notice how it is converted and rounded.
var restTime = time.Date(2026, 5, 10, 9, 30, 0, 125_900_000, time.FixedZone("EDT", -4*3600))

// newRESTTest returns a handler for fake, with a fixed clock, and with faults, sign-ins and mail enabled.
func newRESTTest(fake *restFake, options ...func(*Config)) *Handler {
	config := Config{Now: func() time.Time { return restTime }, EnableFaults: true}
	for _, option := range options {
		option(&config)
	}
	h := NewHandler(fake, config)
	h.signIns.service = fakeAccounts{}
	h.mail.outbox.Mailer = mail.New(mail.Config{Transport: acceptingTransport{}})
	return h
}

// call is a request of a test.
type call struct {
	method, target string
	user           string   // "" sends no Dems-User
	body           string   // "" sends none
	contentType    string   // "" sends application/json if there is a body
	headers        []string // names and values in turn
	host           string   // "" sends localhost:8080
	chunked        bool     // the length of the body is not announced
}

func (c call) request() *http.Request {
	body := io.Reader(http.NoBody)
	if c.body != "" {
		body = strings.NewReader(c.body)
	}
	request := httptest.NewRequest(c.method, c.target, body)
	request.Host = cmp.Or(c.host, "localhost:8080")
	if c.chunked {
		request.ContentLength = -1
	}
	if c.user != "" {
		request.Header.Set("Dems-User", c.user)
	}
	if c.contentType != "" {
		request.Header.Set("Content-Type", c.contentType)
	} else if c.body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(c.headers); i += 2 {
		request.Header.Add(c.headers[i], c.headers[i+1])
	}
	return request
}

// send sends a request straight to the handler, and returns the response and its body. It checks
// that openapi.json describes the response.
func send(t *testing.T, h *Handler, c call) (*http.Response, string) {
	t.Helper()
	recorder := httptest.NewRecorder()
	h.ServeHTTP(recorder, c.request())
	response := recorder.Result()
	body := recorder.Body.String()
	checkDocumented(t, h, c, response, body)
	return response, body
}

// validCalls has a successful request for each route, by the name of the operation in openapi.json.
var validCalls = withExamples(map[string]call{
	"addEvent":              {method: "PUT", target: "/v1/events/seminar/TORM100519", user: "TORM2345", body: `{"capacity":3}`},
	"getEvent":              {method: "GET", target: "/v1/events/seminar/TORM100519", user: "TORM2345"},
	"listEventAvailability": {method: "GET", target: "/v1/events/seminar", user: "TORM2345"},
	"browseEvents":          {method: "GET", target: "/v1/events?city=TOR&eventType=seminar&from=2019-05-01&until=2019-05-31&available=true&limit=1"},
	"bookEvent": {method: "POST", target: "/v1/customers/MTLC0001/bookings", user: "MTLC0001",
		body: `{"eventType":"seminar","eventID":"TORM100519"}`},
	"getBookingSchedule": {method: "GET", target: "/v1/customers/MTLC0001/bookings", user: "MTLC0001"},
	"listBookings":       {method: "GET", target: "/v1/events/seminar/TORM100519/bookings?limit=2&after=16", user: "TORM2345"},
	"swapEvent": {method: "POST", target: "/v1/customers/MTLC0001/swaps", user: "MTLC0001",
		body: `{"newEventID":"MTLA110519","newEventType":"conference","oldEventID":"TORM100519","oldEventType":"seminar"}`},
	"getRegistry":        {method: "GET", target: "/v1/registry"},
	"watchVotes":         {method: "GET", target: "/v1/votes"},
	"getCluster":         {method: "GET", target: "/v1/cluster"},
	"transferLeadership": {method: "POST", target: "/v1/cluster/leader", body: `{"to":"n2"}`},
	"replaceNode":        {method: "POST", target: "/v1/cluster/nodes/n2/replace"},
	"acceptLoss":         {method: "POST", target: "/v1/cluster/accept-loss"},
	"upgradeCluster":     {method: "POST", target: "/v1/cluster/upgrade"},
	"putNode":            {method: "PUT", target: "/v1/cluster/nodes/n2", body: `{"address":"n2.example:7000"}`},
	"removeNode":         {method: "DELETE", target: "/v1/cluster/nodes/n2"},
	"putCity":            {method: "PUT", target: "/v1/cities/TOR", body: `{"name":"Old York"}`},
	"getTrouble":         {method: "GET", target: "/v1/trouble"},
	"getIncidents":       {method: "GET", target: "/v1/incidents?from=7"},
	"getRevocations":     {method: "GET", target: "/v1/revocations"},
	"revoke":             {method: "POST", target: "/v1/revocations", body: `{"subject":"MTLC0001"}`},
	"injectFault":        {method: "POST", target: "/v1/faults", body: `{"node":"n2","kind":"slow","requests":3,"milliseconds":200}`},
	"endFaults":          {method: "DELETE", target: "/v1/faults"},
	"getCityLog":         {method: "GET", target: "/v1/logs/TOR?from=7"},
	"saveSnapshot":       {method: "GET", target: "/v1/snapshot"},
	"getBackupLog":       {method: "GET", target: "/v1/snapshot/log?after=7"},
	"getIdentity":        {method: "GET", target: "/v1/identity"},
	"getOpenAPI":         {method: "GET", target: "/openapi.json"},
	"live":               {method: "GET", target: "/livez"},
	"allHealthy":         {method: "GET", target: "/healthz/all"},
	"ready":              {method: "GET", target: "/readyz?verbose"},
	"metrics":            {method: "GET", target: "/metrics"},

	"reseatTicket":  {method: "PUT", target: "/v1/tickets/812/place", user: "MTLC0001", body: `{"place":"Stalls/B/4"}`},
	"setTicketType": {method: "PUT", target: "/v1/tickets/812/type", user: "MTLC0001", body: `{"ticketType":"Adult"}`},
	"replaceTicket": {method: "POST", target: "/v1/tickets/812/replacements", user: "MTLC0001", body: `{"orderID":"a"}`},
	"getPlan":       {method: "GET", target: "/v1/plans/TOR:main"},
	"listPlans":     {method: "GET", target: "/v1/plans?city=TOR"},
	"getPlaces":     {method: "GET", target: "/v1/events/seminar/TORM100519/places"},

	"getDoorList":   {method: "GET", target: "/v1/events/seminar/TORM100519/door-list", user: "TORM2345"},
	"searchTickets": {method: "POST", target: "/v1/ticket-searches", user: "TORM2345", body: `{"query":"order-1041"}`},

	"getContact":     {method: "GET", target: "/v1/customers/MTLC0001/contact", user: "MTLC0001"},
	"putContact":     {method: "PUT", target: "/v1/customers/MTLC0001/contact", user: "MTLC0001", body: `{"name":"Zoe"}`},
	"eraseContact":   {method: "DELETE", target: "/v1/customers/MTLC0001/contact", user: "MTLC0001"},
	"searchContacts": {method: "POST", target: "/v1/contact-searches", user: "TORM2345", body: `{"text":"zoe"}`},
	"writeContacts": {method: "POST", target: "/v1/contact-writes", user: "TORM2345",
		body: `{"writes":[{"customerID":"MTLC0001","name":"Zoe"}]}`},

	"getMailStatus":  {method: "GET", target: "/v1/mail"},
	"listUnsentMail": {method: "GET", target: "/v1/mail/unsent"},
	"startMail":      {method: "POST", target: "/v1/mail/start", body: `{"unsent":"send"}`},
	"stopMail":       {method: "POST", target: "/v1/mail/stop", body: `{"unsent":"drop"}`},
	"testMail":       {method: "POST", target: "/v1/mail/test", body: `{"email":"you@example.org"}`},
	"getAudience":    {method: "GET", target: "/v1/events/seminar/TORM100519/audience", user: "TORM2345"},
	"writeToGuests":  {method: "POST", target: "/v1/events/seminar/TORM100519/messages", user: "TORM2345", body: `{"text":"Hello"}`},
	"resendTickets":  {method: "POST", target: "/v1/events/seminar/TORM100519/resends", user: "TORM2345", body: `{"customerID":"MTLC0001"}`},

	"requestSignIn":      {method: "POST", target: "/v1/sign-ins", body: `{"email":"zoe@example.org"}`},
	"createAccountToken": {method: "POST", target: "/v1/account-tokens", body: `{"email":"zoe@example.org","code":"7K3QM-X2B9D"}`},

	"batch": {method: "POST", target: "/v1/batch", user: "MTLC0001", contentType: api.LinesType,
		body: `{"op":"getBookingSchedule","customerID":"MTLC0001"}`},
	"previewImport": {method: "POST", target: "/v1/import/preview", user: "TORM2345", contentType: "text/csv",
		body: "eventID,eventType,capacity\nTORM100519,seminar,3\n"},
	"findAccounts": {method: "POST", target: "/v1/import/accounts", user: "TORM2345", contentType: "text/plain", body: "zoe@example.org\n"},
	"previewPlan":  {method: "POST", target: "/v1/import/plan", user: "TORM2345", contentType: "text/csv", body: "row,places\nA,1-8\n"},

	"keyGuests":      {method: "POST", target: "/v1/import/guest-keys", user: "TORM2345", body: `{"keys":["00000000000000a7"]}`},
	"getGuestRecord": {method: "POST", target: "/v1/import/guest-record", user: "TORM2345", body: `{"event":"seminar/TORM100519"}`},
	"linkGuests": {method: "POST", target: "/v1/import/guest-links", user: "TORM2345",
		body: `{"event":"seminar/TORM100519","links":[{"key":"00000000000000a7","customerID":"MTLC0001"}]}`},

	"writeWorkbook": {method: "POST", target: "/v1/workbooks", user: "TORM2345", contentType: "application/x-ndjson", body: `["Name"]`},
	// The parameter plan is the token from a preview; see internal/imports/token.go. Its middle part is the digest of
	// this user and this file. The other two parts are placeholders of the right length.
	"import": {method: "POST", user: "TORM2345", contentType: "text/csv", body: "eventID,eventType,capacity\n",
		target: "/v1/import?plan=" + strings.Repeat("A", 26) + ".123f29b097dd1b9b35d0ed09bc77a113." + strings.Repeat("0", 32)},
	"getChanges": {method: "GET", target: "/v1/changes?after=812.17&limit=5&wait=1s&eventType=seminar"},
	"export":     {method: "GET", target: "/v1/export"},
	"putOrder": {method: "PUT", target: "/v1/customers/MTLC0001/orders/order-1041", user: "MTLC0001",
		body: `{"holdSeconds":600,"items":[{"eventType":"seminar","eventID":"TORM100519"}]}`},
	"cancelOrder": {method: "DELETE", target: "/v1/customers/MTLC0001/orders/order-1041?state=held", user: "MTLC0001"},
	"getTypes":    {method: "GET", target: "/v1/types"},
	"drawQRCodes": {method: "POST", target: "/v1/qr-codes", body: `{"codes":["K7QF2M4XWJ5TZB3HNC6RDYVPGA"]}`},
	"scanQRCode":  {method: "POST", target: "/v1/qr-scans", body: `{"frame":"` + whitePixel + `"}`},
	"getSettings": {method: "GET", target: "/v1/settings"},
	"putSettings": {method: "PUT", target: "/v1/settings", body: `{"monthlyLimit":5}`},
	"trimHistory": {method: "POST", target: "/v1/history/trim", body: `{"before":"2019-01-01T00:00:00Z"}`},
})

// withExamples adds draw.ExampleRequest for each operation that has no call.
func withExamples(calls map[string]call) map[string]call {
	for _, op := range dems.Ops() {
		request := draw.ExampleRequest(op)
		request.By, request.CustomerID, request.OrderID = "TORM2345", "MTLC0001", "order-1041"
		if op.ForCustomer() {
			request.By = request.CustomerID
		}
		command, err := draw.Cities.Parse(request)
		if _, found := calls[request.Op]; found || err != nil { // TestOpenAPIDescribesTheRoutes finds a missing one
			continue
		}

		c := call{method: op.Describe().Method, target: command.Target(), user: request.By}
		if members := command.AppendMembers(nil, op.Locations().Body); len(members) > 0 {
			c.body = "{" + string(members[1:]) + "}" // without the leading comma
		}
		calls[request.Op] = c
	}
	return calls
}

// routes returns the table of routes, for tests that do not serve them.
func routes() []route { return new(Handler).routeTable() }
