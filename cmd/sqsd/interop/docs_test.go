//go:build interop

package interop

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness/manual"
)

const (
	page     = "../../../docs/use/clients.md"
	pageHost = "127.0.0.1:9324" // the server's address in the page
)

// exampleTime bounds an example.
const exampleTime = 2 * time.Minute

// examples are the sections of the page that are programs.
var examples = []struct {
	section  string
	packages install.Packages
	name     string // the name of its package set
	file     string // the file to write; empty if the section has only commands. A Go program has its own directory
	queue    string // a queue that must exist
	prints   string // the output that signals success; the program may keep running afterwards
}{
	{"AWS CLI", install.Python("cli"), "cli", "", "", `"VisibilityTimeout": "30"`},
	{"Python", install.Python("python"), "python", "jobs.py", "", "done: job 9"},
	{"JavaScript", install.Node("javascript"), "javascript", "jobs.mjs", "", "done: one"},
	{"Go", install.Module("gocloud"), "gocloud", "go/main.go", "", "done: one"},
	{"Java", install.Maven("java"), "java", "Jobs.java", "", "done: one"},
	{"Celery", install.Python("celery"), "celery", "tasks.py", "", "done: one"},
	{"sqs-consumer", install.Node("sqs-consumer"), "sqs-consumer", "consumer.mjs", "", "done: one"},
	{"Spring", install.Maven("spring"), "spring", "Jobs.java", "", "done: one"},
	{"Go Cloud", install.Module("gocloud"), "gocloud", "cloud/main.go", "jobs", "done: one"},
}

// TestExamples runs the programs of the page, each against a server of its own, with nothing changed but the address.
func TestExamples(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range examples {
		t.Run(e.section, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			packages := ready(t, e.packages, e.name)
			installed := time.Since(began)
			defer func() { ran(t, installed, time.Since(began)-installed, "") }()
			server := startServer(t)
			here := strings.ReplaceAll(string(text), pageHost, strings.TrimPrefix(server, "http://"))
			introduction, _, _ := strings.Cut(here, "\n## ")
			environment, blocks := fenced(introduction), fenced(section(t, here, e.section))
			if len(environment) != 1 || len(blocks) == 0 {
				t.Fatalf("%s has no program in section %q, or not one environment above", page, e.section)
			}
			dir := filepath.Join(packages, filepath.Dir(e.file))
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			if e.file != "" {
				if err := os.WriteFile(filepath.Join(packages, e.file), []byte(blocks[0]), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if e.queue != "" {
				in := sqs.CreateQueueInput{QueueName: &e.queue}
				ok(goClient(server, accessKey, secretKey).CreateQueue(t.Context(), &in))(t)
			}
			runUntil(t, dir, filepath.Join(packages, "bin"), environment[0]+blocks[len(blocks)-1], e.prints)
		})
	}
}

// TestAWSCLISessions runs the AWS CLI commands with which other pages begin.
func TestAWSCLISessions(t *testing.T) {
	t.Parallel()
	packages := ready(t, install.Python("cli"), "cli")
	for _, name := range []string{"README.md", "docs/use/topics.md"} {
		blocks := fenced(string(ok(os.ReadFile("../../../" + name))(t)))
		i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, "aws --endpoint-url http://"+pageHost) })
		if i < 0 {
			t.Fatalf("%s has no AWS CLI commands", name)
		}
		runUntil(t, packages, filepath.Join(packages, "bin"), strings.ReplaceAll(blocks[i], "http://"+pageHost, startServer(t)), "hello")
	}
}

// fenced returns the contents of a text's fenced code blocks.
func fenced(text string) (blocks []string) {
	for _, s := range manual.Parse(text) {
		for _, b := range s.Blocks {
			blocks = append(blocks, b.Text)
		}
	}
	return blocks
}

// runUntil runs a shell script until it prints the given text, and then kills it.
func runUntil(t *testing.T, dir, programs, script, prints string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), exampleTime)
	defer cancel()
	cmd := install.Command(ctx, dir, []string{"bash", "-ec", script})
	cmd.Env = append(os.Environ(), "PATH="+programs+string(os.PathListSeparator)+os.Getenv("PATH"),
		"AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
	printed, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer printed.Close()
	cmd.Stdout, cmd.Stderr = pipe, pipe
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	pipe.Close()
	var all strings.Builder
	for lines := bufio.NewScanner(printed); lines.Scan(); {
		fmt.Fprintln(&all, lines.Text())
		if strings.Contains(lines.Text(), prints) {
			cancel()
			_ = cmd.Wait() // it was killed
			return
		}
	}
	t.Fatalf("ended with %v and without printing %q: %s", cmd.Wait(), prints, all.String())
}
