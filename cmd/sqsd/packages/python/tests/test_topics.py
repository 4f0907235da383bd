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


def test_faults_and_timelines_take_a_topic(sqsd: Sqsd) -> None:
    sns = boto3.client("sns", endpoint_url=sqsd.url)
    topic = sns.create_topic(Name="news")["TopicArn"]
    sqsd.store_next_send_twice(topic=topic)
    sns.publish(TopicArn=topic, Message="paid")
    assert [(timeline.topic, timeline.body) for timeline in sqsd.timelines(topic="news")] == [("news", "paid")] * 2
    assert sqsd.unfired_faults() == []


def test_only_topics_from_outside_a_test_outlast_it(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\nsqsd = true\nsqsd_queues = queues.yaml")
    pytester.makefile(".yaml", queues="- name: jobs\n- topic: declared\n  subscriptions: [{queue: jobs}]")
    pytester.makepyfile("""
        import boto3
        import pytest

        sns = boto3.client("sns")

        @pytest.fixture(scope="module")
        def shared():
            return sns.create_topic(Name="shared")["TopicArn"]

        @pytest.mark.parametrize("run", [1, 2])
        def test_isolation(sqsd, shared, run):
            assert [topic["TopicArn"].split(":")[-1] for topic in sns.list_topics()["Topics"]] == ["declared", "shared"]
            [declared] = sns.list_subscriptions()["Subscriptions"]
            sns.publish(TopicArn=declared["TopicArn"], Message="one")
            assert len(sqsd.messages("jobs")) == 1
            arn = declared["SubscriptionArn"]
            sns.set_subscription_attributes(SubscriptionArn=arn, AttributeName="FilterPolicy", AttributeValue='{"k": [1]}')
            sns.subscribe(TopicArn=shared, Protocol="sqs", Endpoint=declared["Endpoint"])
            sns.create_topic(Name="own")
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=2)
