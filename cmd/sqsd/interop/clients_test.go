//go:build interop

package interop

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/interop/install"
)

// sessionTime bounds a client's session.
const sessionTime = 5 * time.Minute

// program is a client that runs as a separate process, in the directory of its packages.
type program struct {
	name     string
	protocol string // it must call every action in this protocol; empty disables the check
	packages install.Packages
	sources  []string
	commands [][]string
}

var clients = []program{
	{"python", "JSON", install.Python("python"), []string{"python/session.py"}, [][]string{{"bin/python", "session.py"}}},
	{"python-query", "Query", install.Python("query"), []string{"python/session.py"}, [][]string{{"bin/python", "session.py"}}},
	{"javascript", "JSON", install.Node("javascript"), []string{"javascript/session.mjs"}, [][]string{{"node", "session.mjs"}}},
	{"java", "JSON", install.Maven("java"), []string{"java/Session.java", "java/Trouble.java"}, [][]string{
		{"javac", "-cp", "target/dependency/*", "-d", "target/classes", "Session.java", "Trouble.java"},
		{"java", "-cp", "target/classes:target/dependency/*", "Session"},
	}},
	{"javascript-2", "", install.Node("javascript-2"), []string{"javascript-2/session.cjs"}, [][]string{{"node", "session.cjs"}}},
	{"cli", "JSON", install.Python("cli"), []string{"cli/session.sh"}, [][]string{{"bash", "session.sh"}}},
}

var libraries = []program{
	{"celery", "", install.Python("celery"), []string{"celery/round_trip.py"}, [][]string{{"bin/python", "round_trip.py"}}},
	{"sqs-consumer", "", install.Node("sqs-consumer"), []string{"sqs-consumer/round_trip.mjs"},
		[][]string{{"node", "round_trip.mjs"}}},
	{"jms", "", install.Maven("jms"), []string{"jms/RoundTrip.java"}, [][]string{{"java", "-cp", "target/dependency/*", "RoundTrip.java"}}},
	{"symfony", "", install.PHP("Symfony/Component/EventDispatcher", "Symfony/Component/Messenger/Bridge/AmazonSqs"),
		[]string{"symfony/round_trip.php"}, [][]string{{"php", "round_trip.php"}}},
	{"gocloud", "", install.Module("gocloud"), []string{"gocloud/round_trip.go"}, [][]string{{"go", "run", "."}}},
}

// publishers are libraries that use topics.
var publishers = []program{
	{"celery", "", install.Python("celery"), []string{"celery/fanout.py"}, [][]string{{"bin/python", "fanout.py"}}},
	{"spring", "", install.Maven("spring"), []string{"spring/Topics.java"},
		[][]string{{"java", "-XX:TieredStopAtLevel=1", "-cp", "target/dependency/*", "Topics.java"}}},
}

// TestClients takes every official client through a session with every action.
func TestClients(t *testing.T) {
	t.Parallel()
	server := startServer(t, signed(t)...)
	t.Run("go", func(t *testing.T) {
		t.Parallel()
		r := record(t, server)
		ctx, cancel := context.WithTimeout(t.Context(), sessionTime)
		defer cancel()
		began := time.Now()
		s := session{t: t, ctx: ctx, prefix: queuePrefix("go"), endpoint: r.URL}
		s.Client = goClient(r.URL, accessKey, secretKey)
		defer func() { ran(t, 0, time.Since(began), r.covered("JSON")) }()
		s.run()
		r.expectEverything(t, "JSON")
	})
	for _, p := range clients {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.run(t, server)
		})
	}
}

// TestLibraries has libraries that are built on the SDKs publish, process, fail and abandon jobs.
func TestLibraries(t *testing.T) {
	t.Parallel()
	server := startServer(t, signed(t)...)
	for _, p := range libraries {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.run(t, server)
		})
	}
}

// TestTopics lets libraries publish to topics and consume from the subscribed queues, whose policies are enforced.
func TestTopics(t *testing.T) {
	t.Parallel()
	server := startServer(t, signed(t)...)
	for _, p := range publishers {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.run(t, server)
		})
	}
}

func goClient(endpoint, key, secret string) *sqs.Client {
	pair := aws.Credentials{AccessKeyID: key, SecretAccessKey: secret}
	return sqs.New(sqs.Options{
		BaseEndpoint: &endpoint, Region: region,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return pair, nil }),
	})
}

// run runs the program, and fails the test if the program fails or its coverage is incomplete.
func (p program) run(t *testing.T, server string) {
	t.Helper()
	began := time.Now()
	dir := ready(t, p.packages, p.name)
	installed := time.Since(began)
	if err := install.Copy(dir, p.sources...); err != nil {
		t.Fatal(err)
	}
	r := record(t, server)
	defer func() { ran(t, installed, time.Since(began)-installed, r.covered(p.protocol)) }()
	ctx, cancel := context.WithTimeout(t.Context(), sessionTime)
	defer cancel()
	for _, words := range p.commands {
		cmd := install.Command(ctx, dir, words)
		cmd.Env = append(environment(dir, r.URL), "SQS_PREFIX="+queuePrefix(p.name))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if p.protocol != "" {
		r.expectEverything(t, p.protocol)
	}
}

// queuePrefix returns the prefix of a client's queue names. No prefix starts with another, because sessions list and delete by prefix.
func queuePrefix(client string) string { return client + "_" }

// environment returns the standard SDK environment variables, which are the programs' only configuration.
func environment(dir, endpoint string) []string {
	return append(os.Environ(),
		"PATH="+filepath.Join(dir, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"AWS_ENDPOINT_URL_SQS="+endpoint, "AWS_ENDPOINT_URL_SNS="+endpoint, "AWS_REGION="+region, "AWS_DEFAULT_REGION="+region,
		"AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY="+secretKey, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
}
