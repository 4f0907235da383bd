package queuecmd

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
)

// session holds the clients and the output format of a command.
type session struct {
	adminclient.Target
	output cmdkit.Output

	admin      adminclient.Client
	namesAdmin bool // the user has named an admin endpoint or a data directory
	sqs        *sqs.Client
	bundler    bundler
	keyless    bool   // no credentials were found
	viaSocket  bool   // SQS and SNS requests use the admin socket
	nodeRegion string // that of the node behind the socket, unless it has no authentication and serves every region
	role       webIdentity
	// inspectsAsAdmin is set if messages are inspected through the admin API, which shows them regardless of policies.
	inspectsAsAdmin bool
	// lacksExtensions is set once extendedAttributes has found that the server rejects them.
	lacksExtensions atomic.Bool
	// formatsBehind counts the newest data formats whose attributes extendedAttributes had to omit, because sqsd runs an older release.
	formatsBehind atomic.Int32

	isPartial     bool // the command has left a part of its job undone
	references    cmdkit.References
	hasServerFlag bool   // --endpoint or --data-dir was given
	forTopics     bool   // the command belongs to "sqsd topic"
	forExport     bool   // the command reads from servers that need not be sqsd
	forWorker     bool   // the command is an application, which never uses the admin socket
	region        string // of the topic's ARN, if given: SNS rejects a request that is signed for another

	sns         *sns.Client
	snsEndpoint string

	// What peeks have learned from a server in test mode.
	clockLead time.Duration
	timelines map[string]timeline.Timeline // by message ID
}

// errPartial is the error of a command that has called [session.leaveUndone].
var errPartial = errors.New("only a part of the work was done: see the warnings")

// leaveUndone warns of a part of its job that a command cannot do. The command continues, but fails in the end.
func (s *session) leaveUndone(cmd *cobra.Command, warning string) {
	s.isPartial = true
	cmdkit.Warn(cmd, warning)
}

// Commands returns sqsd queue, sqsd topic and sqsd worker. defaultAdmin is the default address of the admin endpoint.
func Commands(defaultAdmin string) []*cobra.Command {
	s := newSession(defaultAdmin)
	return []*cobra.Command{s.queue(), s.topic(), s.worker()}
}

func newSession(defaultAdmin string) *session {
	s := &session{references: cmdkit.References{}}
	s.admin = adminclient.New(&s.Target, defaultAdmin)
	return s
}
