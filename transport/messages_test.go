package transport

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// rawRequest encodes a request without checking it.
func rawRequest[T any](procedure string, value T, fields func(*cluster.Codec, *T)) []byte {
	message := newFrame()
	callFields(message, &call{procedure: procedure})
	fields(message, &value)
	frame, _ := finishFrame(message, maxRequestBytes)
	return frame
}

// sendRaw sends a request and returns the error that the node answers.
func sendRaw(t *testing.T, replica *Replica, request []byte) error {
	t.Helper()
	stream, connection, err := replica.connector.openStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.CancelRead(0)
	go func() {
		stream.Write(request)
		stream.Close()
	}()
	frame, err := readFrame(stream, maxReplyBytes)
	if err != nil {
		t.Fatal(err)
	}
	return readReply(frame, connection.node, new(nothing), nothingFields)
}

// write returns the binary form of a message.
func write[T any](t testing.TB, value T, fields func(*cluster.Codec, *T)) []byte {
	t.Helper()
	message := cluster.NewWriter(nil)
	fields(message, &value)
	if err := message.Finish(); err != nil {
		t.Fatal(err)
	}
	return message.Data()
}

// read reads a message that n7 sent.
func read[T any](data []byte, fields func(*cluster.Codec, *T)) (value T, err error) {
	message := cluster.NewReader(data)
	message.Sender = "n7"
	fields(message, &value)
	return value, message.Finish()
}

// strict returns a check that any input that fields can decode is encoded to the same bytes again.
func strict[T any](fields func(*cluster.Codec, *T)) func(*testing.T, []byte) {
	return func(t *testing.T, data []byte) {
		value, err := read(data, fields)
		if err != nil {
			return
		}
		if again := write(t, value, fields); !bytes.Equal(again, data) {
			t.Errorf("%T: %x became %+v and %x", value, data, value, again)
		}
	}
}

// stable is like strict for a message with a field that readers drop: only the decoded value has to survive.
func stable[T any](fields func(*cluster.Codec, *T)) func(*testing.T, []byte) {
	return func(t *testing.T, data []byte) {
		value, err := read(data, fields)
		if err != nil {
			return
		}
		if again, err := read(write(t, value, fields), fields); err != nil || !reflect.DeepEqual(again, value) {
			t.Errorf("%T: %+v became %+v, %v", value, value, again, err)
		}
	}
}

var allMessages = []func(*testing.T, []byte){
	strict(nothingFields), strict(callFields), strict(entryFields), strict((*cluster.Codec).Uint), strict(digestFields),
	strict((*cluster.Codec).Node), strict((*cluster.Codec).AnyNode), strict(votesFields), strict(batchReplyFields), strict(batchIDFields),
	strict(queriesFields), strict(answersFields), stable(statusFields), strict(pageRequestFields), strict(pageFields),
	strict(reportFields), strict(suspicionFields), strict(opinionFields), strict(faultFields), strict(backupPartFields),
	strict(healthFields), strict(lineageFields),
	func(_ *testing.T, data []byte) { read(data, failureFields) },
	func(t *testing.T, data []byte) {
		if frame, err := readFrame(bytes.NewReader(data), 1<<10); err == nil && len(frame) > len(data) {
			t.Errorf("%d bytes became %d", len(data), len(frame))
		}
	},
}

// FuzzMessages reads its input as every kind of message.
func FuzzMessages(f *testing.F) {
	f.Add([]byte{})
	f.Add(write(f, votesFrom(3, 2), votesFields))
	f.Add(write(f, testQueries, queriesFields))
	f.Add(write(f, testHealth, healthFields))
	f.Add(write(f, testStatus, statusFields))
	f.Add(write(f, cluster.QueryReply{Answers: []cluster.Answer{{Version: 1, Result: []byte("x")}, {}}}, answersFields))
	f.Add(write(f, cluster.Report{Kind: 2, Node: "n2", Indexes: []uint64{1, 2}, Expected: "a", Answered: "b"}, reportFields))
	f.Add(write(f, cluster.Fault{Kind: cluster.Latency, Delay: 5e9, Peers: []string{"n1"}}, faultFields))
	f.Add(write(f, cluster.BackupPart{ID: testBackup}, backupPartFields))
	f.Add(write(f, cluster.ReplicaError{Kind: cluster.NotLeader, Leader: "n2", Err: errEnough}, failureFields))
	f.Add([]byte{2, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, check := range allMessages {
			check(t, data)
		}
	})
}

var (
	testQueries = cluster.QueryBatch{MinIndex: 7, Queries: []cluster.Query{
		scheduleQuery(), {Kind: cluster.RegistryQuery, Log: true}, {Kind: cluster.IncidentsQuery, From: 1<<64 - 1}, {Kind: cluster.RevocationsQuery},
		{Kind: cluster.BrowseQuery, From: 9, Browse: dems.Browse{City: dems.City{'T', 'O', 'R'}, Type: dems.Seminar, Available: true, Limit: 7}},
	}}
	testStatus = cluster.NodeStatus{
		Incarnation: 2, Leader: "n2", Ready: true, Revocations: 1<<64 - 1, Time: time.UnixMilli(5).UTC(),
		Members:        []cluster.Member{{ID: "n1", Incarnation: 1<<64 - 1, Address: "a:1", Suffrage: cluster.Voter}},
		MemberStatuses: []cluster.MemberStatus{{Node: "n1", Incarnation: 2, Condition: cluster.Quarantined, Since: 1 << 50}},
	}
)

func TestQueriesOfTheCatalogueArriveWhole(t *testing.T) {
	hamlet := dems.EventID{City: dems.City{'T', 'O', 'R'}, Name: "hamlet-0115"}
	cursor := func(text string) (key dems.EventKey) {
		if err := key.UnmarshalText([]byte(text)); err != nil {
			t.Fatal(err)
		}
		return key
	}

	sent := cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.CatalogueQuery}}}
	for _, browse := range []dems.Browse{
		{Type: dems.OwnType, TypeName: "play"},
		{ID: hamlet, Query: "prince"},
		{Subject: dems.BrowsePlaces, Type: dems.Seminar, ID: hamlet},
		{Subject: dems.BrowsePlans, Plan: "TOR:main"},
		{ShortOnly: true, After: cursor("seminar/TORM100519")},
		{After: cursor("play/TORM100519")},
		{After: cursor("play/TOR:hamlet-0115@2031-01-15")},
		{After: cursor("seminar/TOR:hamlet-0115@2031-01-15T23:59")},
	} {
		sent.Queries = append(sent.Queries, cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	}

	message := cluster.NewWriter(nil)
	queriesFields(message, &sent)
	got, err := read(message.Data(), queriesFields)
	if err != nil || message.Finish() != nil || !slices.Equal(got.Queries, sent.Queries) {
		t.Errorf("wrote %v with %v, and read %v with %v", sent, message.Finish(), got, err)
	}
}

func TestQueriesAreChecked(t *testing.T) {
	booking := scheduleQuery()
	booking.Command.Op = dems.BookEvent
	for what, queries := range map[string][]cluster.Query{
		"no queries":       nil,
		"too many queries": make([]cluster.Query, cluster.MaxQueries+1),
		"no kind":          {{}},
		"a later kind":     {{Kind: cluster.BrowseQuery + 1}},
		"no read":          {booking},
	} {
		message := cluster.NewWriter(nil)
		queriesFields(message, &cluster.QueryBatch{Queries: queries})
		if _, err := read(message.Data(), queriesFields); err == nil || message.Finish() == nil {
			t.Errorf("%s: read with %v, written with %v", what, err, message.Finish())
		}
	}
}

func TestMalformedStatusIsRefused(t *testing.T) {
	long := strings.Repeat("x", cluster.MaxNameBytes+1)
	for what, change := range map[string]func(*cluster.NodeStatus){
		"a long address":   func(s *cluster.NodeStatus) { s.Address = long },
		"a long version":   func(s *cluster.NodeStatus) { s.Version = long },
		"a bad leader":     func(s *cluster.NodeStatus) { s.Leader = "N1" },
		"a bad member":     func(s *cluster.NodeStatus) { s.Members = []cluster.Member{{Suffrage: cluster.Voter}} },
		"a bad suffrage":   func(s *cluster.NodeStatus) { s.Members = []cluster.Member{{ID: "n1", Suffrage: "king"}} },
		"too many members": func(s *cluster.NodeStatus) { s.Members = make([]cluster.Member, cluster.MaxRegistrations+1) },
		"a bad status":     func(s *cluster.NodeStatus) { s.MemberStatuses = []cluster.MemberStatus{{Node: "N1"}} },
		"a bad condition": func(s *cluster.NodeStatus) {
			s.MemberStatuses = []cluster.MemberStatus{{Node: "n1", Condition: cluster.Quarantined + 1}}
		},
	} {
		status, message := testStatus, cluster.NewWriter([]byte{replyFrame})
		change(&status)
		statusFields(message, &status)
		kind(t, readReply(message.Data(), "n1", &status, statusFields), cluster.UnknownOutcome)
		if message.Finish() == nil {
			t.Errorf("%s may be sent", what)
		}
	}
	for what, frame := range map[string][]byte{"nothing": {}, "a later kind": {2}, "too much": {replyFrame, 1, 2}} {
		t.Run(what, func(t *testing.T) {
			kind(t, readReply(frame, "n1", new(uint64), (*cluster.Codec).Uint), cluster.UnknownOutcome)
		})
	}
}

func TestAnUnknownKindOfErrorIsAnUnknownOutcome(t *testing.T) {
	for sent, want := range map[cluster.ReplicaErrorKind]cluster.ReplicaErrorKind{
		cluster.NotLeader: cluster.NotLeader, cluster.Unauthenticated: cluster.Unauthenticated,
		cluster.OtherCluster + 1: cluster.UnknownOutcome,
	} {
		got, err := read(write(t, cluster.ReplicaError{Kind: sent, Err: errEnough}, failureFields), failureFields)
		if err != nil || got.Kind != want || got.Err.Error() != errEnough.Error() {
			t.Errorf("kind %d became %+v, %v", sent, got, err)
		}
	}
}

func TestTruncatedFrames(t *testing.T) {
	for data, want := range map[string]error{
		"": io.EOF, "\x01": io.ErrUnexpectedEOF, "\x02\x00\x00\x00x": io.ErrUnexpectedEOF, "\x01\x00\x00\x00x": nil,
	} {
		if _, err := readFrame(strings.NewReader(data), 2); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", data, err, want)
		}
	}
	if _, err := readFrame(strings.NewReader("\xff\xff\xff\xff"), maxReplyBytes); err == nil {
		t.Error("4 GiB are read")
	}
}

func TestStatusRoundTrip(t *testing.T) {
	want := testStatus
	want.ID = "n7"
	if got, err := read(write(t, testStatus, statusFields), statusFields); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// TestMalformedRequests shows the answer to requests that this package's client never sends.
func TestMalformedRequests(t *testing.T) {
	_, replica := pair(t, &stub{propose: echo})
	for what, request := range map[string][]byte{
		"nothing":           make([]byte, lengthBytes),
		"HTTP":              []byte("GET / HTTP/1.1\r\n\r\n"),
		"a later procedure": rawRequest("later", nothing{}, nothingFields),
		"no entry":          rawRequest("propose", nothing{}, nothingFields),
		"too large":         rawRequest("propose", make([]byte, cluster.MaxPlanEntryBytes+1024), entryFields),
	} {
		t.Run(what, func(t *testing.T) { kind(t, sendRaw(t, replica, request), cluster.BadRequest) })
	}
	if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}
