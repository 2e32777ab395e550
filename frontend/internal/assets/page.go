package assets

import (
	"cmp"
	"encoding/json"
	"html"
	"strings"
	"sync"

	"dems/internal/language"
)

// defaultTitle is the page's title on a site without a name.
const defaultTitle = "DEMS"

// Pages has the console's page for one site, in each of its languages. A page contains its language's catalogue. So a
// guest needs no additional request, never downloads another language, and gets the texts of the page's own version.
type Pages map[*language.Catalogue]*File

// pageLanguage is what languages.js reads from the page.
type pageLanguage struct {
	Code    string            `json:"code"`
	Offered []offeredLanguage `json:"offered"`
	Texts   json.RawMessage   `json:"texts"`
}

type offeredLanguage struct {
	Code string `json:"code"`
	Name string `json:"name"`
}

// NewPages returns the pages of the site called siteName, which is optional. Link previews run no script, so they show
// that name only because it is in the page.
func NewPages(siteName string, languages language.List) Pages {
	var offered []offeredLanguage
	for _, catalogue := range languages {
		offered = append(offered, offeredLanguage{Code: catalogue.Code, Name: catalogue.Text("language.name")})
	}

	pages := Pages{}
	for _, catalogue := range languages {
		pages[catalogue] = newPage(cmp.Or(siteName, defaultTitle), catalogue, offered)
	}
	return pages
}

func newPage(title string, catalogue *language.Catalogue, offered []offeredLanguage) *File {
	// Marshal escapes <, so no text can end the script element.
	data := must(json.Marshal(pageLanguage{Code: catalogue.Code, Offered: offered, Texts: catalogue.PageTexts()}))
	fields := strings.NewReplacer(
		"[[language]]", catalogue.Code,
		"[[title]]", html.EscapeString(title),
		"[[skip]]", html.EscapeString(catalogue.Text("page.skip")),
		"[[loading]]", html.EscapeString(catalogue.Text("page.loading")),
		"[[noScript]]", html.EscapeString(catalogue.Text("page.noScript")),
		"[[catalogue]]", string(data),
	)

	template := bundled()[Page]
	plain := []byte(fields.Replace(string(template.Plain())))
	return newPlainFile(template.Type, plain)
}

// defaultPage is the page of a site that has no name, and only English.
var defaultPage = sync.OnceValue(func() *File {
	return NewPages("", language.List{language.English()})[language.English()]
})
