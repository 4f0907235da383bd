package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/internal/traffic"
	"sqsd/node/topology"
)

// batchSize is the most messages that SQS accepts in one call.
const batchSize = 10

type cluster struct {
	endpoint string // the first one, for which all requests are signed
	hosts    []string
	roots    *x509.CertPool // nil for the system's
	shards   int
}

func newCluster(endpoints []string, caFile string, shards int) (*cluster, error) {
	c := &cluster{endpoint: endpoints[0], shards: shards}
	for _, endpoint := range endpoints {
		parsed, err := url.Parse(endpoint)
		if err != nil {
			return nil, err
		}
		c.hosts = append(c.hosts, parsed.Host)
	}

	if caFile == "" {
		return c, nil
	}

	pem, err := os.ReadFile(caFile)
	c.roots = x509.NewCertPool()
	if err == nil && !c.roots.AppendCertsFromPEM(pem) {
		err = fmt.Errorf("%s has no certificate in PEM format", caFile)
	}
	return c, err
}

// newClient returns a client with the SDK's default retries and timeouts, which starts at the given host.
func (c *cluster) newClient(hosts []string, first int) *sqs.Client {
	trust := func(t *http.Transport) { t.TLSClientConfig = &tls.Config{RootCAs: c.roots} }
	b := &traffic.Balancer{Client: awshttp.NewBuildableClient().WithTransportOptions(trust), Hosts: hosts, First: first}
	keyID, secret := cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), "none"), cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), "none")
	return sqs.NewFromConfig(b.Config(c.endpoint, keyID, secret))
}

type queue struct {
	client *sqs.Client
	url    *string
}

// createQueues returns a queue in each shard, with a client of its own. The messages of a lost response return after visibilitySeconds.
func (c *cluster) createQueues(ctx context.Context, prefix string, visibilitySeconds int) ([]queue, error) {
	queues := make([]queue, c.shards)
	for shard := range queues {
		client := c.newClient(c.hosts, shard)
		created, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{
			QueueName: aws.String(c.nameIn(shard, prefix)), Attributes: map[string]string{"VisibilityTimeout": strconv.Itoa(visibilitySeconds)},
		})
		if err != nil {
			return nil, err
		}
		queues[shard] = queue{client, created.QueueUrl}
	}
	return queues, nil
}

func (c *cluster) nameIn(shard int, prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprintf("%s-%d", prefix, i); int(topology.ShardOf(name, c.shards)) == shard {
			return name
		}
	}
}
