package browser

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// bad is a page with every defect that the tests look for.
const bad = `<!doctype html><title>A page</title><p>read me</p><img src="/picture">
<button onclick="document.querySelector('p').textContent = 'clicked'">Press</button>
<script>fetch("http://127.0.0.2:1/elsewhere").catch(() => {}); setTimeout(() => { throw new Error("broken") })</script>`

// shared is the browser of all tests. Each page has a session of its own.
var shared *Browser

func TestMain(m *testing.M) {
	var err error
	if shared, err = Start(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer shared.Close()
	m.Run()
}

// openSite shows a site until the test ends.
func openSite(t *testing.T, url string, on Screen) *Page {
	t.Helper()
	p, err := shared.Open(url, on)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// leavePicture saves a picture of the page, if the flag -artifacts is set.
func leavePicture(t *testing.T, p *Page, name string) {
	t.Helper()
	if flag.Lookup("test.artifacts").Value.String() != "true" {
		return
	}
	if err := p.Picture(t.ArtifactDir() + "/" + name + ".png"); err != nil {
		t.Fatal(err)
	}
}

// open shows a page.
func open(t *testing.T, page string) *Page {
	t.Helper()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Write([]byte(page))
	}))
	t.Cleanup(site.Close)
	return openSite(t, site.URL, Desk)
}

func TestPage_FindsDefects(t *testing.T) {
	p := open(t, bad)
	if err := p.Click("Press"); err != nil {
		t.Fatal(err)
	}
	if err := p.Await("clicked"); err != nil {
		t.Fatal(err)
	}
	barriers, err := p.Barriers()
	if err != nil {
		t.Fatal(err)
	}
	for what, found := range map[string][]string{"image-alt": barriers, "/elsewhere": p.Outside(), "Uncaught": p.Troubles()} {
		if !strings.Contains(strings.Join(found, "\n"), what) {
			t.Errorf("%s was not found: %q", what, found)
		}
	}
}

// slow is a page that changes its view late, as on a busy machine.
const slow = `<!doctype html><title>A page</title><nav><a href="#/next">Next</a></nav><p>first view</p>
<script>onhashchange = () => setTimeout(() => {
	document.querySelector("a").ariaCurrent = "page"
	document.querySelector("p").textContent = "second view"
}, 1000)</script>`

func TestVisit_WaitsForView(t *testing.T) {
	p := open(t, slow)
	if err := p.Visit("Next"); err != nil {
		t.Fatal(err)
	}
	if shown, err := p.Text(); !strings.Contains(shown, "second view") {
		t.Errorf("the page shows %q, %v", shown, err)
	}
}
