package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

const cutoverQueues = `
- {name: jobs, deadLetters: jobs-failed, maxReceives: 2}
- {name: orders.fifo, attributes: {ContentBasedDeduplication: true}}
- {topic: events, subscriptions: [{queue: mail, attributes: {RawMessageDelivery: true}}]}
`

func TestCutoverAndBackLosesAndReordersNothing(t *testing.T) {
	skipIfShort(t)
	needProgram(t, "jq")
	aws, sqsd := startSide(t), startSide(t)
	r := openCutover(t, pythonWithBoto3(t), aws.process, sqsd.process, aws.key, sqsd.key)
	must(t, os.WriteFile(filepath.Join(r.home, "app.yaml"), []byte(cutoverQueues), 0o600))
	r.want(t, "AWS_PROFILE=aws sqsd queue apply app.yaml", exitOK)
	app := startShop(t, aws)
	stopOnAWS := app.consume(aws, "jobs", "mail", "orders.fifo")
	r.follow(t, "Prepare", 2)
	wantTwoIdentities(t, r, aws, sqsd)

	r.follow(t, "Switch", 1)
	stopOnSqsd := app.consume(sqsd, "jobs", "mail", "orders.fifo")
	app.switchProducers(aws, sqsd)
	r.follow(t, "Switch", 2)
	r.follow(t, "Switch", 3)
	stopOnAWS()

	sqsd.isFixed.Store(true)
	r.follow(t, "Move the dead letters", 1)
	r.follow(t, "Move the dead letters", 2)
	app.waitUntilHandled()

	sqsd.isFixed.Store(false)
	aws.isFixed.Store(true)
	r.follow(t, "Switch back", 1)
	app.consume(aws, "jobs", "mail")
	app.switchProducers(sqsd, aws)
	r.follow(t, "Switch back", 2)
	app.consume(aws, "orders.fifo")
	stopOnSqsd()
	r.follow(t, "Switch back", 3)
	app.finish()
}

// wantTwoIdentities checks that the page's application reaches sqsd with its profile, while its S3 client keeps the default identity.
func wantTwoIdentities(t *testing.T, r runbook, aws, sqsd *side) {
	program := r.block(t, "Configure the application", 1) +
		"print(sqs.list_queues(), sns.list_topics(), s3.generate_presigned_url('list_buckets'))"
	must(t, os.WriteFile(filepath.Join(r.home, "app.py"), []byte(program), 0o600))
	r.with("AWS_ACCESS_KEY_ID="+aws.key.AccessKeyId, "AWS_SECRET_ACCESS_KEY="+aws.key.SecretAccessKey, "AWS_ENDPOINT_URL_S3="+aws.endpoint).
		want(t, "python app.py", exitOK, sqsd.endpoint+"/000000000000/jobs", ":events", aws.key.AccessKeyId)
}
