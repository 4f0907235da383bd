package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config"
)

// commandSynonyms lists what the AWS CLI and other tools call a command. A key is the name of commands in any group, or one command's path.
var commandSynonyms = map[string]string{
	"list": "ls", "show": "get describe info inspect stats", "create": "add new make mk declare", "add": "create new",
	"delete": "rm del remove drop destroy", "remove": "rm del delete", "revoke": "rm del delete remove", "set": "update edit alter modify",

	"sqsd queue":                 "sqs queues q",
	"sqsd queue list":            "list-queues get-queue-url",
	"sqsd queue show":            "get-queue-attributes list-queue-tags list-dead-letter-source-queues count",
	"sqsd queue create":          "create-queue",
	"sqsd queue set":             "set-queue-attributes tag tag-queue",
	"sqsd queue delete":          "delete-queue",
	"sqsd queue purge":           "purge-queue clear empty flush truncate drain",
	"sqsd queue send":            "send-message send-message-batch publish pub put push produce enqueue",
	"sqsd queue peek":            "receive receive-message recv read consume poll pop pull tail cat browse search messages",
	"sqsd queue redrive":         "start-message-move-task move mv replay requeue",
	"sqsd queue delete-messages": "delete-message delete-message-batch ack",
	"sqsd queue apply":           "tag-resource import",
	"sqsd topic":                 "sns topics subscription",
	"sqsd topic list":            "list-topics list-subscriptions",
	"sqsd topic show":            "get-topic-attributes get-subscription-attributes list-subscriptions-by-topic subscriptions",
	"sqsd topic create":          "create-topic",
	"sqsd topic set":             "set-topic-attributes",
	"sqsd topic delete":          "delete-topic",
	"sqsd topic publish":         "publish-batch send pub put push produce",
	"sqsd topic subscribe":       "set-subscription-attributes sub bind filter",
	"sqsd topic unsubscribe":     "unsub unbind",
	"sqsd members":               "nodes node cluster peers",
	"sqsd user":                  "iam users",
	"sqsd backup":                "dump snapshot",
	"sqsd import":                "restore load",
	"sqsd status":                "info stats",
	"sqsd health":                "ping ready healthcheck",
}

// commandAdvice covers the commands of other tools that need no command here.
var commandAdvice = map[string]string{
	"serve server start run up daemon": "sqsd runs the server without a command, so pass only settings, as --name value",
	"console ui web dashboard":         "the server prints the address of its console at startup",
	"stop down shutdown":               "stop the server with Ctrl-C or SIGTERM",
}

// flagSynonyms lists what other tools or earlier releases call a flag. The first row whose flag a command has applies.
var flagSynonyms = []struct{ flag, example, synonyms string }{
	{"listen", "HOST:PORT", "port p host bind address addr http-port"},
	{"endpoint", "", "endpoint-url url server host port address addr"},
	{"admin", "", "endpoint endpoint-url url server host port address addr admin-url admin-listen"},
	{"admin-listen", "HOST:PORT", "admin-port ui-port console-port"},
	{"data-dir", "", "dir d db path storage"},
	{"config", "", "c config-file"},
	{"encryption-keys", "", "seal-keys"},
	{"test", "", "in-memory memory dev"},
	{"log-level", "debug", "debug verbose"},
	{"account", "", "account-id"},
	{"output", "json", "json format"},
	{"ca", "", "ca-bundle cacert no-verify-ssl insecure"},
	{"yes", "", "force f y"},
	{"dry-run", "", "dryrun n"},
	{"group", "", "message-group-id group-id"},
	{"deduplication-id", "", "message-deduplication-id dedup-id"},
	{"delay", "", "delay-seconds"},
	{"attribute", "", "message-attributes attributes header"},
	{"set", "", "attributes attribute visibility-timeout delay-seconds retention"},
	{"limit", "", "max-number-of-messages max-results max-items max most count n"},
	{"sample", "", "every"},
	{"follow", "", "wait-time-seconds wait watch tail"},
	{"find", "", "grep search filter"},
	{"id", "", "message-id receipt-handle"},
	{"to", "", "destination-arn destination target"},
	{"rate", "", "max-number-of-messages-per-second"},
	{"dead-letter-queue", "", "dlq dead-letters redrive-policy"},
	{"delivery-rate", "", "rate rate-limit throttle"},
	{"max-in-flight", "", "concurrency max-concurrency max-ack-pending"},
	{"max-receives", "", "max-receive-count"},
	{"filter", "", "filter-policy attributes"},
	{"filter-scope", "", "filter-policy-scope scope"},
	{"raw", "", "raw-message-delivery raw-delivery"},
	{"queue", "", "queue-url queue-name queue-arn"},
	{"topic", "", "topic-arn"},
}

// argumentFlags are flags of other tools whose values the commands for queues and topics take as arguments.
const argumentFlags = `queue queue-url queue-name queue-arn queue-name-prefix prefix name topic topic-arn target-arn source-arn message
	message-body body subscription-arn notification-endpoint attributes attribute-name attribute-value`

// clientFlagAdvice covers the other flags that those commands lack.
var clientFlagAdvice = map[string]string{
	"region": "set AWS_REGION", "profile": "set AWS_PROFILE", "fifo": "a name that ends in .fifo selects FIFO",
	"protocol": "omit it, because every subscriber is a queue", "no-sign-request": "omit it, because credentials are optional",
}

func hasWord(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

// cobraCountError matches cobra's errors about the number of arguments, which have no type.
var cobraCountError = regexp.MustCompile(`arg\(s\)|^unknown command`)

// explainArguments makes the commands of a tree explain an unknown subcommand or a wrong number of arguments.
func explainArguments(cmd *cobra.Command) {
	if check := cmd.Args; cmd.HasSubCommands() {
		cmd.Args = rejectCommand
	} else if check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err == nil || !cobraCountError.MatchString(err.Error()) {
				return err
			}
			count := english.Plural(len(args), "argument", "")
			return cmdkit.SeeHelp(cmd, fmt.Errorf("got %s, but the usage is: %s%s", count, cmd.UseLine(), suggestSetFlag(cmd, args)))
		}
	}

	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
}

// suggestSetFlag covers attributes that are given as arguments to a command that takes them with --set.
func suggestSetFlag(cmd *cobra.Command, args []string) string {
	assignments := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !strings.Contains(arg, "=") })
	if cmd.Flag("set") == nil || len(assignments) == 0 {
		return ""
	}
	return " (did you mean --set " + strings.Join(assignments, " --set ") + "?)"
}

// rejectCommand reports an unknown command and suggests what the user may have meant.
func rejectCommand(parent *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return cmdkit.SeeHelp(parent, fmt.Errorf("unknown command %q%s", args[0], suggestCommand(parent, args)))
}

// checkHelpTopic rejects a request for the help of a command that a group does not have.
func checkHelpTopic(cmd *cobra.Command) error {
	args := cmd.Flags().Args()
	if found, _, _ := cmd.Find(args); !cmd.HasParent() || !cmd.HasSubCommands() || found != cmd { // found differs for "queue --help list"
		return nil
	}
	return rejectCommand(cmd, args)
}

// checkHelpArguments makes "sqsd help" reject an unknown command too. cobra would show the help of its parent.
func checkHelpArguments(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Args = func(_ *cobra.Command, args []string) error {
		if found, rest, _ := root.Find(args); found.HasSubCommands() {
			return rejectCommand(found, rest)
		}
		return nil
	}
}

func suggestCommand(parent *cobra.Command, args []string) string {
	word := strings.ToLower(args[0])
	var known []string
	if !parent.HasParent() {
		known = []string{"--version"}
		for words, advice := range commandAdvice {
			if hasWord(words, word) {
				return ": " + advice
			}
		}
	} else if parent.Name() == "members" && hasWord("list ls show status add join", word) {
		return ": run sqsd members to list the nodes, and start a node with --join to add it"
	}

	for _, sub := range parent.Commands() {
		known = append(known, sub.Name())
	}

	meant := commandsCalled(parent, word)
	if len(meant) == 1 && len(args) > 1 { // as in "sqs list-queues"
		if below := commandsCalled(meant[0], args[1]); len(below) > 0 {
			meant = below
		}
	}
	return cmp.Or(didYouMean(meant), spelling.DidYouMean(parent.CommandPath()+" ", word, known),
		didYouMean(commandsCalled(parent.Root(), word)))
}

// commandsCalled returns the nearest commands below parent that have a word as their name or synonym.
func commandsCalled(parent *cobra.Command, word string) (found []*cobra.Command) {
	var deeper []*cobra.Command
	for _, sub := range parent.Commands() {
		if sub.Name() == word || hasWord(commandSynonyms[sub.Name()], word) || hasWord(commandSynonyms[sub.CommandPath()], word) {
			found = append(found, sub)
		}
		deeper = append(deeper, commandsCalled(sub, word)...)
	}
	if len(found) == 0 {
		return deeper
	}
	return found
}

func didYouMean(commands []*cobra.Command) string {
	if len(commands) == 0 {
		return ""
	}

	var paths []string
	for _, c := range commands {
		paths = append(paths, c.CommandPath())
	}
	return " (did you mean " + strings.Join(paths, " or ") + "?)"
}

// explainFlag adds suggestions to a flag error of any command.
func explainFlag(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 { // the flag belongs to an unknown command
		return rejectCommand(cmd, args)
	}

	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		dashes := "--"
		if letters := unknown.GetSpecifiedShortnames(); letters != "" {
			name, _, _ = strings.Cut(letters, "=")
			dashes = "-"
		}
		err = fmt.Errorf("unknown flag %s%s%s", dashes, name, suggestFlag(cmd, name))
	}
	return cmdkit.SeeHelp(cmd, explainValue(err))
}

// explainValue replaces the text of strconv in the error about a flag's value.
func explainValue(err error) error {
	invalid, isValue := errors.AsType[*pflag.InvalidValueError](err)
	cause, isStrconv := errors.AsType[*strconv.NumError](err)
	if !isValue || !isStrconv {
		return err
	}

	reason := "must be a whole number"
	switch {
	case errors.Is(cause, strconv.ErrRange):
		reason = "is out of range"
	case cause.Func == "ParseBool":
		reason = "must be true or false"
	case cause.Func == "ParseUint":
		reason = "must be a whole number, 0 or more"
	}
	return errors.New(strings.Replace(invalid.Error(), cause.Error(), reason, 1))
}

func suggestFlag(cmd *cobra.Command, name string) string {
	if cmd.Flag(name) != nil { // it was given with one dash
		return " (did you mean --" + name + "?)"
	}

	for _, row := range flagSynonyms {
		if cmd.Flag(row.flag) != nil && hasWord(row.synonyms, name) {
			return fmt.Sprintf(" (did you mean --%s?)", strings.TrimSpace(row.flag+" "+row.example))
		}
	}

	switch isClient := cmd.Flag("endpoint") != nil; {
	case isClient && hasWord(argumentFlags, name), name == "set" && strings.Contains(cmd.Use, "ATTRIBUTE=VALUE"):
		return ": give the value as an argument: " + cmd.UseLine()
	case isClient && clientFlagAdvice[name] != "":
		return ": " + clientFlagAdvice[name]
	case !cmd.HasParent() && strings.HasPrefix(name, "endpoint"):
		return " (did you mean --listen, or --endpoint with sqsd queue or sqsd topic?)"
	case len(name) == 1: // every short name resembles it
		return ""
	}
	return spelling.DidYouMean("--", name, config.Names(cmd.Flags()))
}
