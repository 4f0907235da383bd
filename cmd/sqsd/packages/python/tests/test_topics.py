import boto3
import pytest

from sqsd import Notification, Sqsd


@pytest.mark.usefixtures("jobs")
def test_messages_have_the_content_of_an_envelope(sqsd: Sqsd) -> None:
    sns = boto3.client("sns", endpoint_url=sqsd.url)
    topic = sns.create_topic(Name="news")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint="arn:aws:sqs:us-east-1:000000000000:jobs")
    attributes = {"kind": {"DataType": "String", "StringValue": "refund"}}
    published = sns.publish(TopicArn=topic, Message="paid", MessageAttributes=attributes)["MessageId"]
    [message] = sqsd.messages("jobs")
    assert message.notification == Notification(topic, published, None, "paid", attributes)
    assert "UnsubscribeURL" in message.body
