package console

import "testing"

func TestMarkCommandsEscapesHTML(t *testing.T) {
	const want = "&lt;b&gt; <code>sqsd queue create &lt;/code&gt;</code>, or wait"
	if got := markCommands("<b> sqsd queue create </code>, or wait"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
