package transport

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// encode10 returns value in protocol dems/10, in hexadecimal.
func encode10[T any](t *testing.T, value T, fields func(*cluster.Codec, *T)) string {
	return hex.EncodeToString(write(t, value, func(c *cluster.Codec, value *T) {
		c.Protocol = cluster.Level10
		fields(c, value)
	}))
}

// Version 0.12.0 has written the expected bytes.
func TestBytesOfProtocol10(t *testing.T) {
	hamlet := dems.EventID{City: dems.City{'T', 'O', 'R'}, Name: "hamlet"}
	var cursor dems.EventKey
	if err := cursor.UnmarshalText([]byte("seminar/TOR:hamlet@2031-01-15T23:59")); err != nil {
		t.Fatal(err)
	}
	queries := func(queries ...cluster.Query) string {
		return encode10(t, cluster.QueryBatch{MinIndex: 7, Queries: queries}, readRPC.request)
	}
	browse := func(browse dems.Browse) string {
		return queries(cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	}
	page := scheduleQuery()
	page.Kind, page.Brief, page.Sharers, page.Period = cluster.ListQuery, true, 3, 20*time.Millisecond
	page.Browse = dems.Browse{Limit: 5, After: cursor}
	answers := cluster.QueryReply{Incarnation: 2, Applied: 9, Topology: 7, Answers: []cluster.Answer{
		{Version: 8, Result: []byte("x")}, {Declined: cluster.DeclinedLong},
	}}

	for _, test := range []struct{ name, got, want string }{
		{"status", encode10(t, status10, statusRPC.reply), "02000000000000000000000000000000000000000000000000000000000000000000000000000000000000000005000a" +
			"09010000000000000000000000000000000701026e31076c656176696e6703623a3203613a31036e6f77047468656e00" +
			"01026e3101074d544c2e6c6f6701036665320101"},
		{"votes", encode10(t, []cluster.Vote{{Incarnation: 1, Index: 9, Session: 3, Batch: 4, Topology: 7}}, votesRPC.reply), "0101090304000000000000000000000000000000000000000000000000000000000000000007"},
		{"answers", encode10(t, answers, readRPC.reply), "0209070208017800000001"},
		{"two queries", queries(page, cluster.Query{Kind: cluster.RegistryQuery, Log: true}), "070206000580d095ffbc314d544c430100004d544c43010002010103140502544f52feffffff0668616d6c65741f010f" +
			"a00b0000"},
		{"events", browse(dems.Browse{Type: dems.Seminar, Limit: 7}), "070105000000000002000000000000000000000000000000070000"},
		{"a search", browse(dems.Browse{Query: "prince"}), "070107067072696e6365000000000000000000000000000000000000000000000000"},
		{"a custom type", browse(dems.Browse{Type: dems.OwnType, TypeName: "play"}), "070109000000000000ff04706c61790000000000000000000000000000000000000000000000000000"},
		{"an ID", browse(dems.Browse{ID: hamlet}), "0701090000000000000000000000000000000000000000000000544f52feffffff0668616d6c6574000000"},
		{"short IDs", browse(dems.Browse{ShortOnly: true}), "070109000000000000000000000000000000000000000000000000000000000000010000"},
		{"a cursor", browse(dems.Browse{After: cursor}), "070109000000000000000000000000000002544f52feffffff0668616d6c65740000000000000000001f010fa00b0000"},
		{"plans", browse(dems.Browse{Subject: dems.BrowsePlans, Plan: "TOR:main"}), "07010a000000000000000000000000000000000000000000000000000000000000000108544f523a6d61696e0000"},
		{"on sale", browse(dems.Browse{OnSale: true}), "07010b0000000000000000000000000000000000000000000000000000000000000000000000"},
	} {
		if test.got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, test.got, test.want)
		}
	}
}

var status10 = cluster.NodeStatus{
	ID: "n7", Incarnation: 2, Time: time.UnixMilli(5).UTC(), MaxLevel: cluster.Level10, Founders: []cluster.NodeID{"n1"},
	Topology: cluster.Topology{Level: cluster.Level9, Cluster: ourCluster, Index: 7, Sites: testSites, Cities: "now", FirstCities: "then"},
	Gaps:     []string{"MTL.log"}, Older: []cluster.FrontEndLevel{{Name: "fe2", Level: cluster.Level1}}, Rechecking: true,
}

func TestProtocol10HasNoCountdown(t *testing.T) {
	counting := status10
	counting.Countdown = cluster.Countdown{Allows: cluster.Level11, Ends: time.UnixMilli(9).UTC(), IsOver: true}
	if got, want := encode10(t, counting, statusFields), encode10(t, status10, statusFields); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A node of version 0.12.0 lists the front ends that know only level 1 a second time.
func TestStatusWithASecondListOfFrontEnds(t *testing.T) {
	data, err := hex.DecodeString("02000000000000000000000000000000000000000000000000000000000000000000000000000000000000000005000a" +
		"09010000000000000000000000000000000701026e31076c656176696e6703623a3203613a31036e6f77047468656e01" +
		"0366653201026e3101074d544c2e6c6f6701036665320101")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := read(data, statusFields); err != nil || !reflect.DeepEqual(got, status10) {
		t.Errorf("got %+v, %v", got, err)
	}
}
