package queuefile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/node/access/iam"
)

// File is a parsed queue file.
type File struct {
	Account iam.Account
	// Queues, Topics and Subscriptions are validated. A dead-letter queue precedes its source queues, unless they form a cycle.
	Queues, Topics, Subscriptions []*Definition
	// Grants lists, by queue name, the topics that the queue's policy must allow.
	Grants   map[string][]string
	Triggers []Trigger
	// Faults describe the declarations that are missing from the result, with file names and line numbers.
	Faults []string
	// Skipped holds the entries among those whose names are known.
	Skipped map[ID]bool
	// Warnings likewise describe what was assumed, or has no equivalent in sqsd.
	Warnings []string
	// UsesAccount reports that the account ID affects more than the ARNs of dead-letter queues.
	UsesAccount bool
}

// Options are the inputs that a deployment tool would supply to a template, and the treatment of faults.
type Options struct {
	Params    Params
	Imports   Imports
	StackName string
	Stage     string
	// FlagPrefix precedes the names of the flags that messages suggest.
	FlagPrefix string
	// SkipInvalid makes an invalid entry a fault, as one with an unresolved value is, instead of an error.
	SkipInvalid bool
	// OmitSettings keeps a queue or topic without the settings that cannot be read, with a warning. It suits a server that neither
	// stores messages nor controls access.
	OmitSettings bool
}

// Params holds template parameters by name. It is a repeatable flag.
type Params map[string]string

var paramStart = regexp.MustCompile(`(?:^|[,\s]+)([\w.-]+)=`)

// Set adds NAME=VALUE pairs that are separated by commas or spaces. A value may contain both, as a CommaDelimitedList does.
func (p *Params) Set(text string) error { return p.add(paramStart, text) }

func (p *Params) add(pairStart *regexp.Regexp, text string) error {
	starts := pairStart.FindAllStringSubmatchIndex(text, -1)
	if len(starts) == 0 || starts[0][0] != 0 || strings.HasPrefix(text, "ParameterKey=") {
		return errors.New("must have the form NAME=VALUE")
	}

	if *p == nil {
		*p = Params{}
	}
	for i, start := range starts {
		end := len(text)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}

		name := text[start[2]:start[3]]
		cleaned, err := cleanParam(text[start[1]:end])
		if err != nil {
			return fmt.Errorf("the value of %s %w", name, err)
		}
		(*p)[name] = cleaned
	}
	return nil
}

// cleanParam treats a parameter like any other value, except that a separator may follow it and that it may be JSON, such as a filter.
func cleanParam(text string) (string, error) {
	text = value.Unquote(strings.TrimSuffix(strings.TrimSpace(text), ","))
	if strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[") {
		return text, nil
	}
	return value.Clean(text)
}

// Read parses a queue file. ARNs in the result belong to account.
func Read(name string, account iam.Account, options Options) (*File, error) {
	content, err := text.ReadFile(name, tree.MaxSourceBytes)
	if err != nil {
		return nil, err
	}
	return Parse(name, content, account, options)
}

// Parse is like [Read], given the file's content.
func Parse(name, content string, account iam.Account, options Options) (*File, error) {
	var err error
	r := &reader{Options: options, account: account, lookupEnv: os.LookupEnv}
	if r.Stage, err = value.Clean(options.Stage); err != nil {
		return nil, fmt.Errorf("--%sstage %q %w", r.FlagPrefix, options.Stage, err)
	}
	if r.StackName, err = value.Clean(options.StackName); err != nil {
		return nil, fmt.Errorf("--%sstack-name %q %w", r.FlagPrefix, options.StackName, err)
	}
	return r.read(name, content)
}

// disabledResource is a resource of a template whose condition is false.
type disabledResource struct {
	id        tree.Key
	condition string
}

// reader reads one queue file.
type reader struct {
	Options
	account   iam.Account
	lookupEnv func(name string) (string, bool)

	file                  *tree.File
	queues                []*queue
	byName                map[string]*queue
	topics, subscriptions []*Definition
	defined               map[ID]*Definition // nil for a topic that is skipped
	skipped               map[ID]bool
	subscribers           map[string]int // by topic name
	grants                map[string][]string
	triggers              []Trigger
	usedImports           map[string]bool
	usesAccount           bool
	disabled              []disabledResource
}

func (r *reader) read(name, content string) (_ *File, err error) {
	defer tree.Recover(&err)

	var loader tree.Loader
	if r.file, err = loader.Main(name, content); err != nil {
		return nil, err
	}

	r.byName = map[string]*queue{}
	r.defined = map[ID]*Definition{}
	r.skipped = map[ID]bool{}
	r.subscribers = map[string]int{}
	r.grants = map[string][]string{}
	r.usedImports = map[string]bool{}
	if err := r.interpret(); err != nil {
		return nil, err
	}

	ordered, err := r.order()
	if err != nil {
		return nil, err
	}
	r.keepDeadLetters()

	if len(ordered)+len(r.topics)+len(loader.Faults) == 0 {
		r.file.At(1).Warnf("found no queue to create")
		for _, d := range r.disabled {
			d.id.Warnf("%s is not created, because the condition %s is false: see --%sparam", d.id.Name, d.condition, r.FlagPrefix)
		}
	}
	r.warnAboutUnusedImports()

	f := &File{
		Account: r.account, Queues: ordered, Topics: r.topics, Subscriptions: r.subscriptions, Grants: r.grants,
		Triggers: r.triggers, Skipped: r.skipped, UsesAccount: r.usesAccount,
	}
	r.removeSkipped(f)
	f.Faults = loader.Faults
	f.Warnings = loader.Warnings
	return f, nil
}

// hoconStart matches lines that only an ElasticMQ configuration has. A container or a chart may mount one under any name.
var hoconStart = regexp.MustCompile(`(?m)^[ \t]*(include +(classpath\(|")|(queues|node-address|rest-sqs)(\s*\{| *=|\.))`)

// interpret chooses the format by the file's extension or else by its content.
func (r *reader) interpret() error {
	extension := strings.ToLower(filepath.Ext(r.file.Name))
	if extension == ".conf" || extension == ".hocon" {
		return r.readElasticMQ()
	}
	if advice := foreignExtensions[extension]; advice != "" {
		return fmt.Errorf("%s: %s", r.file.Name, advice)
	}

	root, err := r.file.Parse()
	switch {
	case root.Kind() == tree.List:
		return r.readList(root)
	case root.Peek("Resources") != nil:
		return r.readTemplate(root)
	case isService(root):
		return r.readService(root)
	case root.Peek("queues").Kind() == tree.Map && r.file.IsJSON(), hoconStart.MatchString(r.file.Content):
		return r.readElasticMQ()
	}

	switch advice := foreignContent(r.file.Content, root); {
	case advice != "":
		return fmt.Errorf("%s: %s", r.file.Name, advice)
	case err != nil:
		return err
	case root == nil:
		return fmt.Errorf("%s: the file is empty: expected a list of queues", r.file.Name)
	case root.Err() != nil:
		return root.Err()
	}
	return root.Errorf(`expected a list of named queues ("- name: jobs"), a CloudFormation template with Resources, a Serverless ` +
		"Framework file with service, or an ElasticMQ configuration with queues { }")
}

// ignoreOptions warns about options that the format has no use for.
func (r *reader) ignoreOptions(format string) {
	if len(r.Params) > 0 || r.StackName != "" || r.Stage != "" {
		r.file.At(1).Warnf("%s has no parameters, stack name or stage: ignoring those flags", format)
	}
}

// accountID returns the account ID to an expression in the file.
func (r *reader) accountID() string {
	r.usesAccount = true
	return r.account.ID
}
