package cli

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the manual's command reference")

func TestCommandReferenceIsCurrent(t *testing.T) {
	const path = "../../../../docs/reference/commands.md"
	const marker = "<!-- written by go test ./cmd/sqsd/internal/cli -run CommandReference -rewrite -->\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	introduction, _, _ := strings.Cut(string(page), marker)
	want := introduction + marker + reference(t, Root())

	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("the reference differs from the commands' help: run go test ./cmd/sqsd/internal/cli -run CommandReference -rewrite")
	}
}

// repeated matches the parts of a help text that the reference omits: the flags of the command's group, and the hints at --help.
var repeated = regexp.MustCompile(`\nGlobal Flags:\n( .*\n)+|\nUse ".*\n|  -h, --help +help for .*\n`)

// reference returns a section with a command's help, and one for each command below it.
func reference(t *testing.T, c *cobra.Command) string {
	arguments := strings.Fields(c.CommandPath())[1:]
	var help strings.Builder
	if code := Run(t.Context(), append(arguments, "--help"), &help, &help); code != 0 {
		t.Fatalf("%s --help: exit code %d: %s", c.CommandPath(), code, &help)
	}

	text := repeated.ReplaceAllString(help.String(), "")
	text = strings.TrimSuffix(text, "\nFlags:\n")

	level := "##"
	if len(arguments) > 1 {
		level = "###"
	}
	sections := fmt.Sprintf("\n%s %s\n\n```text\n%s```\n", level, c.CommandPath(), text)

	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			sections += reference(t, sub)
		}
	}
	return sections
}
