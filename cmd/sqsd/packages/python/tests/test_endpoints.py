"""No call reaches AWS. The projects in these tests cannot connect to another host, even if the guard is broken."""

import boto3
import pytest

from sqsd import Sqsd

CONFTEST = """
    import sys

    import pytest

    def stay_local(event, arguments):
        if event == "socket.getaddrinfo" and arguments[0] != "127.0.0.1":
            pytest.exit(f"the guard let a call to {arguments[0]} through")

    sys.addaudithook(stay_local)
"""

CALL_EVERY_SERVICE = """
    import boto3
    import pytest

    ACTIONS = dict(sqs="list_queues", sns="list_topics", sts="get_caller_identity")
    clients = dict((service, boto3.client(service, endpoint_url={endpoint!r})) for service in ACTIONS)

    @pytest.mark.parametrize("service", ACTIONS)
    def test_call(sqsd, service):
        getattr(clients[service], ACTIONS[service])()
"""

REMOTE = "https://aws.invalid"


@pytest.fixture(autouse=True)
def shell(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    for service in ("SQS", "SNS", "STS"):
        monkeypatch.delenv(f"AWS_ENDPOINT_URL_{service}")
    monkeypatch.setenv("AWS_ENDPOINT_URL", REMOTE)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "shell")
    monkeypatch.setenv("no_proxy", "*")
    pytester.makeconftest(CONFTEST)


def test_opting_in_redirects_every_service_at_import(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(CALL_EVERY_SERVICE.format(endpoint=None))
    pytester.makeini("[pytest]\nsqsd = true")
    pytester.runpytest_subprocess().assert_outcomes(passed=3)


@pytest.mark.parametrize(("opt_in", "endpoint"), [(False, None), (True, REMOTE)])
def test_a_call_to_another_host_fails_the_test(pytester: pytest.Pytester, opt_in: bool, endpoint: str | None) -> None:
    pytester.makepyfile(CALL_EVERY_SERVICE.format(endpoint=endpoint))
    pytester.makeini(f"[pytest]\nsqsd = {opt_in}")
    result = pytester.runpytest_subprocess("--tb=line")
    result.assert_outcomes(failed=3)
    result.stdout.fnmatch_lines([f"*This {service} client points at {REMOTE}*" for service in ("SQS", "SNS", "STS")])


def test_calls_to_another_emulator_pass(pytester: pytest.Pytester, sqsd: Sqsd) -> None:
    pytester.makepyfile(CALL_EVERY_SERVICE.format(endpoint=sqsd.url))
    pytester.runpytest_subprocess("-k", "sns] or sts]").assert_outcomes(passed=2)


def test_new_clients_do_not_inherit_the_credentials_of_earlier_ones(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import boto3

        boto3.client("sns")

        def test_key(sqsd):
            assert "Credential=test" in boto3.client("sns").generate_presigned_url("list_topics")
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)


@pytest.mark.parametrize("variable", ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SNS"])
def test_only_loopback_endpoints_are_kept(sqsd: Sqsd, monkeypatch: pytest.MonkeyPatch, variable: str) -> None:
    kept = ["http://LOCALHOST:4566/", "http://127.0.0.2", "http://[::1]:4566", "https://sns.localhost.localstack.cloud"]
    for url in [*kept, REMOTE, "http://127.0.0.1.invalid", "http://localhost@aws.invalid", "http://[", ""]:
        monkeypatch.setenv(variable, url)
        assert sqsd.env["AWS_ENDPOINT_URL_SNS"] == (url if url in kept else sqsd.url)
        assert sqsd.env["AWS_ENDPOINT_URL_SQS"] == sqsd.url


def test_topics_follow_the_queues_of_a_replaced_server(sqsd: Sqsd, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_ENDPOINT_URL_SQS", "http://127.0.0.1:9324")
    monkeypatch.setenv("AWS_ENDPOINT_URL_SNS", "http://127.0.0.1:9324/")
    assert sqsd.env["AWS_ENDPOINT_URL_SNS"] == sqsd.url


EMULATOR = "http://127.0.0.1:4566"


@pytest.mark.parametrize("setter", ["__setitem__", "setdefault"])
@pytest.mark.parametrize("variable", ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_STS"])
def test_conftest_can_choose_an_emulator(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, setter: str, variable: str) -> None:
    monkeypatch.delenv("AWS_ENDPOINT_URL")
    pytester.makeini("[pytest]\nsqsd = true")
    pytester.makeconftest(f"{CONFTEST}\n    import os; os.environ.{setter}({variable!r}, {EMULATOR!r})")
    pytester.makepyfile(f"""
        import os
        import boto3

        sts = boto3.client("sts")

        def test_endpoints(sqsd):
            assert sts.meta.endpoint_url == os.environ["AWS_ENDPOINT_URL_STS"] == {EMULATOR!r}
            assert boto3.client("sqs").meta.endpoint_url == sqsd.url
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)


@pytest.mark.parametrize("url", [EMULATOR, REMOTE])
def test_a_test_can_choose_only_a_loopback_emulator(sqsd: Sqsd, monkeypatch: pytest.MonkeyPatch, url: str) -> None:
    monkeypatch.setenv("AWS_ENDPOINT_URL_SNS", sqsd.url)  # as the plugin set it
    monkeypatch.setenv("AWS_ENDPOINT_URL", url)
    assert boto3.client("sns").meta.endpoint_url == (url if url == EMULATOR else sqsd.url)


@pytest.mark.parametrize("url", [EMULATOR, REMOTE])
@pytest.mark.parametrize("section", ["[default]\n", "[default]\nservices = local\n[services local]\nsns =\n  "])
def test_the_config_file_can_choose_only_a_loopback_emulator(
    sqsd: Sqsd, pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, section: str, url: str
) -> None:
    monkeypatch.delenv("AWS_ENDPOINT_URL")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(pytester.makefile(".conf", f"{section}endpoint_url = {url}")))
    assert sqsd.env["AWS_ENDPOINT_URL_SNS"] == (url if url == EMULATOR else sqsd.url)
    assert sqsd.env["AWS_ENDPOINT_URL_SQS"] == sqsd.url
