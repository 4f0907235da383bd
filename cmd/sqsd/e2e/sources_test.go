package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/config"
)

// parseSettings returns a server's settings from its arguments, environment and configuration file.
func parseSettings(args []string) (*config.Settings, error) {
	s := config.New()
	if err := s.Flags.Parse(config.LongFlags(s.Flags, args)); err != nil {
		return s, err
	}
	return s, s.Complete()
}

func TestHelpListsEverySetting(t *testing.T) {
	out := newOutput()
	if code := cli.Run(t.Context(), []string{"-h"}, out, out); code != exitOK {
		t.Errorf("-h exits with %d", code)
	}
	for _, name := range append(config.Names(config.New().Flags), "help", "version") {
		if n := len(regexp.MustCompile(`(?m)^ {2,6}(-., )?--`+name+` `).FindAllString(out.String(), -1)); n != 1 {
			t.Errorf("the help lists --%s %d times", name, n)
		}
	}
	_, last, _ := strings.Cut(out.String(), "\nTest mode:\n")
	got := strings.Fields(strings.Join(regexp.MustCompile(`(?m)^ {6}--\S+`).FindAllString(last, -1), ""))
	if !slices.Equal(got, []string{"--test", "--url-file", "--chaos", "--exit-with-parent"}) {
		t.Errorf("the help ends with %q, want the flags of test mode", got)
	}
}

func TestExitCodesAndOutputStreams(t *testing.T) {
	for _, c := range []struct {
		args           string
		code           int
		stdout, stderr string // expected prefixes
	}{
		{"-help", exitOK, "sqsd serves", ""},
		{"queue", exitOK, "Lists, inspects and manages queues", ""},
		{"queue list -h", exitOK, "Lists queues and their message counts", ""},
		{"help members drain", exitOK, "Transfer leadership away", ""},
		{"serve", exitUsage, "", `sqsd: unknown command "serve"`},
		{"--open-access=maybe", exitUsage, "", `sqsd: invalid argument "maybe"`},
		{"-listen", exitUsage, "", "sqsd: flag needs an argument: --listen"},
		{"queue remove q", exitFailed, "", `sqsd queue: unknown command "remove"`},
		{"queue list --outptu json", exitFailed, "", "sqsd queue list: unknown flag --outptu (did you mean --output?)\n"},
		{"--data-dir absent health", exitFailed, "", "sqsd health: no node is running on absent"},
		{"status --data-dir absent", 10, "\ncluster status is unavailable: no node is running on absent", ""},
	} {
		stdout, stderr := newOutput(), newOutput()
		code := cli.Run(t.Context(), strings.Fields(c.args), stdout, stderr)
		if code != c.code || !strings.HasPrefix(stdout.String(), c.stdout) || !strings.HasPrefix(stderr.String(), c.stderr) ||
			(c.stdout == "") != (stdout.String() == "") || (c.stderr == "") != (stderr.String() == "") {
			t.Errorf("sqsd %s: exit code %d, prints %q and on standard error %q; want %d, %q and %q", c.args, code, stdout, stderr,
				c.code, c.stdout, c.stderr)
		}
	}
}

func TestInvalidFlagPrintsTwoLines(t *testing.T) {
	const want = "sqsd: unknown flag --lisen (did you mean --listen?)\nsee sqsd -h\n"
	out := newOutput()
	if code := cli.Run(t.Context(), []string{"--lisen", "127.0.0.1:0"}, out, out); code != exitUsage || out.String() != want {
		t.Errorf("sqsd ends with %d and says %q, want %d and %q", code, out, exitUsage, want)
	}
}

func TestInvalidEnvironmentVariableIsRejected(t *testing.T) {
	t.Setenv("SQSD_OPEN_ACCESS", "yes")
	const want = `SQSD_OPEN_ACCESS: invalid argument "yes" for "--open-access" flag: must be true or false`
	if code, stderr := try(t); code != exitUsage || !strings.Contains(stderr, want) {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestMisspeltVariableStopsTheStartup(t *testing.T) {
	t.Setenv("SQSD_OPENACCESS", "true")
	if code, stderr := try(t); code != exitUsage || !strings.Contains(stderr, "rename it to SQSD_OPEN_ACCESS") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
