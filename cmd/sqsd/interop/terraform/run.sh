#!/usr/bin/env bash
# Runs Terraform's AWS provider against sqsd, with and without authentication: apply, a plan without changes, update, import and
# destroy. The argument "open" or "authenticated" selects one of the two sessions. It needs curl 7.75 or later.
#
#   SQSD        the server binary
#   TERRAFORM   terraform (the default) or tofu
#   PLUGIN_DIR  a filesystem mirror with the provider; without it, "init" downloads the provider
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
SQSD=$(realpath "$SQSD") TERRAFORM=${TERRAFORM:-terraform}
work=$(mktemp -d) server= arn=arn:aws:sns:us-east-1:000000000000
trap '[ -z "$server" ] || { kill "$server"; wait; }; rm -rf "$work"' EXIT

# The provider must not find the user's own account.
unset "${!AWS_@}"
export AWS_ACCESS_KEY_ID=deploy AWS_SECRET_ACCESS_KEY=secret AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null CHECKPOINT_DISABLE=1 TF_INPUT=0 TF_IN_AUTOMATION=1

step() { # name, Terraform's arguments…
	local name=$1 began=$SECONDS
	shift
	"$TERRAFORM" "$@" >output 2>&1 || { cat output; echo "FAILED  $name"; exit 1; }
	echo "ok      $name ($((SECONDS - began)) s)"
}
expect() { # name, actual, expected
	[ "$2" = "$3" ] || { echo "FAILED  $1: got '$2', want '$3'"; exit 1; }
	echo "ok      $1: $2"
}

call() { # service, form fields; prints the response
	curl -sS --aws-sigv4 "aws:amz:$AWS_REGION:$1" --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -d "$2" "$AWS_ENDPOINT_URL/"
}
elements() { # names separated by |; prints the text of those XML elements
	{ grep -Eo "<($1)>[^<]*" || true; } | sed 's/^[^>]*>//' | xargs -r
}
topics() { call sns 'Version=2010-03-31&Action=ListTopics' | elements 'TopicArn|Code'; }
delivered() { # publishes an event of each kind, and prints the bodies that the queue mail receives
	local kind attribute entry=MessageAttributes.entry.1
	for kind in placed shipped; do
		attribute="$entry.Name=kind&$entry.Value.DataType=String&$entry.Value.StringValue=$kind"
		call sns "Version=2010-03-31&Action=Publish&TopicArn=$arn:events&Message=$kind&$attribute" | elements Code # of an error
	done
	call sqs "Action=ReceiveMessage&QueueUrl=mail&MaxNumberOfMessages=10&WaitTimeSeconds=10&VisibilityTimeout=3600" | elements Body
}

session() { # name, the caller's name in its ARN, server flags…
	echo "== $1"
	mkdir "$work/$1" && cd "$work/$1" && touch banner
	"$SQSD" --data-dir data --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0 "${@:3}" >banner 2>log &
	server=$!
	until url=$(grep -m1 -o 'http://[0-9.:]*' banner); do
		kill -0 "$server" || { cat log; exit 1; }
		sleep 0.1
	done
	export AWS_ENDPOINT_URL=$url # for all other services
	queues() { "$SQSD" queue list | awk 'NR > 1 { print $1 }' | xargs; }
	sed -n '/^```hcl$/,/^```$/p' "$here/../../../../docs/use/clients.md" | grep -v '^```' | sed "s|http://127.0.0.1:9324|$url|" >main.tf
	cp "$here"/*.tf .

	step init init ${PLUGIN_DIR:+-plugin-dir "$PLUGIN_DIR"}
	step apply apply -auto-approve
	expect queues "$(queues)" "failed.fifo jobs mail orders.fifo"
	expect topics "$(topics)" "$arn:events $arn:orders.fifo"
	expect delivered "$(delivered)" placed
	expect caller "$("$TERRAFORM" output -raw caller)" "arn:aws:iam::000000000000:$2"
	step "plan without changes" plan -detailed-exitcode
	echo 'kind = "shipped"' >terraform.tfvars
	step update apply -auto-approve
	expect delivered "$(delivered)" shipped
	subscription=$("$TERRAFORM" output -raw subscription)
	step "forget three resources" state rm aws_sqs_queue.jobs aws_sns_topic.events aws_sns_topic_subscription.mail
	step "import a queue" import aws_sqs_queue.jobs https://sqs.us-east-1.localhost/000000000000/jobs
	step "import a topic" import aws_sns_topic.events "$arn:events"
	step "import a subscription" import aws_sns_topic_subscription.mail "$subscription"
	step "plan without changes" plan -detailed-exitcode
	step destroy destroy -auto-approve
	expect queues "$(queues)" ""
	expect topics "$(topics)" ""
	kill "$server" && wait "$server"
	server=
}

(umask 077 && printf '[deploy]\naws_access_key_id = deploy\naws_secret_access_key = secret\npolicy = operator, sns:operator\n' >"$work/keys.ini")
for name in ${1:-open authenticated}; do
	case $name in
	open) session open root ;;
	authenticated) session authenticated user/deploy --credentials "$work/keys.ini" ;;
	*) echo "usage: $0 [open|authenticated]" && exit 2 ;;
	esac
done
