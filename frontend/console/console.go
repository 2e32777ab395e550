// Package console holds the sources of the page for people that every front end serves. The page is a client of the
// REST interface and of nothing else. Front ends serve a bundle of these sources: run make bundle after each change.
//
// Modules and styles are in folders by reader: visitor, manager, door and operator. No such folder imports from
// another. The parts that several need are in common, which imports from none of them. console.js, who.js and link.js
// are the frame: console.js makes a Session and its views for each user. It loads staff.js, and with it the folders
// manager, door and operator, only when they are needed. visitor.css, staff.css and element.css list the style sheets.
//
// In common, a view reads through Load (load.js), writes through Action (action.js), and shows the states of both with
// parts.js. Only the operator's stream of votes and sample bookings use the Api directly. Only ids.js takes an ID
// apart; dates.js says when an event is; seats.js counts seats. Only passes.js shows the code of a ticket, and
// search.js keeps a scanned one out of addresses. All addresses are relative, so a proxy may serve the page under any
// path. make lint checks every module with tsc and ESLint, except markup.js and words.js.
//
// Details, holds, waiting lists and changes need level 2, and are offered where Session.hasBoxOffice is true or an
// event has a revision. Their deadlines go by the servers' time (clock.js). Own IDs and types, end dates, the target
// of a removal, the terms of sale, orders, tickets and the door need level 3, and are offered where
// Session.hasCatalogue is true. Halls, new codes, transfers and stepping out need level 4: see Session.hasPlaces.
// There, hall.js reads a plan, hallmap.js draws it, zoom.js fits it to the screen, and choice.js holds picked places.
// gestures.js pinches and drags it, and bearings.js says which part is seen. For a plan with a drawing, drawing.js
// measures it, and drawnfloor.js puts the places on it. Wherever a category is named, halls.js has its label.
//
// The hall.js beside console.js is the element <dems-hall> for the pages of shops. It shares those modules with
// the console, so they know no Session and no Load.
package console

import (
	"net/url"
	"slices"
	"strings"

	"dems/frontend/internal/assets"
)

// File is one of the files that a browser loads.
type File struct {
	Type string // media type
	Tag  string // an ETag: it changes with the content
	Data []byte
}

// Find returns the file that is served as /console/name. The page itself is index.html.
func Find(name string) (file File, found bool) {
	asset, found := assets.Find(name)
	if !found {
		return File{}, false
	}
	return File{Type: asset.Type, Tag: asset.Tag, Data: asset.Plain()}, true
}

// Policy returns the content security policy of the page: it runs and shows what its own front end
// serves, and speaks to that and to the named addresses only.
func Policy(addresses []string) string {
	speaksTo := []string{"'self'"}
	for _, address := range addresses {
		parsed, err := url.Parse(address)
		if err != nil || strings.ContainsAny(parsed.Host, "; ,'") {
			continue // it cannot be reached either
		}
		speaksTo = append(speaksTo, parsed.Scheme+"://"+parsed.Host)
	}
	slices.Sort(speaksTo)
	return "default-src 'none'; script-src 'self' " + assets.InlineScript() + "; style-src 'self'; img-src 'self'; " +
		"connect-src " + strings.Join(slices.Compact(speaksTo), " ") +
		"; form-action 'none'; frame-ancestors 'none'; base-uri 'none'"
}
