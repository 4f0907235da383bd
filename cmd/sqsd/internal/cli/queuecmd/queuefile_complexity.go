package queuecmd

import (
	"bytes"
	"context"
	"io"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

// allowComplexity returns an option that asks the server to accept a subscription's filter policy if it exceeds AWS's limit.
func allowComplexity(d *queuefile.Definition) func(*sns.Options) {
	return func(o *sns.Options) {
		if d.ExcessComplexity() != nil {
			o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
				return stack.Serialize.Add(middleware.SerializeMiddlewareFunc(wire.AnyComplexityParameter, addAnyComplexity), middleware.After)
			})
		}
	}
}

func addAnyComplexity(
	ctx context.Context, in middleware.SerializeInput, next middleware.SerializeHandler,
) (out middleware.SerializeOutput, metadata middleware.Metadata, err error) {
	req := in.Request.(*smithyhttp.Request)
	form, err := io.ReadAll(req.GetStream())
	if err != nil {
		return out, metadata, err
	}

	form = append(form, "&"+wire.AnyComplexityParameter+"=true"...)
	req.ContentLength = int64(len(form))
	if in.Request, err = req.SetStream(bytes.NewReader(form)); err != nil {
		return out, metadata, err
	}
	return next.HandleSerialize(ctx, in)
}
