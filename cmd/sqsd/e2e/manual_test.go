package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
)

// manualCommands returns the sqsd command lines in the README and docs, split into words. source is the repository's root.
func manualCommands(t *testing.T, source string) (all [][]string) {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(source, "docs/*/*.md"))
	must(t, err)
	unsorted, err := filepath.Glob(filepath.Join(source, "docs/*.md")) // the manual of 0.8.0
	must(t, err)
	pages = append(unsorted, pages...)
	// The examples of backups restore a queue that another page creates.
	if i := slices.IndexFunc(pages, func(page string) bool { return filepath.Base(page) == "backup.md" }); i >= 0 {
		pages = slices.Concat(pages[:i], pages[i+1:], pages[i:i+1])
	}
	// These pages need more than one server's CLI. cmd/internal/lint/testdata/runbooks.txt names their tests.
	ownTest := []string{
		"tutorial.md", "handlers.md", "worker.md", "systemd.md", "kubernetes.md", "shared-clusters.md", "roles.md", "production.md",
		"offsite-backups.md", // in the manual of 0.8.0
	}
	pages = slices.DeleteFunc(pages, func(page string) bool {
		return slices.Contains(ownTest, filepath.Base(page)) || filepath.Base(filepath.Dir(page)) == "recipes"
	})
	pages = slices.DeleteFunc(pages, func(page string) bool { return filepath.Base(page) == "commands.md" }) // help texts, with placeholders
	program := regexp.MustCompile(`^(\$ )?(sqsd|bin/sqsd|go run \./cmd/sqsd)( |$)`)
	word := regexp.MustCompile(`'[^']*'|\S+`)
	for _, page := range append(pages, filepath.Join(source, "README.md")) {
		text, err := os.ReadFile(page)
		must(t, err)
		local, _, _ := strings.Cut(string(text), "\n## Off-site backups\n") // the rest of backup.md needs a bucket, and has its own test
		for i, block := range strings.Split(local, "\n```") {
			for line := range strings.Lines(block) {
				line, _, _ = strings.Cut(strings.TrimSpace(line), "  #")
				line, _, _ = strings.Cut(line, " && ")
				call := program.FindString(line)
				if i%2 == 0 || call == "" || strings.HasPrefix(block, "toml") {
					continue
				}
				words := word.FindAllString(line[len(call):], -1)
				for j := range words {
					words[j] = strings.Trim(words[j], "'")
				}
				all = append(all, words)
			}
		}
	}
	return all
}

func TestEveryCommandOfTheManualWorks(t *testing.T) { followManual(t, "../../..") }

// followManual runs the commands in order against a server. For commands that start a server, it only parses the settings.
func followManual(t *testing.T, source string) {
	t.Helper()
	all := manualCommands(t, source)
	if len(all) < 30 {
		t.Fatalf("only %d commands found", len(all))
	}
	dir := t.TempDir()
	before := start(t, "--data-dir", dir, "--shards", "2")
	createQueue(t, before.client(), "kept")
	before.stop(t)
	p := start(t, "--data-dir", shortDir(t), "--shards", "2")
	createTopic(t, p.topics("any"), "orders") // the manual creates it with the AWS CLI
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	t.Setenv("AWS_ENDPOINT_URL_SNS", p.endpoint)
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("reports.json", []byte(`{"Statement":{"Effect":"Allow","Action":"sqs:ReceiveMessage","Resource":"*"}}`), 0o600))
	must(t, os.Mkdir("DIR", 0o700))
	targets := importTargets{}
	for _, words := range all {
		said := strings.Join(words, " ")
		words = slices.DeleteFunc(words, func(w string) bool { return w == "--watch" })
		for i, w := range words {
			words[i] = strings.NewReplacer("$P", "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3", "/var/lib/sqsd", dir).Replace(w)
			if points, _ := filepath.Glob("DIR/*.point"); strings.HasSuffix(w, ".point") && len(points) > 0 {
				words[i] = points[0]
			}
		}
		if len(words) == 0 || strings.HasPrefix(words[0], "-") {
			if _, err := parseSettings(words); err != nil {
				t.Errorf("sqsd %s: %v", said, err)
			}
			continue
		}
		words, file := redirected(words)
		if needsMoreThanTheServer(words) {
			command, rest, err := cli.Root().Find(words)
			if err == nil {
				err = command.ParseFlags(rest)
			}
			if err == nil {
				err = command.ValidateArgs(command.Flags().Args())
			}
			if err != nil {
				t.Errorf("sqsd %s: %v", said, err)
			}
			continue
		}
		if words[0] == "import" {
			words = append(words, "--data-dir", targets.of(t, words).dir)
		} else if !slices.Contains([]string{"backups", "cert", "check", "export"}, words[0]) {
			words = append(words, "--data-dir", p.dir)
		}
		var out strings.Builder
		if code := cli.Run(t.Context(), words, &out, &out); code != exitOK && words[0] != "doctor" {
			t.Errorf("sqsd %s: exit code %d: %s", said, code, &out)
		}
		if file != "" {
			must(t, os.WriteFile(file, []byte(out.String()), 0o600))
		}
	}
}

// importTargets has a new server for each file that the manual imports. The server that wrote the file still holds its messages.
type importTargets map[string]*process

func (all importTargets) of(t *testing.T, command []string) *process {
	file := regexp.MustCompile(`\S+\.(jsonl|point)`).FindString(strings.Join(command, " "))
	if all[file] == nil {
		all[file] = startReady(t, 1)
	}
	return all[file]
}

// needsMoreThanTheServer reports whether a command may only be parsed: it names another server, or needs particular messages, a template
// or a cluster.
func needsMoreThanTheServer(words []string) bool {
	return slices.Contains([]string{"members", "recover", "safe-to-stop"}, words[0]) || slices.ContainsFunc(words, func(word string) bool {
		flag, _, _ := strings.Cut(word, "=")
		return slices.Contains([]string{"--endpoint", "--admin", "--find", "--id", "--since", "--follow", "--import-value"}, flag)
	})
}

// redirected takes "> file" out of a command.
func redirected(words []string) (rest []string, file string) {
	if i := slices.Index(words, ">"); i >= 0 {
		return slices.Delete(slices.Clone(words), i, i+2), words[i+1]
	}
	return words, ""
}
