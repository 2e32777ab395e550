package imports

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json/v2"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/importing/importer"
)

// The methods of Server in this file serve demsctl import, which plans an import itself. Their requests are JSON in
// Request.File.

// GuestKeys is the request and the result of Server.KeyGuests.
type GuestKeys struct {
	Keys []dems.GuestKey `json:"keys"`
}

// KeyGuests returns the keyed form of each hash in the request.
func (s *Server) KeyGuests(ctx context.Context, request Request) (*GuestKeys, error) {
	var body GuestKeys
	if err := json.Unmarshal(request.File, &body); err != nil || len(body.Keys) > dems.MaxGuestKeys {
		return nil, api.Malformed("The body must be a JSON object whose field keys lists up to %d hashes of 16 hexadecimal digits.",
			dems.MaxGuestKeys)
	}

	keys, err := keyGuests(ctx, s.sessionFor(&request), body.Keys)
	return &GuestKeys{keys}, explain(ctx, err)
}

// GuestRecord returns the record of the event in the request.
func (s *Server) GuestRecord(ctx context.Context, request Request) (*dems.GuestRecord, error) {
	var body struct {
		Event dems.EventKey `json:"event"`
	}
	if err := json.Unmarshal(request.File, &body); err != nil || !isEvent(body.Event) {
		return nil, api.Malformed("The body must be a JSON object with the field event, such as seminar/TOR:hamlet.")
	}

	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	record, err := s.sessionFor(&request).readGuestRecord(ctx, body.Event)
	return record, explain(ctx, err)
}

// LinkGuests stores the links in the request.
func (s *Server) LinkGuests(ctx context.Context, request Request) error {
	var body struct {
		Event dems.EventKey    `json:"event"`
		Links []dems.GuestLink `json:"links"`
	}
	err := json.Unmarshal(request.File, &body)
	lacksCustomer := slices.ContainsFunc(body.Links, func(link dems.GuestLink) bool { return !link.Customer.IsCustomer() })
	if err != nil || !isEvent(body.Event) || lacksCustomer || len(body.Links) > dems.MaxPage {
		return api.Malformed("The body must be a JSON object with the fields event, such as seminar/TOR:hamlet, and links, "+
			"which lists up to %d objects with a key and a customerID.", dems.MaxPage)
	}
	return explain(ctx, s.sessionFor(&request).storeLinks(ctx, body.Event, body.Links))
}

// isEvent reports whether key is the key of an event, and not a cursor or a part of a key.
func isEvent(key dems.EventKey) bool {
	return key.Valid() && key == dems.EventKey{Type: key.Type, TypeName: key.TypeName, ID: key.ID}
}

func (s *Server) sessionFor(request *Request) *session {
	return &session{config: &s.config, user: request.User, verify: request.Verify}
}

// KeyGuests implements importer.Cluster.
func (s *session) KeyGuests(ctx context.Context, hashes []uint64) ([]uint64, error) {
	return keyGuests(ctx, s, hashes)
}

// keyGuests returns the first 8 bytes of the HMAC of each of hashes. Imported guests have the results in their IDs, so
// the computation must never change.
func keyGuests[T ~uint64](ctx context.Context, s *session, hashes []T) ([]T, error) {
	page, err := s.guestPage(ctx, cluster.GuestSearch{})
	if err != nil {
		return nil, err
	}

	keys := make([]T, len(hashes))
	mac, buffer := hmac.New(sha256.New, page.Secret[:]), make([]byte, 0, sha256.Size)
	for i, hash := range hashes {
		mac.Reset()
		mac.Write(binary.BigEndian.AppendUint64(buffer, uint64(hash)))
		keys[i] = T(binary.BigEndian.Uint64(mac.Sum(buffer)))
	}
	return keys, nil
}

func (s *session) guestPage(ctx context.Context, search cluster.GuestSearch) (cluster.GuestPage, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()
	return s.config.Cluster.Guests(ctx, search)
}

// GuestRecord implements importer.Cluster.
func (s *session) GuestRecord(ctx context.Context, event dems.EventKey) (*importer.GuestRecord, error) {
	record, err := s.readGuestRecord(ctx, event)
	if err != nil {
		return nil, err
	}
	return importer.GuestRecordOf(record), nil
}

// readGuestRecord returns the record of event. If that is incomplete, it adds the cancellations in the history.
func (s *session) readGuestRecord(ctx context.Context, event dems.EventKey) (*dems.GuestRecord, error) {
	record, err := s.storedGuestRecord(ctx, event)
	if errors.Is(err, dems.UpgradeRequired) {
		record, err = &dems.GuestRecord{Inherited: true}, nil
	}
	if err != nil || !record.Inherited {
		return record, err
	}

	earlier, err := s.earlierCancellations(ctx, event)
	record.Left = append(record.Left, earlier...)
	slices.Sort(record.Left)
	record.Left = slices.Compact(record.Left)
	return record, err
}

func (s *session) storedGuestRecord(ctx context.Context, event dems.EventKey) (*dems.GuestRecord, error) {
	record := new(dems.GuestRecord)
	for search := (cluster.GuestSearch{Event: event, City: s.user.City}); ; {
		page, err := s.guestPage(ctx, search)
		if err != nil {
			return nil, err
		}

		for _, mark := range page.Marks {
			switch mark.Kind {
			case cluster.GuestLeft:
				record.Left = append(record.Left, mark.Key)
			case cluster.GuestErased:
				record.Erased = append(record.Erased, mark.Key)
			case cluster.GuestLinked:
				record.Links = append(record.Links, dems.GuestLink{Key: mark.Key, Customer: mark.Customer})
			}
		}
		if page.Next == (cluster.GuestMark{}) {
			record.Inherited = page.Inherited
			return record, nil
		}
		search.From = page.Next
	}
}

// LinkGuests implements importer.Sender.
func (s *session) LinkGuests(ctx context.Context, event dems.EventKey, links map[uint64]dems.UserID) error {
	for some := range slices.Chunk(importer.GuestLinksOf(links), dems.MaxPage) {
		if err := s.storeLinks(ctx, event, some); err != nil {
			return err
		}
	}
	return nil
}

// storeLinks stores up to dems.MaxPage links. It does nothing if event does not exist.
func (s *session) storeLinks(ctx context.Context, event dems.EventKey, links []dems.GuestLink) error {
	payload := cluster.Append(nil, &cluster.GuestLinks{Event: event, Links: links}, cluster.GuestLinksFields)
	results, err := s.executeSome(ctx, []dems.Command{{Op: dems.LinkGuests, By: s.user, Payload: &payload}})
	if err != nil {
		return err
	}

	switch code := results[0].Code; code {
	case dems.OK, dems.EventNotFound:
		return nil
	case dems.PreconditionFailed:
		return dems.Errorf(code, "An event can link at most %d rows of guest lists to accounts or corrected guests, and %s "+
			"has no room for more.", dems.MaxGuestLinks, event)
	default:
		return &dems.Error{Code: code}
	}
}
