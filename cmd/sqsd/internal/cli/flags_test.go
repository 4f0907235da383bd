package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// eachFlag visits every flag that takes a value, with the words that name it on a command line.
func eachFlag(cmd *cobra.Command, visit func(words string, f *pflag.Flag)) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.NoOptDefVal == "" {
			visit(cmd.CommandPath()+" --"+f.Name, f)
		}
	})
	for _, sub := range cmd.Commands() {
		eachFlag(sub, visit)
	}
}

func TestEveryFlagRejectsAnEmptyValue(t *testing.T) {
	for _, empty := range []string{"", " ", `""`} {
		var accepting []string
		eachFlag(Root(), func(words string, f *pflag.Flag) {
			if err := f.Value.Set(empty); err == nil || !strings.Contains(err.Error(), "is empty") {
				accepting = append(accepting, words)
			}
		})
		if !slices.Equal(accepting, []string{"sqsd check --encryption-keys"}) { // where it forbids encrypted messages
			t.Errorf("%q is accepted by %q", empty, accepting)
		}
	}
}

func TestEveryNumberIsDecimal(t *testing.T) {
	var seen []string
	eachFlag(Root(), func(words string, f *pflag.Flag) {
		if !strings.Contains(f.Value.Type(), "int") && f.Value.Type() != "seconds" {
			return
		}
		seen = append(seen, words)
		if err := f.Value.Set("010"); err != nil || f.Value.String() != "10" {
			t.Errorf("%s 010 is %s, %v", words, f.Value, err)
		}
		for _, text := range []string{"0x10", "0b1", "1_0"} {
			if f.Value.Set(text) == nil {
				t.Errorf("%s %s is %s", words, text, f.Value)
			}
		}
	})
	if !slices.Contains(seen, "sqsd backup --keep") || !slices.Contains(seen, "sqsd queue send --delay") {
		t.Errorf("only these flags take numbers: %q", seen)
	}
}

func TestOnlyANegationClearsAFlag(t *testing.T) {
	for flags, want := range map[string]string{
		"--no-filter":             "",
		"--filter=":               "use --no-filter",
		"--no-filter=false":       "takes no value",
		"--filter {} --no-filter": "use either",
		"--no-filter --filter {}": "use either",
	} {
		root := parseOnly(Root())
		root.SetArgs(strings.Fields("topic subscribe t q " + flags))
		cmd, err := root.ExecuteC()
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
		if err == nil && !cmd.Flags().Changed("filter") {
			t.Errorf("%s leaves the filter unchanged", flags)
		}
	}
}
