# shellcheck shell=bash
# A client that assumes a role with the token of a Kubernetes service account. $endpoint is the URL of sqsd.

token_of() { kubectl create token "${1#*/}" --namespace "${1%/*}" --audience "${2:-sqsd}"; } # namespace/name, [audience]

# exchange prints the response of STS, which is a session or an error.
exchange() { # role, token
	curl -sS "${endpoint:?}" -d Action=AssumeRoleWithWebIdentity -d Version=2011-06-15 -d RoleSessionName=lab \
		-d "RoleArn=arn:aws:iam::000000000000:role/$1" -d "WebIdentityToken=$2"
}

xml_field() { sed -n "s|.*<$1>\(.*\)</$1>.*|\1|p" <<<"$2"; } # name, document

# send prints the response to a SendMessage.
send() { # session, queue
	[[ $1 == *SessionToken* ]] || fail "the exchange has failed: $1"
	curl -sS "$endpoint" --aws-sigv4 aws:amz:us-east-1:sqs --user "$(xml_field AccessKeyId "$1"):$(xml_field SecretAccessKey "$1")" \
		-H "X-Amz-Security-Token: $(xml_field SessionToken "$1")" -d Action=SendMessage -d "QueueUrl=$2" -d MessageBody=hello
}

want_match() { # pattern, command…
	local got
	got=$("${@:2}")
	[[ $got =~ $1 ]] || fail "$2: got \"$got\", want a match of \"$1\""
}
