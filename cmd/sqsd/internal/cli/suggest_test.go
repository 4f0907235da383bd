package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// parseOnly keeps the commands of a tree from running.
func parseOnly(cmd *cobra.Command) *cobra.Command {
	cmd.PersistentPreRunE, cmd.RunE = nil, func(*cobra.Command, []string) error { return nil }
	for _, sub := range cmd.Commands() {
		parseOnly(sub)
	}
	return cmd
}

func TestUnknownCommandsAndFlagsGetSuggestions(t *testing.T) {
	for typed, want := range map[string]string{
		"serve --port 1":                   "without a command",
		"--port 1":                         "did you mean --listen HOST:PORT?",
		"sqs list-queues":                  "did you mean sqsd queue list?",
		"sns publish --message m":          "did you mean sqsd topic publish?",
		"create-topic t":                   "did you mean sqsd topic create?",
		"queue ls":                         "did you mean sqsd queue list?",
		"queue redirve":                    "did you mean sqsd queue redrive?",
		"queue receive --queue-url q":      "did you mean sqsd queue peek?",
		"queue subscribe t q":              "did you mean sqsd topic subscribe?",
		"topic rm t":                       "did you mean sqsd topic delete?",
		"user create u":                    "did you mean sqsd user add?",
		"members list":                     "run sqsd members to list",
		"--endpoint-url u queue list":      "did you mean --endpoint?",
		"--endpoint-url u sqs list-queues": "--endpoint with sqsd queue or sqsd topic?",
		"doctor --endpoint u":              "did you mean --admin?",
		"queue list --json":                "did you mean --output json?",
		"queue list -endpoint u":           "did you mean --endpoint?",
		"queue list --region r":            "set AWS_REGION",
		"queue delete q -f":                "did you mean --yes?",
		"queue send q --message-body m":    "as an argument: sqsd queue send QUEUE [BODY]",
		"topic subscribe t":                "got 1 argument, but the usage is: sqsd topic subscribe TOPIC QUEUE",
		"queue set q --set A=1":            "as an argument: sqsd queue set QUEUE [ATTRIBUTE=VALUE]",
		"topic set t --set A=1":            "as an argument: sqsd topic set TOPIC ATTRIBUTE=VALUE",
		"queue create q A=1 B=2":           "did you mean --set A=1 --set B=2?",

		// Removed flags.
		"--seal-keys k":                   "did you mean --encryption-keys?",
		"check b --seal-keys k":           "did you mean --encryption-keys?",
		"queue peek q --most 1":           "did you mean --limit?",
		"queue create q --dead-letters d": "did you mean --dead-letter-queue?",
		"queue set q --dead-letters d":    "did you mean --dead-letter-queue?",
		"trace --every 1":                 "did you mean --sample?",
	} {
		root := parseOnly(Root())
		root.SetArgs(strings.Fields(typed))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("sqsd %s: got %v, want %q", typed, err, want)
		}
	}
}

func TestSuggestedFlagsExist(t *testing.T) {
	root := Root()
	for _, row := range flagSynonyms {
		if !treeHasFlag(root, row.flag) {
			t.Errorf("flagSynonyms: no command has --%s", row.flag)
		}
	}
}

func TestBackupRejectsOnlyTheBareNameOfABackupsCommand(t *testing.T) {
	for typed, isRejected := range map[string]bool{"list": true, "list dir": true, "./list": false, "lists": false} {
		root := parseOnly(Root())
		root.SetArgs(strings.Fields("backup " + typed))
		err := root.Execute()
		if (err != nil) != isRejected || (isRejected && !strings.Contains(err.Error(), "run sqsd backups list, or write ./list")) {
			t.Errorf("sqsd backup %s: %v", typed, err)
		}
	}
}

func TestInvalidFlagValuesAreExplained(t *testing.T) {
	for typed, want := range map[string]string{
		"queue send q x --delay 1500ms":     `"--delay" flag: must be a whole number of seconds`,
		"queue send q x --delay 9999999999": `"--delay" flag: is out of range`,
		"queue peek q --limit all":          `"--limit" flag: must be a whole number`,
		"queue peek q --after -1":           `"--after" flag: must be a whole number, 0 or more`,
		"backup dir --keep 1d":              `"--keep" flag: must be a whole number`,
		"queue purge q --yes=sure":          `"--yes" flag: must be true or false`,
	} {
		root := parseOnly(Root())
		root.SetArgs(strings.Fields(typed))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("sqsd %s: got %v, want %q", typed, err, want)
		}
	}
}

func TestHelpForAnUnknownCommandGetsASuggestion(t *testing.T) {
	for typed, isUnknown := range map[string]bool{
		"queue lst --help": true, "queue --help": false, "queue --help list": false, "queue show q --help": false, "help queue": false,
		"help queue lst": true, "help queue show q": false, "help": false,
	} {
		var out strings.Builder
		code := Run(t.Context(), strings.Fields(typed), &out, &out)
		if (code != 0) != isUnknown || strings.Contains(out.String(), "did you mean sqsd queue list") != isUnknown {
			t.Errorf("sqsd %s: exit code %d: %s", typed, code, &out)
		}
	}
}
