//go:build browser

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/websocket"
)

// tab is a page in Chromium, which must be installed. It is driven by the DevTools protocol.
type tab struct {
	conn  *websocket.Conn
	last  int // number of the latest command
	loads int // pages loaded, once Page.enable has been sent
}

var debuggerPattern = regexp.MustCompile(`ws://(\S+?)/`)

func openTab(t *testing.T) *tab {
	t.Helper()
	browser := exec.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-sync",
		"--disable-background-networking", "--disable-component-update", "--hide-scrollbars", "--user-data-dir="+t.TempDir(),
		"--remote-debugging-port=0", "--remote-allow-origins=*", "about:blank")
	said, err := browser.StderrPipe()
	must(t, err)
	must(t, browser.Start())
	for lines := bufio.NewScanner(said); lines.Scan(); {
		if m := debuggerPattern.FindStringSubmatch(lines.Text()); m != nil {
			req, err := http.NewRequest(http.MethodPut, "http://"+m[1]+"/json/new", nil)
			must(t, err)
			resp, err := http.DefaultClient.Do(req)
			must(t, err)
			defer resp.Body.Close()
			var opened struct{ WebSocketDebuggerURL string }
			must(t, json.NewDecoder(resp.Body).Decode(&opened))
			conn, err := websocket.Dial(opened.WebSocketDebuggerURL, "", "http://"+m[1])
			must(t, err)
			conn.MaxPayloadBytes = 64 << 20
			b := &tab{conn: conn}
			t.Cleanup(func() { // kill would leave processes behind that still write
				b.do(t, "Browser.close", nil, nil)
				_ = browser.Wait()
			})
			return b
		}
	}
	t.Fatal("chromium did not start")
	return nil
}

// installScript returns a script from an npm package.
func installScript(t *testing.T, pkg, file string) string {
	t.Helper()
	dir := "../../../out/browser"
	must(t, os.MkdirAll(dir, 0o755))
	script := filepath.Join(dir, "node_modules", file)
	if _, err := os.Stat(script); err != nil {
		if out, err := exec.Command("npm", "install", "--prefix", dir, "--no-audit", "--no-fund", pkg).CombinedOutput(); err != nil {
			t.Fatalf("npm: %v: %s", err, out)
		}
	}
	text, err := os.ReadFile(script)
	must(t, err)
	return string(text)
}

// object is a JSON object.
type object map[string]any

// do sends a DevTools command and reads its result.
func (b *tab) do(t *testing.T, method string, params object, result any) {
	t.Helper()
	b.last++
	must(t, websocket.JSON.Send(b.conn, object{"id": b.last, "method": method, "params": params}))
	for {
		var answer struct {
			ID     int
			Method string
			Result json.RawMessage
			Error  *struct{ Message string }
		}
		must(t, websocket.JSON.Receive(b.conn, &answer))
		switch {
		case answer.Method == loadEvent:
			b.loads++
		case answer.ID != b.last: // another event
		case answer.Error != nil:
			t.Fatalf("%s: %s", method, answer.Error.Message)
		default:
			if result != nil {
				must(t, json.Unmarshal(answer.Result, result))
			}
			return
		}
	}
}

// run runs a script in the page and reads its value. It waits for promises.
func (b *tab) run(t *testing.T, script string, value any) {
	t.Helper()
	var ran struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	b.do(t, "Runtime.evaluate", object{"expression": script, "awaitPromise": true, "returnByValue": true}, &ran)
	if ran.ExceptionDetails != nil {
		t.Fatalf("%s: %s", strings.TrimSpace(script[:min(len(script), 80)]), ran.ExceptionDetails.Exception.Description)
	}
	if value != nil {
		must(t, json.Unmarshal(ran.Result.Value, value))
	}
}

// open navigates to a page and waits until it has loaded.
func (b *tab) open(t *testing.T, url string) {
	t.Helper()
	b.do(t, "Page.navigate", object{"url": url}, nil)
	b.run(t, `new Promise(done => document.readyState === "complete" ? done() : addEventListener("load", () => done()))`, nil)
}

const loadEvent = "Page.loadEventFired"

// navigate runs an action and waits for the page to which it leads. It also works while scripts are disabled.
func (b *tab) navigate(t *testing.T, action func()) {
	t.Helper()
	b.do(t, "Page.enable", nil, nil)
	before := b.loads
	action()
	for event := (struct{ Method string }{}); b.loads == before && event.Method != loadEvent; {
		must(t, websocket.JSON.Receive(b.conn, &event))
	}
}

// click fills in form fields by name, clicks the link or button with a label, and expects a text on the next page.
func (b *tab) click(t *testing.T, label string, fields object, want string) {
	t.Helper()
	for name, value := range fields {
		b.run(t, fmt.Sprintf(`document.getElementsByName(%q)[0].value = %q`, name, value), nil)
	}
	b.navigate(t, func() {
		b.run(t, fmt.Sprintf(`[...document.querySelectorAll("main :is(a, button)")].find(e => e.textContent === %q).click()`, label), nil)
	})
	var text string
	if b.run(t, `document.body.innerText`, &text); !strings.Contains(text, want) {
		t.Fatalf("after %q, want %q in\n%s", label, want, text)
	}
}

// picture returns a PNG screenshot of the whole page.
func (b *tab) picture(t *testing.T) []byte {
	t.Helper()
	var shot struct{ Data []byte }
	b.do(t, "Page.captureScreenshot", object{"captureBeyondViewport": true}, &shot)
	return shot.Data
}
