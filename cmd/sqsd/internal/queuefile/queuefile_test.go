package queuefile

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/datadriven"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

var testAccount = iam.Account{ID: "123456789012", Region: "eu-west-1"}

// parse reads content as if it were in the named file, with env as the environment.
func parse(name, content string, options Options, env map[string]string) (*File, error) {
	lookupEnv := func(name string) (string, bool) {
		value, ok := env[name]
		return value, ok
	}
	return (&reader{Options: options, account: testAccount, lookupEnv: lookupEnv}).read(name, content)
}

// describe returns the queues and warnings of a file, or its error.
func describe(file *File, err error) string {
	if err != nil {
		return fmt.Sprintf("error: %v\n", err)
	}
	var out strings.Builder
	for _, q := range file.Queues {
		fmt.Fprintln(&out, q.Queue)
		if topics := file.Grants[q.Queue]; topics != nil {
			fmt.Fprintln(&out, "  allows", topics)
		}
		for _, p := range q.Attributes {
			fmt.Fprintf(&out, "  %s: %s\n", p.Name, p.Value)
		}
		for _, p := range q.Initial {
			fmt.Fprintf(&out, "  initial %s: %s\n", p.Name, p.Value)
		}
		for _, p := range q.Tags {
			fmt.Fprintf(&out, "  tag %q: %q\n", p.Name, p.Value)
		}
	}
	for _, t := range file.Topics {
		fmt.Fprintln(&out, "topic", t.Topic, t.Attributes, t.Tags)
		for _, s := range file.Subscriptions {
			if s.Topic == t.Topic {
				fmt.Fprintln(&out, " ", s.Queue, s.Attributes)
			}
		}
	}
	for _, t := range file.Triggers {
		fmt.Fprintln(&out, t.Command("URL"))
	}
	for _, fault := range file.Faults {
		fmt.Fprintln(&out, "fault:", fault)
	}
	for _, warning := range file.Warnings {
		fmt.Fprintln(&out, "warning:", warning)
	}
	return out.String()
}

func writeFile(t *testing.T, name, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestFormats runs the scripts in testdata, each in an empty directory. Run it with -rewrite to regenerate their output.
//
//	write NAME                                                        saves the input as a file
//	read NAME [stage=S] [stack=S] [param|import|env=(N=V, …)]       reads the input as a queue file, or else the saved file
//
// The arguments skip-invalid and omit-settings of read set those options.
func TestFormats(t *testing.T) {
	datadriven.Walk(t, "testdata/formats", func(t *testing.T, path string) {
		dir := t.TempDir()
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			name := filepath.Join(dir, d.CmdArgs[0].Key)
			if d.Input != "" {
				writeFile(t, name, d.Input+"\n")
			}
			if d.Cmd == "write" {
				return ""
			}
			var options Options
			var env Params
			options.SkipInvalid = d.HasArg("skip-invalid")
			options.OmitSettings = d.HasArg("omit-settings")
			d.MaybeScanArgs(t, "stage", &options.Stage)
			d.MaybeScanArgs(t, "stack", &options.StackName)
			for key, into := range map[string]interface{ Set(string) error }{"param": &options.Params, "import": &options.Imports, "env": &env} {
				if arg, ok := d.Arg(key); ok {
					if err := into.Set(strings.Join(arg.Vals, ",")); err != nil {
						t.Fatal(err)
					}
				}
			}
			content, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			out := describe(parse(name, string(content), options, env))
			out = strings.ReplaceAll(out, syscall.ENOENT.Error(), "no such file or directory") // Windows has another text
			return strings.NewReplacer(dir+string(filepath.Separator), "", dir, ".").Replace(out)
		})
	})
}

func TestParseErrorsIdentifyInvisibleCharacters(t *testing.T) {
	for content, want := range map[string]string{
		"":                                     "the file is empty",
		"- name: a\n\x1a":                      "line 2: remove the control character U+001A",
		"- name: a\n  tags:\n\ta: b":           "line 3: invalid YAML: the line is indented with a tab",
		"- name: a\n\u00a0\u00a0tags: {}":      "line 2: invalid YAML: the line contains a no-break space",
		"- name:\u00a0a\n  tags: {}":           "line 1: invalid YAML: the line contains a no-break space",
		"Resources:\n\u00a0\u00a0Q: {Type: x}": `line 2: the key "\u00a0\u00a0Q" has an invisible character`,
		`- {name: a, "\e[2J": 1}`:              `unknown key "\x1b[2J"`,
		`- {name: a, tags: {"\e[2J": }}`:       `\u001b[2J has no value`,
	} {
		if got := describe(parse("a.yaml", content, Options{}, nil)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
	}
}

func TestIncludesStayInsideTheProject(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/secret.yml", "name: leaked")
	writeFile(t, dir+"/repo/.git/HEAD", "")
	writeFile(t, dir+"/repo/shared.yml", "name: shared")
	writeFile(t, dir+"/repo/service/folder.yml/a", "")
	writeFile(t, dir+"/repo/service/.env", "name: leaked")
	if err := os.Symlink("../../secret.yml", dir+"/repo/service/link.yml"); err != nil {
		t.Skip(err)
	}
	for path, want := range map[string]string{
		"../shared.yml":     "shared\n",
		"../../secret.yml":  "outside the project directory",
		dir + "/secret.yml": "outside the project directory",
		"link.yml":          "link.yml is not read",
		"folder.yml":        "not a regular file",
		".env":              "its extension is not",
	} {
		content := "service: s\nresources: {Resources: {Q: {Type: AWS::SQS::Queue, Properties: {QueueName: '${file(" + path + "):name}'}}}}"
		got := describe(parse(dir+"/repo/service/serverless.yml", content, Options{}, nil))
		if !strings.Contains(got, want) || strings.Contains(got, "leaked") {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestParamsSplitOnlyBeforeAName(t *testing.T) {
	var got Params
	for _, text := range []string{"Env=test,Names=a, b Empty=", "Url=http://h/?a=b"} {
		if err := got.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	if want := (Params{"Env": "test", "Names": "a, b", "Empty": "", "Url": "http://h/?a=b"}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, text := range []string{"", "Env", "x Env=test", "ParameterKey=Env,ParameterValue=test"} {
		if got.Set(text) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestParamsAreCleanedLikeOtherValues(t *testing.T) {
	for text, want := range map[string]string{
		`Env="prod"`: "prod", "Env='prod',": "prod", "Env= prod ": "prod", "Env=prod\r": "prod", `Env='{"a": ["b"]}'`: `{"a": ["b"]}`,
	} {
		var got Params
		if err := got.Set(text); err != nil || got["Env"] != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{`Env="prod`, "Env=prod;", "Env=prod # live", "Env=$STAGE", "Env=pr\u200bod"} {
		if new(Params).Set(text) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestStageIsCleanedLikeOtherValues(t *testing.T) {
	const service = "service: s\nresources: {Resources: {Q: {Type: AWS::SQS::Queue, Properties: {QueueName: '${sls:stage}'}}}}"
	if got := describe(Parse("serverless.yml", service, testAccount, Options{Stage: "'prod'\r"})); got != "prod\n" {
		t.Errorf("got %s", got)
	}
}

func TestUsesAccountIgnoresDeadLetterARNs(t *testing.T) {
	const queue = "Resources: {D: {Type: AWS::SQS::Queue}, Q: {Type: AWS::SQS::Queue, Properties: %s}}"
	for properties, want := range map[string]bool{
		"{RedrivePolicy: {deadLetterTargetArn: !GetAtt D.Arn, maxReceiveCount: 1}}": false,
		`{QueueName: !Sub "q-${AWS::AccountId}"}`:                                   true,
		"{Tags: [{Key: dlq, Value: !GetAtt D.Arn}]}":                                true,
		"{Tags: [{Key: dlq, Value: !Ref D}]}":                                       true,
	} {
		file, err := parse("a.yaml", fmt.Sprintf(queue, properties), Options{}, nil)
		if err != nil || file.UsesAccount != want {
			t.Errorf("%s: got %+v, %v, want %v", properties, file, err, want)
		}
	}
}

func TestRedrivePolicyInAFileMayHaveOtherKeys(t *testing.T) {
	const policy = `{"deadLetterTargetArn": "arn:aws:sqs:eu-west-1:123456789012:d", "maxReceiveCount": 1, "note": "x"}`
	file, err := parse("a.yaml", "- name: d\n- {name: q, attributes: {RedrivePolicy: '"+policy+"'}}\n", Options{}, nil)
	if err != nil || len(file.Queues) != 2 || file.Queues[1].DeadLetterQueue() != file.Queues[0].Queue {
		t.Errorf("got %+v, %v", file, err)
	}
}

// FuzzRead covers all readers: the name selects HOCON, and the content selects the other formats.
func FuzzRead(f *testing.F) {
	scripts, _ := filepath.Glob("testdata/formats/*")
	for _, script := range scripts {
		content, err := os.ReadFile(script)
		if err != nil {
			f.Fatal(err)
		}
		for _, example := range strings.Split(string(content), "\nread ")[1:] {
			command, rest, _ := strings.Cut(example, "\n")
			input, _, _ := strings.Cut(rest, "----\n")
			f.Add(strings.Contains(command, ".conf"), input)
		}
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, isHOCON bool, content string) {
		name := filepath.Join(dir, map[bool]string{true: "a.conf", false: "a.yaml"}[isHOCON])
		file, err := parse(name, content, Options{SkipInvalid: true}, nil)
		if err != nil {
			if !strings.HasPrefix(err.Error(), name+": ") {
				t.Errorf("the error does not name the file: %v", err)
			}
			return
		}
		for _, q := range file.Queues {
			if err := wire.Validate(&wire.CreateQueueRequest{QueueName: q.Queue, Attributes: q.Attributes, Tags: q.Tags}); err != nil {
				t.Errorf("queue %q is invalid: %v", q.Queue, err)
			}
		}
	})
}
