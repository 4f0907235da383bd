package e2e

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/config"
)

// parseSettings is what a server is told by arguments, and by its environment and configuration file.
func parseSettings(args []string) (*config.Settings, error) {
	s := config.New()
	if err := s.Flags.Parse(config.LongFlags(s.Flags, args)); err != nil {
		return s, err
	}
	return s, s.Complete()
}

func TestFlagsHaveOneDashOrTwo(t *testing.T) {
	for _, args := range []string{
		"--region x --open-access", "-region x -open-access", "--region=x --open-access=true", "-region=x -open-access=1",
		"-region y -open-access=F -region x -open-access=T", "-listen 127.0.0.1:1 --region x -open-access",
	} {
		if s, err := parseSettings(strings.Fields(args)); err != nil || s.SQS.Region != "x" || !s.OpenAccess {
			t.Errorf("%s: region %q, open access %v, error %v", args, s.SQS.Region, s.OpenAccess, err)
		}
	}
	if s, err := parseSettings([]string{"-region", "-x"}); err != nil || s.SQS.Region != "-x" {
		t.Errorf("a value with a dash: %v", err)
	}
}

func TestSettingsComeFromFlagsThenEnvironmentThenFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sqsd.conf")
	lines := "# a comment\nregion from-file\naccount 222222222222\nlog-level warn\n"
	must(t, os.WriteFile(file, []byte(lines), 0o644))
	t.Setenv("SQSD_REGION", "from-env")
	t.Setenv("SQSD_LOG_LEVEL", "error")
	s, err := parseSettings([]string{"--config", file, "--log-level", "debug"})
	must(t, err)
	level := s.Flags.Lookup("log-level").Value.String()
	if s.SQS.Account != "222222222222" || s.SQS.Region != "from-env" || level != "debug" {
		t.Errorf("account %s from the file, region %s from the environment, level %s from the flags",
			s.SQS.Account, s.SQS.Region, level)
	}
}

func TestHelpListsEverySetting(t *testing.T) {
	out := newOutput()
	if code := cli.Run(t.Context(), []string{"-h"}, out, out); code != exitOK {
		t.Errorf("-h exits with %d", code)
	}
	for _, name := range config.Names(config.New().Flags) {
		if !strings.Contains(out.String(), " --"+name+" ") {
			t.Errorf("the help does not show --%s", name)
		}
	}
}

func TestExitCodesAndWhereACommandPrints(t *testing.T) {
	for _, c := range []struct {
		args           string
		code           int
		stdout, stderr string // what is printed begins so
	}{
		{"-help", exitOK, "sqsd serves", ""},
		{"queue", exitOK, "Lists queues", ""},
		{"queue list -h", exitOK, "Queues and how many", ""},
		{"help members drain", exitOK, "Let others lead", ""},
		{"serve", exitUsage, "", `sqsd: there is no command "serve"`},
		{"--open-access=maybe", exitUsage, "", `sqsd: invalid argument "maybe"`},
		{"-listen", exitUsage, "", "sqsd: flag needs an argument: --listen"},
		{"queue remove q", exitFailed, "", `sqsd queue: unknown command "remove"`},
		{"queue list --outptu json", exitFailed, "", "sqsd queue list: there is no flag --outptu (did you mean --output?)\n"},
		{"--data-dir absent health", exitFailed, "", "sqsd health: no node runs on absent"},
		{"status --data-dir absent", int(cli.FoundNow), "\nthe cluster cannot be seen: no node runs on absent", ""},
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

func TestAWrongFlagIsAnsweredInTwoLines(t *testing.T) {
	const want = "sqsd: there is no flag --lisen (did you mean --listen?)\nsee sqsd -h\n"
	out := newOutput()
	if code := cli.Run(t.Context(), []string{"--lisen", "127.0.0.1:0"}, out, out); code != exitUsage || out.String() != want {
		t.Errorf("sqsd ends with %d and says %q, want %d and %q", code, out, exitUsage, want)
	}
}

func TestErrorsOfAConfigurationFileSayWhere(t *testing.T) {
	for line, says := range map[string]string{
		"data_dir /var/lib/sqsd": `"data_dir" is no setting (did you mean data-dir?): a line is the name of one, a space and its value`,
		"region=eu-west-1":       `"region=eu-west-1" is no setting: a line is the name of one, a space and its value`,
		"data-dir":               `data-dir has no value: a line is the name of a setting, a space and its value`,
		"data-dir ~/x":           `invalid argument "~/x" for "--data-dir" flag: begins with ~, which only a shell replaces: write the whole path`,
		"region eu-west-1":       `region stands in line 2 already: take one of them away`,
		"account 12":             `account "12": must be 12 digits`,
		"listen 9324":            `--listen "9324": must be host:port, such as 127.0.0.1:9324`,
		"shards many":            `invalid argument "many" for "--shards" flag: must be a whole number from 1 to 256`,
	} {
		file := filepath.Join(t.TempDir(), "sqsd.conf")
		must(t, os.WriteFile(file, []byte("# settings\nregion us-east-1\n"+line+"\n"), 0o644))
		if code, stderr := try(t, "--config", file); code != exitUsage || !strings.Contains(stderr, file+":3: "+says+"\n") {
			t.Errorf("%s: exit code %d: %s", line, code, stderr)
		}
	}
}

func TestASettingIsTheSameHoweverItWasSaved(t *testing.T) {
	t.Chdir(t.TempDir())
	wantDir := func(name string, args ...string) {
		t.Helper()
		if s, err := parseSettings(args); err != nil || s.DataDir != "/my data" || s.SQS.Region != "eu-west-1" {
			t.Errorf("%s: the data is in %q, the region is %q: %v", name, s.DataDir, s.SQS.Region, err)
		}
	}
	for _, content := range []string{
		"data-dir /my data\nregion eu-west-1", "\ufeffdata-dir /my data\r\nregion eu-west-1\r\n", "data-dir\t'/my data'\n\tregion  \"eu-west-1\"",
		"# gr\xfcn\ndata-dir \"/my data\" # the \"old\" one\nregion eu-west-1\t# x\n", "\xff\xfe" + strings.Join(strings.Split("data-dir /my data\nregion eu-west-1\n", ""), "\x00") + "\x00",
	} {
		must(t, os.WriteFile("sqsd.conf", []byte(content), 0o600))
		wantDir(fmt.Sprintf("%q", content), "--config", "sqsd.conf")
	}
	t.Setenv("SQSD_DATA_DIR", `"/my data"`)
	t.Setenv("SQSD_CREDENTIALS", `""`)
	wantDir("variables in quotes", "--region", " eu-west-1\r")
}

// A server that made a directory of such a name has its messages there.
func TestAnOddDataDirectoryThatIsThereStaysInUse(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("sqsd.conf", []byte("data-dir = x\n"), 0o600))
	if _, err := parseSettings([]string{"--config", "sqsd.conf"}); err == nil || !strings.Contains(err.Error(), `sqsd.conf:1: invalid argument "= x"`) {
		t.Errorf("a new one: %v", err)
	}
	must(t, os.Mkdir("= x", 0o700))
	s, err := parseSettings([]string{"--config", "sqsd.conf"})
	log := newOutput()
	if s.WarnOddDirectory(slog.New(slog.NewTextHandler(log, nil))); err != nil || s.DataDir != "= x" || !strings.Contains(log.String(), "odd name") {
		t.Errorf("the data is in %q: %v; the log says %s", s.DataDir, err, log)
	}
}

func TestAWrongValueInTheEnvironmentIsRefused(t *testing.T) {
	t.Setenv("SQSD_OPEN_ACCESS", "yes")
	const want = `SQSD_OPEN_ACCESS: invalid argument "yes" for "--open-access" flag: must be true or false`
	if code, stderr := try(t); code != exitUsage || !strings.Contains(stderr, want) {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestMisspeltVariablesOfTheEnvironmentAreWarnedAbout(t *testing.T) {
	for entry, says := range map[string]string{
		"SQSD_DATADIR=/data":     "setting (did you mean SQSD_DATA_DIR?)\" variable=SQSD_DATADIR",
		"SQSD_data_dir=/data":    "setting (did you mean SQSD_DATA_DIR?)\" variable=SQSD_data_dir",
		"sqsd_data_dir=/data":    "setting (did you mean SQSD_DATA_DIR?)\" variable=sqsd_data_dir",
		"SQSD_FLAVOUR=vanilla":   "no such setting\" variable=SQSD_FLAVOUR",
		"SQSD_PORT=9324":         "no such setting\" variable=SQSD_PORT",
		"SQSD_DATA_DIR=/data":    "",
		"SQSDATA=/data":          "",
		"SQSD_SERVICE_HOST=a":    "", // Kubernetes has a service that is called sqsd
		"SQSD_PORT=tcp://a:1":    "",
		"SQSD_PORT_1_TCP_PORT=":  "",
		"SQSD_PEERS_PORT=tcp://": "",
	} {
		log := newOutput()
		config.New().WarnUnknownVariables(slog.New(slog.NewTextHandler(log, nil)), []string{"PATH=/bin", entry})
		if got := log.String(); !strings.Contains(got, says) || (got != "") != (says != "") {
			t.Errorf("%s: the log says %q, want %q", entry, got, says)
		}
	}
}

// The warning is most useful to whoever sees the server refuse to start.
func TestMisspeltVariablesAreSeenWhenTheServerDoesNotStart(t *testing.T) {
	t.Setenv("SQSD_OPENACCESS", "true")
	if _, stderr := try(t, "--listen", "0.0.0.0:0"); !strings.Contains(stderr, "did you mean SQSD_OPEN_ACCESS?") {
		t.Errorf("sqsd said only: %s", stderr)
	}
}

func TestNodesThatStartAClusterAndThoseThatJoinItMayHaveTheSameSettings(t *testing.T) {
	const all = "--peers 1=a:1,2=b:1,3=c:1 --join a:1,b:1,c:1 --insecure-peers --peer-address "
	for address, want := range map[string]string{"b:1": "node 2 of 3, joins 0", "d:1": "node 0 of 0, joins 3"} {
		s, err := parseSettings(strings.Fields(all + address))
		if got := fmt.Sprintf("node %d of %d, joins %d", s.Node, len(s.Peers), len(s.Join)); err != nil || got != want {
			t.Errorf("at %s: %s, %v; want %s", address, got, err, want)
		}
	}
}
