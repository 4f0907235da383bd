package queuecmd

import (
	"context"
	"crypto/tls"
	"net/http"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

// reconnect returns a new client of a worker's server, with the credentials and CAs that the files have now.
func (s *session) reconnect(ctx context.Context, connections int) (*sqs.Client, error) {
	fresh := newSession("")
	fresh.Target = s.Target
	fresh.region = s.region
	fresh.forWorker = true
	if err := fresh.open(ctx); err != nil {
		return nil, err
	}
	return sqs.New(withConnections(fresh.sqs, connections).Options(), func(o *sqs.Options) {
		if own, ok := o.HTTPClient.(*awshttp.BuildableClient); ok {
			o.HTTPClient = own.WithTransportOptions(adminclient.UseDialer, useCurrentSystemCAs)
		}
	}), nil
}

func useCurrentSystemCAs(t *http.Transport) {
	if t.TLSClientConfig == nil {
		t.TLSClientConfig = &tls.Config{}
	}
	if t.TLSClientConfig.RootCAs == nil { // otherwise from AWS_CA_BUNDLE
		t.TLSClientConfig.RootCAs = certs.SystemCAs()
	}
}
