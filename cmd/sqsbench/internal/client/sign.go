package client

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// Signer signs requests with AWS Signature Version 4. It may be shared between connections.
//
// It signs only what a [Client] sends, and so does less than the SDK's signer: a load generator often shares its cores with the server.
type Signer struct {
	credentials aws.Credentials
	region      string
	now         func() time.Time
	latest      atomic.Pointer[second]
}

// second caches the parts that all signatures within one second share.
type second struct {
	unix                 int64
	date, scope, service string
	key                  []byte
}

// SignerFromEnv reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and AWS_REGION (default us-east-1).
// It returns nil, for unsigned requests, if there is no access key, and an error if there is only an ID or only a secret.
func SignerFromEnv() (*Signer, error) {
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if id == "" && secret == "" {
		return nil, nil
	}
	if id == "" || secret == "" {
		return nil, fmt.Errorf("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both, or neither for unsigned requests")
	}

	credentials := aws.Credentials{AccessKeyID: id, SecretAccessKey: secret, SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
	return NewSigner(credentials, cmp.Or(os.Getenv("AWS_REGION"), "us-east-1")), nil
}

// NewSigner returns a signer for an access key.
func NewSigner(credentials aws.Credentials, region string) *Signer {
	return &Signer{credentials: credentials, region: region, now: time.Now}
}

// appendHeaders appends the headers that signing adds to the head of a request, each preceded by a line break. With an invocation ID, the
// signature also covers an SDK's headers.
func (s *Signer) appendHeaders(b []byte, host string, p protocol, invocation string, payload []byte) []byte {
	now := s.second(p.service)
	names := "content-length;content-type;host;x-amz-date"
	more := ""
	if t := s.credentials.SessionToken; t != "" {
		names += ";x-amz-security-token"
		more = "x-amz-security-token:" + t + "\n"
		b = append(append(b, "\r\nX-Amz-Security-Token: "...), t...)
	}
	if p.target != "" {
		names += ";x-amz-target"
		more += "x-amz-target:AmazonSQS." + p.target + "\n"
	}

	var first string
	if invocation != "" {
		names = "amz-sdk-invocation-id;amz-sdk-request;" + names
		first = "amz-sdk-invocation-id:" + invocation + "\namz-sdk-request:" + firstAttempt + "\n"
		if p.target != "" {
			names += ";x-amzn-query-mode"
			more += "x-amzn-query-mode:true\n"
		}
	}

	var buffer [512]byte
	const canonical = "POST\n/\n\n%scontent-length:%d\ncontent-type:%s\nhost:%s\nx-amz-date:%s\n%s\n%s\n%x"
	request := sha256.Sum256(fmt.Appendf(buffer[:0], canonical, first, len(payload), p.contentType, host, now.date, more, names,
		sha256.Sum256(payload)))
	signature := mac(now.key, fmt.Appendf(buffer[:0], "AWS4-HMAC-SHA256\n%s\n%s\n%x", now.date, now.scope, request))

	return fmt.Appendf(b, "\r\nX-Amz-Date: %s\r\nAuthorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		now.date, s.credentials.AccessKeyID, now.scope, names, signature)
}

func (s *Signer) second(service string) *second {
	now := s.now().UTC()
	if latest := s.latest.Load(); latest != nil && latest.unix == now.Unix() && latest.service == service {
		return latest
	}

	scope := []string{now.Format("20060102"), s.region, service, "aws4_request"}
	next := &second{now.Unix(), now.Format("20060102T150405Z"), strings.Join(scope, "/"), service,
		[]byte("AWS4" + s.credentials.SecretAccessKey)}
	for _, part := range scope {
		next.key = mac(next.key, []byte(part))
	}

	s.latest.Store(next)
	return next
}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}
