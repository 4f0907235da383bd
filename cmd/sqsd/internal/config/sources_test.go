package config

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// parseSettings reads the settings from arguments, the environment and the configuration file.
func parseSettings(args []string) (*Settings, error) {
	s := New()
	if err := s.Flags.Parse(LongFlags(s.Flags, args)); err != nil {
		return s, err
	}
	return s, s.Complete()
}

func TestFlagsAcceptOneOrTwoDashes(t *testing.T) {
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

func TestConfigurationFileErrorsNameTheirLine(t *testing.T) {
	for line, says := range map[string]string{
		"data_dir /var/lib/sqsd": `unknown setting "data_dir" (did you mean data-dir?): write each line as "name value"`,
		"region=eu-west-1":       `unknown setting "region=eu-west-1": write each line as "name value"`,
		"data-dir":               `data-dir has no value: write the line as "name value", or remove it`,
		"seal-keys /keys":        "the setting seal-keys was removed: rename it to encryption-keys",
		`encryption-keys ""`:     `encryption-keys has no value: write the line as "name value", or remove it`,
		"data-dir ~/x":           `invalid argument "~/x" for "--data-dir" flag: begins with ~, which only a shell expands: write the full path`,
		"account 12":             `account "12": must be 12 digits`,
		"listen 9324":            `--listen "9324": must be host:port, such as 127.0.0.1:9324`,
		"shards many":            `invalid argument "many" for "--shards" flag: must be a whole number from 1 to 256`,
	} {
		file := filepath.Join(t.TempDir(), "sqsd.conf")
		must(t, os.WriteFile(file, []byte("# settings\nregion us-east-1\n"+line+"\n"), 0o644))
		if _, err := parseSettings([]string{"--config", file}); fmt.Sprint(err) != file+":3: "+says {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestDuplicateSettingUsesLastValueAndWarns(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("sqsd.conf", []byte("region ${REGION}\nlog-level warn\nregion eu-west-1\n"), 0o600))
	s, err := parseSettings([]string{"--config", "sqsd.conf"})
	must(t, err)
	log := &strings.Builder{}
	s.WarnDuplicates(slog.New(slog.NewTextHandler(log, nil)))
	if s.SQS.Region != "eu-west-1" || !strings.HasSuffix(log.String(), "setting=region ignored=sqsd.conf:1 used=sqsd.conf:3\n") {
		t.Errorf("the region is %s, and the log says %s", s.SQS.Region, log)
	}
}

func TestSettingIsIndependentOfFileFormatting(t *testing.T) {
	t.Chdir(t.TempDir())
	wantDir := func(name string, args ...string) {
		t.Helper()
		if s, err := parseSettings(args); err != nil || s.DataDir != "/my data" || s.SQS.Region != "eu-west-1" {
			t.Errorf("%s: the data is in %q, the region is %q: %v", name, s.DataDir, s.SQS.Region, err)
		}
	}
	for _, content := range []string{
		"data-dir /my data\nregion eu-west-1", "\ufeffdata-dir /my data\r\nregion eu-west-1\r\n", "data-dir\t'/my data'\n\tregion  \"eu-west-1\"",
		"# gr\xfcn\ndata-dir \"/my data\" # the \"old\" one\nregion eu-west-1\t# x\n",
		"\xff\xfe" + strings.Join(strings.Split("data-dir /my data\nregion eu-west-1\n", ""), "\x00") + "\x00",
	} {
		must(t, os.WriteFile("sqsd.conf", []byte(content), 0o600))
		wantDir(fmt.Sprintf("%q", content), "--config", "sqsd.conf")
	}
	t.Setenv("SQSD_DATA_DIR", `"/my data"`)
	t.Setenv("SQSD_ZONE", `""`)
	wantDir("variables in quotes", "--region", " eu-west-1\r")
}

func TestEmptyLinesLeaveTheirSettingsUnset(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("sqsd.conf", []byte("zone\nregion ''\nopen-access \"\"\ntrust-clock\n"), 0o600))
	if s, err := parseSettings([]string{"--config", "sqsd.conf"}); err != nil || s.Zone != "" || s.OpenAccess || !s.TrustClock {
		t.Errorf("zone %q, open access %v, trust in the clock %v, error %v", s.Zone, s.OpenAccess, s.TrustClock, err)
	}
}

func TestBootstrapAndJoiningNodesCanShareSettings(t *testing.T) {
	const all = "--peers 1=a:1,2=b:1,3=c:1 --join a:1,e:1 --insecure-peers --peer-address "
	for address, want := range map[string]string{"b:1": "node 2 of 3, joins 2", "d:1": "node 0 of 0, joins 4"} {
		s, err := parseSettings(strings.Fields(all + address))
		if got := fmt.Sprintf("node %d of %d, joins %d", s.Node, len(s.Peers), len(s.Join)); err != nil || got != want {
			t.Errorf("at %s: %s, %v; want %s", address, got, err, want)
		}
	}
}
