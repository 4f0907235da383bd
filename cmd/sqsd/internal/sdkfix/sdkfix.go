// Package sdkfix works around defects of the AWS SDK for Go.
package sdkfix

import (
	"context"
	"io"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// KeepResponses is an API option that avoids a race which loses the responses of a fast server.
//
// The SDK closes a request's body when the response headers arrive. If net/http has not yet checked that the body has ended, the body's
// WriteTo method returns io.EOF. net/http takes that for a failed write, and closes the connection while the response is being read. The
// messages of such a receive stay hidden for their visibility timeout. So the option hides that method; from Read, io.EOF is not a failure.
func KeepResponses(stack *middleware.Stack) error {
	return stack.Build.Add(middleware.BuildMiddlewareFunc("sqsd:KeepResponses", hideWriteTo), middleware.After)
}

func hideWriteTo(
	ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler,
) (out middleware.BuildOutput, metadata middleware.Metadata, err error) {
	if req, ok := in.Request.(*smithyhttp.Request); ok {
		if body, ok := req.GetStream().(io.ReadSeeker); ok {
			if in.Request, err = req.SetStream(struct{ io.ReadSeeker }{body}); err != nil {
				return out, metadata, err
			}
		}
	}
	return next.HandleBuild(ctx, in)
}
