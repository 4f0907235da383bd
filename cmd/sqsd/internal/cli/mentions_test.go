package cli

import (
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	// mentionedCommand matches "sqsd" as a program, and mentionedArguments the rest of its command line.
	mentionedCommand   = regexp.MustCompile("(?m)(?:^|[\\s\"`(>]|bin/| /|run \\./cmd/)sqsd ")
	mentionedArguments = regexp.MustCompile("^(.*?)(?:[\n\"`;|&#<()]|[,.:](?:\\s|$)| sqsd |$)")
	mentionedFlag      = regexp.MustCompile("(?:^|[\\s\"`(\\[>])--([a-z][a-z-]*[a-z])(?:$|[^%a-z-])")
	commandWord        = regexp.MustCompile(`^[a-z][a-z-]*$`)
	markdownCode       = regexp.MustCompile("(?s)```.*?```|`[^`]+`")

	// proseWords follow "sqsd" or a command group in a sentence, where they do not name a subcommand.
	proseWords = strings.Fields(`already and as at before binary can cannot cluster commands creates delivers does for from generated has
		if ignores in is lacks lists never node on or peer rejects runs serves shows supports that to uses will with would`)
	// otherFlags belong to sqssim, sqsbench, package.sh, move.py and the AWS CLI, or are placeholders.
	otherFlags = strings.Fields(`break calls follow frames node suspects base report tolerate
		against also-against budget dir endpoint-url equivalent-after max-inconclusive mutant name no-sign-request
		list package runs sample sample-seed seeds since unit-tests explain max-kinds shrink workers
		only out plan profile profiles queue-name record redrive require-marks require-probes show-probes start summary`)
)

func commandHasFlag(c *cobra.Command, name string) bool {
	c.InitDefaultHelpFlag()
	c.InitDefaultVersionFlag()
	return c.Flag(name) != nil
}

func treeHasFlag(c *cobra.Command, name string) bool {
	return commandHasFlag(c, name) || slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool { return treeHasFlag(sub, name) })
}

// unknownCommands checks the subcommands and flags of every sqsd command line in a text.
func unknownCommands(root *cobra.Command, text string) (problems []string) {
	for _, at := range mentionedCommand.FindAllStringIndex(text, -1) {
		c, afterFlag := root, false
		for word := range strings.FieldsSeq(mentionedArguments.FindStringSubmatch(text[at[1]:])[1]) {
			if slices.Contains(proseWords, word) && !slices.ContainsFunc(c.Commands(), func(s *cobra.Command) bool { return s.Name() == word }) {
				break
			}
			if flag := mentionedFlag.FindStringSubmatch(word); flag != nil {
				if afterFlag = true; !commandHasFlag(c, flag[1]) {
					problems = append(problems, fmt.Sprintf("%s has no flag --%s", c.CommandPath(), flag[1]))
				}
			} else if sub, _, _ := c.Find([]string{word}); sub != c {
				c = sub
			} else if c.HasSubCommands() && !afterFlag {
				if commandWord.MatchString(word) {
					problems = append(problems, fmt.Sprintf("%s has no command %q (if that is prose, add it to proseWords)", c.CommandPath(), word))
				}
				break
			}
		}
	}
	return problems
}

// unknownFlags checks that every flag in a text belongs to some command.
func unknownFlags(root *cobra.Command, text string) (problems []string) {
	for word := range strings.FieldsSeq(text) {
		if flag := mentionedFlag.FindStringSubmatch(word); flag != nil && !treeHasFlag(root, flag[1]) && !slices.Contains(otherFlags, flag[1]) {
			problems = append(problems, fmt.Sprintf("no command has the flag --%s (if another program does, add it to otherFlags)", flag[1]))
		}
	}
	return problems
}

// unknownMentions checks the parts of a file that users read.
func unknownMentions(root *cobra.Command, name, text string) (problems []string) {
	switch path.Ext(name) {
	case ".go":
		text = stringLiterals(text)
	case ".md":
		// Here "sqsd" is the name of a container, a release, a profile, a user or a service.
		otherPrograms := regexp.MustCompile(`(?m)(^ *|` + "`" + `|sudo )(docker (run|build)|helm|python|useradd|import|from) .*`)
		for _, code := range markdownCode.FindAllString(text, -1) {
			if !strings.HasPrefix(code, "```") {
				code = strings.Join(strings.Fields(code), " ")
			}
			problems = append(problems, unknownCommands(root, otherPrograms.ReplaceAllString(strings.ReplaceAll(code, "\\\n", ""), ""))...)
			if strings.HasPrefix(code, "`--") {
				problems = append(problems, unknownFlags(root, code)...)
			}
		}
		return problems
	}
	return append(unknownCommands(root, text), unknownFlags(root, text)...)
}

// stringLiterals returns the strings in Go source, separated by newlines unless the source concatenates them.
func stringLiterals(source string) string {
	var all strings.Builder
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", 1, len(source)), []byte(source), nil, 0)
	for open := false; ; {
		switch _, kind, literal := s.Scan(); {
		case kind == token.EOF:
			return all.String()
		case kind == token.STRING:
			text, _ := strconv.Unquote(literal)
			all.WriteString(text)
			open = true
		case kind != token.ADD && open:
			all.WriteByte('\n')
			open = false
		}
	}
}

func TestMentionedCommandsAndFlagsExist(t *testing.T) {
	root, repository := Root(), os.DirFS("../../../..")
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, top := range []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "docs", "cmd/sqsd/internal", "node", "wire"} {
		err := fs.WalkDir(repository, top, func(name string, _ fs.DirEntry, err error) error {
			checked := slices.Contains([]string{".md", ".go", ".html"}, path.Ext(name)) || name == "docs/deploy/alerts.yml"
			if err != nil || !checked || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
				return err
			}
			text, err := fs.ReadFile(repository, name)
			for _, problem := range unknownMentions(root, name, string(text)) {
				t.Errorf("%s: %s", name, problem)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestMentionCheckFindsMistakes(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"a.md", "Run `sudo sqsd\n  undrain`.", `sqsd has no command "undrain"`},
		{"a.md", "`sqsd members evict 3`", `sqsd members has no command "evict"`},
		{"a.md", "```\nsqsd queue peek jobs \\\n  --partial\n```", "sqsd queue peek has no flag --partial"},
		{"a.md", "Set `--no-such 3`.", "no command has the flag --no-such"},
		{"a.go", `f("run sqsd queue " + "mend, then retry")`, `sqsd queue has no command "mend"`},
		{"a.html", "<code>sqsd users</code>", `sqsd has no command "users"`},
		{"alerts.yml", `summary: "run sqsd import --shards 3"`, "sqsd import has no flag --shards"},
	} {
		if got := unknownMentions(Root(), c.file, c.text); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}
