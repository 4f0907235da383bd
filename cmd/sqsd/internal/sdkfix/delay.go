package sdkfix

import (
	"bytes"
	"context"
	"io"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// SendZeroDelay is an API option for a SendMessage whose delay of zero must override that of its queue. The SDK omits a zero.
func SendZeroDelay(stack *middleware.Stack) error {
	return stack.Serialize.Add(middleware.SerializeMiddlewareFunc("sqsd:SendZeroDelay", addZeroDelay), middleware.After)
}

func addZeroDelay(
	ctx context.Context, in middleware.SerializeInput, next middleware.SerializeHandler,
) (out middleware.SerializeOutput, metadata middleware.Metadata, err error) {
	req := in.Request.(*smithyhttp.Request)
	body, err := io.ReadAll(req.GetStream())
	if err != nil {
		return out, metadata, err
	}

	body = bytes.Replace(body, []byte("{"), []byte(`{"DelaySeconds":0,`), 1)
	if in.Request, err = req.SetStream(bytes.NewReader(body)); err != nil {
		return out, metadata, err
	}
	return next.HandleSerialize(ctx, in)
}
