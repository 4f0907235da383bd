package sdkfix

import (
	"bytes"
	"context"
	"io"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// EditBody returns an API option that changes the body of a request before it is signed, to add a parameter that the SDK cannot send.
func EditBody(edit func(body []byte) []byte) func(*middleware.Stack) error {
	step := middleware.SerializeMiddlewareFunc("sqsd:EditBody", func(
		ctx context.Context, in middleware.SerializeInput, next middleware.SerializeHandler,
	) (out middleware.SerializeOutput, metadata middleware.Metadata, err error) {
		req := in.Request.(*smithyhttp.Request)
		body, err := io.ReadAll(req.GetStream())
		if err != nil {
			return out, metadata, err
		}

		body = edit(body)
		req.ContentLength = int64(len(body))
		if in.Request, err = req.SetStream(bytes.NewReader(body)); err != nil {
			return out, metadata, err
		}
		return next.HandleSerialize(ctx, in)
	})
	return func(stack *middleware.Stack) error { return stack.Serialize.Add(step, middleware.After) }
}
