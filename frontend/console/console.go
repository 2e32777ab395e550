// Package console holds the sources of the console, the web interface that every front end serves. The console uses
// only the REST API. Front ends serve a bundle of these sources, so run make bundle after each change.
//
// # Layout
//
// Modules and styles are in one directory for each kind of user: visitor, manager, door and operator. None of these
// imports from another. Shared modules are in common, which imports from none of them.
//
// console.js, who.js (signing in) and link.js (sign-in links) form the frame around the views. console.js creates a
// Session and its views for each user. It loads staff.js, and with it the directories manager, door and operator, only
// when they are needed. loadaccount.js does the same with account.js, which has the forms for guests who sign in by
// email, and calendar files. languages.js chooses the language, and address.js repairs damaged links. visitor.css,
// staff.css and element.css list the style sheets.
//
// # Conventions
//
// These modules are in common:
//
//   - A view reads through Load (load.js), writes through Action (action.js), and shows their progress and errors with
//     parts.js. Only the door's scans and lists, the operator's stream of votes and sample bookings, and the forms of
//     account.js use the Api class directly.
//   - Every text that a guest can see comes from a catalogue, through language.js. Staff pages use those in English,
//     and have their own texts in the code.
//   - Only ids.js parses IDs. dates.js works out when an event takes place, and seats.js counts seats.
//   - An event's dates and times are those of its city (localtime.js), wherever the browser is.
//   - Only passes.js displays ticket codes. search.js keeps a code that is scanned into a search field out of URLs,
//     which end up in logs.
//   - Deadlines are measured by the servers' clock (clock.js), because the browser's may be wrong.
//
// All URLs are relative, so a proxy may serve the console under any path. make lint checks every module with tsc and
// ESLint, except markup.js and words.js.
//
// # The door
//
// In door, station.js assembles what a door needs apart from its view. scan.js, rules.js and list.js are the rules,
// and do no I/O. scans.js handles the scans for which a guest is waiting, and uploads.js sends them. journal.js,
// lists.js and profiles.js keep scans, door lists and the door's setup on the device. install.js and the service worker
// worker.js make the page open without a network. camera.js and keyboard.js take codes in, and answers.js and sounds.js
// give the results.
//
// # Seat maps
//
// In common, hall.js reads a seating plan, hallmap.js draws it, zoom.js fits it to the screen, and choice.js holds the
// selected seats. gestures.js handles pinching and dragging, and bearings.js shows which part of the map is visible. If
// the plan has a drawing, drawing.js computes its geometry, and drawnfloor.js positions the seats on it. halls.js
// provides the labels of seat categories.
//
// The hall.js next to console.js is the element <dems-hall>, which online shops embed in their pages. It shares the
// seat map modules with the console, so those must not depend on Session or Load.
package console

import (
	"net/url"
	"slices"
	"strings"

	"dems/frontend/internal/assets"
)

// Policy returns the content security policy of the console. It allows scripts, styles and images only from the front
// end that served the page, and connections only to that front end and to the origins of addresses. It allows
// WebAssembly for the door's QR decoder, but not JavaScript's eval.
func Policy(addresses []string) string {
	speaksTo := []string{"'self'"}
	for _, address := range addresses {
		parsed, err := url.Parse(address)
		if err != nil || strings.ContainsAny(parsed.Host, "; ,'") {
			continue // not a usable URL, and it could break the syntax of the policy
		}
		speaksTo = append(speaksTo, parsed.Scheme+"://"+parsed.Host)
	}
	slices.Sort(speaksTo)
	return "default-src 'none'; script-src 'self' 'wasm-unsafe-eval' " + assets.InlineScript() +
		"; style-src 'self'; img-src 'self'; connect-src " + strings.Join(slices.Compact(speaksTo), " ") +
		"; form-action 'none'; frame-ancestors 'none'; base-uri 'none'"
}
