package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// These tests cover settings that would look like a protection without being one.

const mistypedDeny = `{"Statement":{"Effect":"Deny","Action":"sqs:*","Principal":{"AWS":"arn:aws:iam::000000000000:users/shop"}}}`

func TestUnencryptedServerRejectsARequestForEncryption(t *testing.T) {
	p := startReady(t, 1, "--access", "enforce")
	p.wantOutput(t, "queue create plain", exitOK)
	p.wantOutput(t, "topic create plain", exitOK)
	for _, command := range []string{
		"queue create new --set SqsManagedSseEnabled=true", "queue create new --set KmsMasterKeyId=k", "topic create new --set KmsMasterKeyId=k",
		"queue set plain SqsManagedSseEnabled=true", "queue set plain KmsMasterKeyId=k", "topic set plain KmsMasterKeyId=k",
	} {
		p.wantOutput(t, command, exitFailed, "--encryption-keys", "--encrypted-disks")
	}
}

func TestStoredEncryptionAttributesMayBeRepeatedButAreReportedOnlyIfTrue(t *testing.T) {
	skipIfShort(t)
	file := privateFile(t, "- name: managed\n- name: keyed\n  attributes: {KmsMasterKeyId: alias/payroll}\n")
	for flags, wantClaims := range map[string]bool{"--access enforce": false, "--access enforce --encrypted-disks": true, "": true} {
		p := startReady(t, 1, append(strings.Fields(flags), "--queues", file)...)
		for _, command := range []string{
			"queue create managed", "queue set managed SqsManagedSseEnabled=true", "queue create keyed --set KmsMasterKeyId=alias/payroll",
		} {
			p.wantOutput(t, command, exitOK)
		}

		managed := p.wantOutput(t, "queue show managed", exitOK)
		keyed := p.wantOutput(t, "queue show keyed", exitOK)
		if strings.Contains(managed, "true") != wantClaims || strings.Contains(keyed, "alias/payroll") != wantClaims {
			t.Errorf("with %q, the queues report\n%s\n%s", flags, managed, keyed)
		}
	}
}

func TestExportAndApplySeeHiddenEncryptionAttributes(t *testing.T) {
	file := privateFile(t, "- {name: keyed, attributes: {KmsMasterKeyId: alias/payroll}}\n"+
		"- {name: managed, attributes: {SqsManagedSseEnabled: true}}\n- {topic: news, attributes: {KmsMasterKeyId: alias/news}}\n")
	p := startReady(t, 1, "--access", "enforce", "--queues", file)
	p.wantOutput(t, "queue export", exitOK, "alias/payroll", "alias/news")
	if said := p.wantOutput(t, "queue apply "+file, exitOK); strings.Contains(said, "the file specifies") {
		t.Errorf("apply found a difference: %s", said)
	}
}

func TestEarlierQueueAcceptsARequestForEncryptionOnceTheServerEncrypts(t *testing.T) {
	args := []string{"--data-dir", t.TempDir(), "--shards", "1", "--access", "enforce"}
	p := start(t, args...)
	p.waitReady(t)
	p.wantOutput(t, "queue create plain", exitOK)
	p.stop(t)

	p = start(t, append(args, "--encrypted-disks")...)
	p.waitReady(t)
	p.wantOutput(t, "queue create keyed --set KmsMasterKeyId=k", exitOK)
	p.wantOutput(t, "queue create keyed --set SqsManagedSseEnabled=true", exitFailed, "QueueAlreadyExists")
	p.wantOutput(t, "queue create plain --set SqsManagedSseEnabled=true --set DelaySeconds=1", exitFailed, "QueueAlreadyExists")
	p.wantOutput(t, "queue create plain --set SqsManagedSseEnabled=true", exitOK)
	p.wantOutput(t, "queue show plain", exitOK, "true")
}

func TestQueueFileSkipsAQueueWhoseDenyCannotMatch(t *testing.T) {
	file := privateFile(t, "- name: payroll\n  attributes: {Policy: '"+mistypedDeny+"'}\n- name: jobs\n")
	p := startReady(t, 1, "--access", "enforce", "--queues", file)
	p.waitLog(t, "would not restrict access as written")
	p.wantOutput(t, "doctor", exitFailed, "payroll", "users/shop")
	wantQueues(t, p.by(p.addUser(t, "shop", "operator")), "jobs")
}

func TestSkippedQueueIsNotCreatedAutomatically(t *testing.T) {
	file := privateFile(t, "- name: payroll\n  attributes: {Policy: '"+mistypedDeny+"'}\n- {name: mail, delay: 1}\n")
	p := startReady(t, 1, "--access", "enforce", "--auto-create-queues", "--queues", file)
	c := p.by(p.addUser(t, "shop", "operator"))
	for _, name := range []string{"payroll", "mail"} {
		_, err := c.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name})
		wantRefused(t, err, "AWS.SimpleQueueService.NonExistentQueue")
	}
	send(t, c, new("other"), "a")
	wantQueues(t, c, "other")
}

func TestUserPolicyWhoseDenyCannotMatchIsRejected(t *testing.T) {
	p := startReady(t, 1, "--access", "enforce")
	file := filepath.Join(t.TempDir(), "shop.json")
	must(t, os.WriteFile(file, []byte(`{"Statement":{"Effect":"Deny","Action":"sqs:*","Resource":"arn:aws:sqs:*:123456789012:pay"}}`), 0o600))
	p.addUser(t, "shop", "operator")
	p.wantOutput(t, "user policy shop operator "+file, exitFailed, "write arn:aws:sqs:*:000000000000:pay")
}
