package queuecmd

import (
	"context"
	"sync"

	"github.com/aws/smithy-go/middleware"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

// choices says which settings the user has made that select the server of a queue or topic command.
type choices struct {
	endpointFlag, dataDirFlag, adminFlag bool

	endpointVariable bool // or an endpoint in the AWS profile
	adminVariable    bool
	nodeVariable     bool // a data directory or a configuration file
	clientSettings   bool // credentials, a CA, or an endpoint for SNS alone
}

// chooseRoute is the rule for all queue and topic commands: flags override the environment, which overrides the defaults.
func chooseRoute(c choices) adminclient.Route {
	nodeFlag := c.dataDirFlag || c.adminFlag
	switch {
	case c.endpointFlag && nodeFlag:
		return adminclient.Route{CheckAdmin: true, BothNamed: true}
	case c.endpointFlag, c.endpointVariable && !nodeFlag:
		return adminclient.Route{EndpointFirst: true, CheckAdmin: true}
	case nodeFlag:
		return adminclient.Route{Socket: c.dataDirFlag, CheckEndpoint: true}
	case c.adminVariable:
		return adminclient.Route{CheckEndpoint: true}
	case c.nodeVariable:
		return adminclient.Route{Socket: !c.clientSettings, CheckEndpoint: true}
	}
	return adminclient.Route{Socket: !c.clientSettings, CheckAdmin: true}
}

// guard returns an SDK option that checks an endpoint before its first request. Some commands need only the admin API, and never check.
func (s *session) guard(endpoint *string) func(*middleware.Stack) error {
	var once sync.Once
	var err error
	check := middleware.InitializeMiddlewareFunc("SameServer", func(ctx context.Context, in middleware.InitializeInput,
		next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		if s.admin.Route.CheckEndpoint {
			once.Do(func() { _, err = s.admin.Compare(ctx, *endpoint) })
		}
		if err != nil {
			return middleware.InitializeOutput{}, middleware.Metadata{}, err
		}
		return next.HandleInitialize(ctx, in)
	})

	return func(stack *middleware.Stack) error { return stack.Initialize.Add(check, middleware.Before) }
}

// serverName describes the server that receives the requests for an SQS or SNS endpoint.
func (s *session) serverName(endpoint string) string {
	if s.viaSocket {
		return s.admin.Name()
	}
	return adminclient.ServerAt(endpoint)
}
