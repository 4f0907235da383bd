//go:build unix

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func startSharedServer(t *testing.T) (*child, runbook) {
	skipIfShort(t)
	p := startChild(t, "--data-dir", shortDir(t), "--access", "enforce")
	p.waitReady(t)
	return p, openRunbook(t, "operate/shared-clusters.md").on(p.dir)
}

// terminal returns the page as a member of the team runs it: with the team's key, and without a data directory.
func (m *team) terminal(page runbook, at *child) runbook {
	return page.on(page.home).with("AWS_ENDPOINT_URL="+at.endpoint, "AWS_REGION=us-east-1",
		"AWS_ACCESS_KEY_ID="+m.key.AccessKeyId, "AWS_SECRET_ACCESS_KEY="+m.key.SecretAccessKey)
}

func TestTeamDoesNotCoverAnotherWithALongerName(t *testing.T) {
	p, page := startSharedServer(t)
	shop := addTeam(t, page, "shop", p)
	key := createdKey.FindStringSubmatch(page.replacing(t, "TEAM=shop", "TEAM=shop-eu").follow(t, "Add a team", 1))
	europe := p.by(pair{AccessKeyId: key[1], SecretAccessKey: key[2]})

	url := createQueue(t, europe, page.quote(t, "Add a team", "shop_eu-")+"jobs")
	_, purging := shop.queues.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: url})
	_, creating := europe.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("shop-eu-jobs")})
	for _, err := range []error{purging, creating} {
		wantParts(t, fmt.Sprint(err), "is not authorized")
	}
}

func TestTeamsSubscribeAcrossTheirPrefixes(t *testing.T) {
	const section = "Subscribe across teams"
	p, page := startSharedServer(t)
	shop, mail := addTeam(t, page, "shop", p), addTeam(t, page, "mail", p)
	asShop, asMail := shop.terminal(page, p), mail.terminal(page, p)

	asMail.follow(t, section, 1)
	t.Log(asShop.follow(t, section, 2))
	asShop.want(t, "sqsd topic publish shop-events wanted", exitOK)
	eventually(t, func() bool { return visible(t, mail.queues, "mail-orders") == "1" })

	asMail.follow(t, section, 3)
	asShop.want(t, "sqsd topic publish shop-events unwanted", exitOK)
	eventually(t, func() bool {
		printed, _ := p.tryUsers(t, "doctor")
		return strings.Contains(printed, "dropped copies")
	})
	wantCounters(t, mail.queues, new("mail-orders"), 1, 0)

	t.Log(asShop.follow(t, section, 4))
	asShop.want(t, asShop.block(t, section, 4), exitFailed, "is not subscribed")
	asShop.want(t, "sqsd topic unsubscribe shop-events shop-jobs", exitOK)
}
