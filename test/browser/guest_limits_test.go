//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
)

func TestSpentBudgetIsShown(t *testing.T) {
	t.Parallel()
	const warning = `[data-key="note budget"][role=alert]`
	s := startGuestSite(t, "--sign-in-budget", "1")

	first := s.openPhone(s.url + "/#who")
	s.askForCode(first, "ann@example.org")
	first.has(0, warning)

	second := s.openPhone(s.url + "/#who")
	second.submitField("#email", "bob@example.org")
	second.has(1, warning)
	second.do(chromedp.Reload())
	second.has(1, warning)
	second.has(1, "#code")
	second.lacks("Check your email")
	second.auditGuestScreen("16-budget")

	desk := s.openPhone(s.url + "/#token=" + s.manager.Token)
	desk.click("Sign in as " + clerk)
	desk.showsIn(`[data-key="note trouble"][role=alert]`, "sign")
}

func TestAccountLimitIsARejection(t *testing.T) {
	t.Parallel()
	const (
		dailyBookings = 50
		dailyAccounts = 3
		booking       = `{"eventType":"seminar","eventID":"TOR:sky"}`
	)
	s := startGuestSite(t)

	t.Run("bookings", func(t *testing.T) {
		s := s.in(t)
		s.manage(http.MethodPut, "/v1/events/seminar/TOR:pottery", `{"title":"Pottery","date":"2093-06-12","startTime":"19:30","capacity":1}`)
		s.manage(http.MethodPut, "/v1/events/seminar/TOR:sky", `{"title":"Night Sky","date":"2093-06-13","startTime":"19:30","capacity":1}`)
		w := s.signInAs("ann")
		guest := s
		guest.manager = new(*s.manager)
		guest.manager.Token = evaluate[string](w, `JSON.parse(localStorage['dems-token /']).Authorization.split(' ')[1]`)
		for i := range dailyBookings {
			if i > 0 {
				s.manage(http.MethodDelete, "/v1/customers/TORC:ann/bookings/TOR:sky", "")
			}
			guest.manage(http.MethodPost, "/v1/customers/TORC:ann/bookings", booking)
		}

		w.reopen(s.url + "/")
		w.click("Book: " + potteryLabel)
		w.has(1, `[data-key="note outcome"][role=alert]`) // a request that is retried has the role status
		w.auditGuestScreen("17-limit")

		w.click("Cancel " + lectureLabel)
		w.click("Yes, cancel it")
		w.has(0, ".bookings .ticket")

		// After a lost response, the limit says nothing about the first attempt, so the page has to keep asking.
		evaluate[bool](w, `(() => {
			const send = fetch;
			window.attempts = 0;
			window.fetch = (url, options) => {
				const isWrite = ['PUT', 'POST'].includes(options?.method);
				document.body.dataset.isRetried = isWrite && ++attempts > 2 || document.body.dataset.isRetried;
				return isWrite && attempts === 1 ? Promise.reject(new TypeError('lost')) : send(url, options);
			};
			return true;
		})()`)
		w.click("Book: " + potteryLabel)
		w.has(1, "body[data-is-retried=true]")
	})

	t.Run("accounts", func(t *testing.T) {
		s := s.in(t)
		w := s.openPhone(s.url + "/#who")
		for range dailyAccounts {
			code, _ := harness.AwaitSignIn(t, s.delivered, "bob@example.org", func() {
				s.manage(http.MethodPost, "/v1/sign-ins", `{"email":"bob@example.org"}`)
			})
			var created struct{ CustomerID string }
			response := s.manage(http.MethodPost, "/v1/account-tokens", fmt.Sprintf(`{"email":"bob@example.org","code":%q,"name":"Bob"}`, code))
			harness.MustSucceed(t, json.Unmarshal([]byte(response), &created))
			s.manage(http.MethodDelete, "/v1/customers/"+created.CustomerID+"/contact", "")
		}

		code, _ := s.askForCode(w, "bob@example.org")
		w.submitField("#code", code)
		w.submitField("#name", "Bob Roy")
		w.has(1, "[role=alert]")
		w.lacks("having trouble")
	})
}

func TestPaidWaitingListIsNotOffered(t *testing.T) {
	t.Parallel()
	s := startGuestSite(t)
	for _, name := range []string{"paid", "free"} {
		s.manage(http.MethodPut, "/v1/events/seminar/TOR:"+name, fmt.Sprintf(`{"title":"Full","date":"2093-06-12","capacity":1,"paid":%t}`, name == "paid"))
		s.manage(http.MethodPost, "/v1/customers/TORC:first/bookings", fmt.Sprintf(`{"eventType":"seminar","eventID":"TOR:%s"}`, name))
	}
	// Only a smaller party fits here, so a larger one could otherwise wait.
	s.manage(http.MethodPut, "/v1/events/seminar/TOR:few", `{"title":"Few","date":"2093-06-12","capacity":1,"seatsPerCustomer":2,"paid":true}`)

	w := s.signInAs("ann")
	w.has(3, ".ev")
	w.has(1, `[data-do=join][value="seminar/TOR:free"]`)
	w.has(1, "[data-do=join]")
	w.auditGuestScreen("18-no-paid-holds")

	// A visitor's choice from before signing in is dropped, and not sent.
	visitor := s.openPhone(s.url + "/")
	visitor.has(3, ".ev")
	visitor.runScript(`sessionStorage['dems-intent'] = JSON.stringify(
	  {event: {eventType: 'seminar', eventID: 'TOR:paid'}, parties: [], waits: true, label: 'Full'}), location.hash = 'who'`)
	s.register(visitor, "bob@example.org", "Bob Roy")
	visitor.waitUntil(`sessionStorage['dems-intent'] === undefined`)
	visitor.has(1, ".ev .buying")
	visitor.has(0, `[data-key="note outcome"]`)
}

func TestNamesakesCanBeToldApart(t *testing.T) {
	t.Parallel()
	const (
		choices     = "[data-do=useAccount]"
		areDistinct = `new Set([...document.querySelectorAll('` + choices + `')].map((one) => one.innerText)).size === 3`
		// withoutFacts leaves the accounts nothing but their names to differ in.
		withoutFacts = `(() => {
		  const read = Response.prototype.json;
		  Response.prototype.json = async function () {
		    const body = await read.call(this);
		    return {...body, accounts: body.accounts?.map(({customerID, name}) => ({customerID, name, city: 'TOR'}))};
		  };
		})()`
	)
	s := startGuestSite(t)
	for customer, name := range map[string]string{"MTLC:a": "Ann Lee", "TORC:b": "Ann Lee", "TORC:c": "Ann Lee (1)"} {
		s.manage(http.MethodPut, "/v1/customers/"+customer+"/contact", fmt.Sprintf(`{"name":%q,"email":"ann@example.org","signIn":true}`, name))
	}
	s.manage(http.MethodPut, "/v1/events/seminar/TOR:sky", `{"date":"2093-06-13","capacity":1}`)
	s.manage(http.MethodPost, "/v1/customers/TORC:b/bookings", `{"eventType":"seminar","eventID":"TOR:sky"}`)

	w := s.openPhone(s.url + "/#who")
	code, _ := s.askForCode(w, "ann@example.org")
	w.submitField("#code", code)
	w.showsIn(choices+`[value="TORC:b"]`, "Toronto, 1 booking, updated")
	w.showsIn(choices+`[value="MTLC:a"]`, "Montreal, 0 bookings, updated")
	w.auditGuestScreen("19-namesakes")

	w.do(chromedp.Reload())
	w.runScript(withoutFacts)
	w.submitField("#code", code)
	w.waitUntil(areDistinct)
	w.lacks("updated")
}
