package sheet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// outcomeOf describes how the only row of table is read. The result is "paid", "free", or "skipped" followed by the
// title. For a question, it is "?" followed by the first flag of each answer.
func outcomeOf(t *testing.T, table string, flags ...string) string {
	t.Helper()

	options := ownOptions(flags...)
	file, err := Open(t.Context(), strings.NewReader(table), "", "", options.HeaderHints()...)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reading, err := file.Read(options)
	if err != nil {
		t.Fatal(err)
	}

	problems, outcome := reading.Problems, "free"
	for row, err := range reading.Rows() {
		switch {
		case err != nil:
			t.Fatal(err)
		case row.Cancelled:
			outcome = "skipped " + row.Details.Title
		case row.Details.Paid:
			outcome = "paid"
		}
		problems = slices.Concat(problems, row.Problems)
	}
	if len(problems) == 0 {
		return outcome
	}

	var answers []string
	for _, answer := range problems[0].Answers {
		answers = append(answers, answer.Value)
	}
	return "?" + strings.Join(answers, " or ")
}

// show returns a programme of one event, with more columns.
func show(headings, cells string) string {
	return fmt.Sprintf("Date;Title;%s\n2031-03-04;Hamlet;%s", headings, cells)
}

func TestPricedEventsRequirePayment(t *testing.T) {
	for want, cells := range map[string][]string{
		"paid": {"£35", "35", "1.25E+01", "12,50 €", "1", "10-15", "de 10 à 15", "CHF 20.-", "15EUR", "£0-£10", "Adults £6, under 5s free", "oui", "Payant"},
		"free": {"", "0", "0,00 €", "£0", "Free", "GRATUIT", "Entrée libre", "Donation", "Pay what you feel", "non", "N/A", "Free for all"},
		"?Price=paid or Price=ignore": {
			"Varies", "TBA", "Free for members", "Free (or £5)", "Gratuit sauf le soir", "voir le site",
			"Gratuit pour les seniors", "Free for locals",
		},
	} {
		for _, cell := range cells {
			expect(t, cell, outcomeOf(t, show("Price", cell)), want)
		}
	}

	for _, heading := range []string{"Prix", "Tarif plein", "Cost", "Fee", "Admission", "Ticket price", "Entrée", "Prix (€)", "Price / Prix"} {
		expect(t, heading, outcomeOf(t, show(heading, "35")), "paid")
	}
}

func TestColumnsAboutPaymentAreReadTogether(t *testing.T) {
	for _, test := range []struct{ headings, cells, want string }{
		{"Payant", "oui", "paid"},
		{"Gratuit", "non", "paid"},
		{"Free", "yes", "free"},
		{"Free", "x\n2031-03-05;Lear;", "?Free=paid or Free=ignore"},
		{"Child price;Adult price", "0;12", "paid"},
		{"Paid;Price", "no;12", "?Paid=ignore or Price=ignore"},
		{"Tickets", "£12", "?Tickets=paid or Tickets=ignore"},
		{"Accès", "Payant", "?Accès=paid or Accès=ignore"},
		{"Gratuit", "Payant", "paid"},
		{"Tickets", "35", "?Tickets=capacity or Tickets=paid or Tickets=ignore"},
		{"Ticket types", "Adult £10, Child £5", "?paid=yes or paid=no"},
		{"Artist fee", "500", "?Artist fee=paid or Artist fee=ignore"},
		{"Entrée", "19h30\n", "?Entrée=startTime or Entrée=ignore"},
		{"Ticket (£)", "35", "?Ticket (£)=paid or Ticket (£)=ignore"},
		{"€", "35", "?€=paid or €=ignore"},
		{"Billet", "35", "?Billet=paid or Billet=ignore"},
		{"Adult", "35.00", "?Adult=paid or Adult=ignore"},
		{"Adult", "yes", "free"},
		{"Tickets info", "£12 in advance / £15 on the door", "?Tickets info=paid or Tickets info=ignore"},
		{"Coffee;Feedback", "yes;3", "free"},
	} {
		expect(t, test.headings, outcomeOf(t, show(test.headings, test.cells)), test.want)
	}

	expect(t, "mapped", outcomeOf(t, show("Price", "Varies"), "column=Price=paid"), "paid")
	expect(t, "mapped and free", outcomeOf(t, show("Price", "Free"), "column=Price=paid"), "free")
	expect(t, "ignored", outcomeOf(t, show("Price", "£35"), "column=Price=ignore"), "free")
	expect(t, "overruled", outcomeOf(t, show("Price", "£35"), "set=paid=no"), "free")
}

func TestUnpublishedEventsDoNotGoOnSale(t *testing.T) {
	const skipped, doubtful = "skipped Hamlet", "?skip or import"

	for _, test := range []struct{ headings, cells, want string }{
		{"Statut", "Brouillon", skipped},
		{"Statut", "Non publié", skipped},
		{"Statut", "Publié", "free"},
		{"post_status", "draft", skipped},
		{"Status", "On hold", doubtful},
		{"Status", "TBC", doubtful},
		{"Visibilité", "Privé", doubtful},
		{"Visibility", "Public", "free"},
		{"Publié", "non", skipped},
		{"Publié", "oui", "free"},
		{"Published", "Draft", skipped},
		{"Published", "2030-01-01\n2031-03-05;Lear;", doubtful},
		{"Brouillon", "oui", skipped},
		{"Cancelled;Hidden", "no;yes", skipped},
		{"Private", "True", doubtful},
		{"Private", "False", "free"},
		{"Notes", "Cancelled due to rain", doubtful},
		{"Description", "ANNULÉ : remboursement au guichet", doubtful},
		{"Notes", "Private parking", "free"},
		{"Notes", "Représentation annulée", doubtful},
		{"Notes", "Performance cancelled", doubtful},
		{"Notes", "Sorry - cancelled", doubtful},
		{"Notes", "Full refund if cancelled", "free"},
		{"Description", "A comedy about a cancelled wedding", "free"},
		{"Maintenu", "non", skipped},
		{"Going ahead", "no", skipped},
		{"Cancelled", "illness", skipped},
		{"Cancelled", "Not cancelled", doubtful},
		{"Cancelled", "Going ahead", doubtful},
		{"Annulé", "Non annulé", doubtful},
		{"Catering status", "Cancelled", "?Catering status=status or Catering status=ignore"},
		{"Catering status", "Confirmed", "free"},
		{"Statut de l'événement", "Annulé", skipped},
		{"On sale", "2031-01-05", "?On sale=opens or On sale=ignore"},
		{"Ouverture des ventes", "2031-01-05", "?Ouverture des ventes=opens or Ouverture des ventes=ignore"},
	} {
		table := show(test.headings, test.cells)
		expect(t, table, outcomeOf(t, table), test.want)
		if test.want == doubtful {
			expect(t, table, outcomeOf(t, table, "doubtful=import"), "free")
			expect(t, table, strings.Fields(outcomeOf(t, table, "doubtful=skip"))[0], "skipped")
		}
	}

	expect(t, "a price", outcomeOf(t, show("Price", "Cancelled"), "column=Price=paid"), doubtful)
	expect(t, "opens", outcomeOf(t, show("En vente", "2031-01-05"), "column=En vente=opens"), "free")
}

func TestMarkersInTitles(t *testing.T) {
	for want, titles := range map[string][]string{
		"skipped Hamlet": {
			"CANCELLED: Hamlet", "ANNULÉ - Hamlet", "[Draft] Hamlet", "Hamlet (annulée)", "Hamlet – postponed", "**Canceled** Hamlet",
			"CANCELLED Hamlet", "Hamlet ANNULE", "Spectacle annulé : Hamlet",
		},
		"?skip or import": {"Hamlet cancelled", "Hamlet, reporté au 5 mai", "Private: Hamlet", "Private hire", "Hamlet (privé)", "Cancelled", "NFL: Draft"},
		"free":            {"Private Lives", "Draft beers", "Hidden Figures", "Cancel culture", "Annual report", "Le Bal masqué", "Post-punk"},
	} {
		for _, title := range titles {
			expect(t, title, outcomeOf(t, "Date;Title\n2031-03-04;"+title), want)
		}
	}
}

func TestGuestsOrEventsIsAQuestion(t *testing.T) {
	for table, want := range map[string]string{
		"Name,Email,Date,Seats\nAnn Lee,a@example.org,2031-03-04,2":                  "?Email=person or Name=title",
		"Nom;Contact;Date;Heure;Places\nLéa;l@example.org;2031-03-04;20h;2":          "?Contact=person or Nom=title",
		"Nom;Téléphone;Date;Heure\nLéa Roy;0102;2031-03-04;20h":                      "?Nom=person or Nom=title",
		"Name,Date,Seats\nAnn Lee,2031-03-04,2":                                      "?Name=person or Name=title",
		"Full name,Date,Time\nAnn Lee,2031-03-04,19:00":                              "?Full name=person or Full name=ignore",
		"Title,Date,Email,Seats\nHamlet,2031-03-04,a@example.org,2":                  "?Email=person or Title=title",
		"Name,Date,Time,Guests\nAnn Lee,2031-03-04,19:00,2":                          "?Name=person or Name=title",
		"Nom,Date,Heure,Couverts\nRoy,2031-03-04,20h,4":                              "?Nom=person or Nom=title",
		"Name,Date,Table\nAnn Lee,2031-03-04,12":                                     "?Name=person or Name=title",
		"Name,Date,Email\nAnn Lee,2031-03-04,a@example.org":                          "?Email=person or Name=title",
		"Name,Date,Seats\nJazz Night,2031-03-04,80":                                  "free",
		"Name,Date,Seats,Contact email\nJazz Night,2031-03-04,80,office@example.org": "free",
		"Title,Date,Email,Seats\nHamlet,2031-03-04,a@example.org,80":                 "free",
	} {
		expect(t, table, outcomeOf(t, table), want)
	}
}

func TestCompetingContactColumnsAreAQuestion(t *testing.T) {
	const names = "event,customer,Name,Guest name\nTORM040331,1,Ann Lee,Bob Roy"
	const addresses = "event,customer,Email,Work email\nTORM040331,1,a@example.org,b@example.org"

	expect(t, "names", outcomeOf(t, names, "contacts"), "?Name=guestName or Guest name=guestName")
	expect(t, "addresses", outcomeOf(t, addresses, "contacts"), "?Email=email or Work email=email")
	expect(t, "answered", outcomeOf(t, names, "contacts", "column=Guest name=guestName"), "free")
	expect(t, "not stored", outcomeOf(t, names), "free")
}

func TestCountsAndTimesKeepTheirValues(t *testing.T) {
	const event = "set=event=seminar/TOR:a"

	expectMeanings(t, []example{
		{"customer,Nombre\n1,3 pers.\n2,deux\n3,0\n4,2 adultes + 1 enfant", event, "TORC:1 3; TORC:2 2; ?; ?"},
		{"```csv\ncustomer,Nombre\n1,2\n```", event, "TORC:1 2"},
		{"customer,Nombre\n1,0", event, "?"},
		{"customer,event,Qty\n1,a,2 (one child)", "", "?"},
		{"customer,Date d'annulation\n1,2031-01-02", event, "header?"},
		{"Titre;Du;Au\nSalon;2031-03-04;2031-03-06", "", "2031-03-04 2031-03-06 Salon"},
		{"Title,From date,To date\nFair,2031-03-04,2031-03-06", "", "2031-03-04 2031-03-06 Fair"},
		{"Titre;Date;Nombre de jours\nSalon;2031-03-04;3", "", "2031-03-04 2031-03-06 Salon"},
		{"Titre;Date;Durée (en jours)\nSalon;2031-03-04;3", "", "2031-03-04 2031-03-06 Salon"},
		{"Titre;Date;Heure;Durée (heures)\nSalon;2031-03-04;10h;3", "", "2031-03-04 10:00 13:00 Salon"},
		{"Titre;Date;De;À\nSalon;2031-03-04;10h;18h", "", "2031-03-04 10:00 18:00 Salon"},
		{"Titre;Date;Clôture\nSalon;2031-03-04;2031-03-06", "", "header?--column 'Clôture=endDate'"},
		{"Title,Date,Last\nFair,2031-03-04,2031-03-06", "", "header?"},
		{"title,date,Klockan,Slut,Max\nJazz,2031-03-04,9:00,10:00,30", "",
			"header?--column 'Slut=endTime'; header?--column 'Klockan=startTime'; header?--column 'Max=capacity'"},
		{"Start,Title\n2031-03-04T19:00:00+01:00,A", "", "?--zones keep"},
		{"Date,Time,Time zone,Title\n2031-03-04,19:00,Europe/Paris,A", "", "?--zones keep"},
		{"Date,Time,Time zone,Title\n2031-03-04,19:00,Eastern Time (US & Canada),A", "", "2031-03-04 19:00 A"},
	})
}
