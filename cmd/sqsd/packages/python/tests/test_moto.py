"""The choice between sqsd and moto. These tests send no request."""

import pytest

PROJECT = """
    import sys
    from types import SimpleNamespace

    import boto3

    def served_by(sqsd):
        return [name for name in ("sqs", "sns", "sts") if boto3.client(name).meta.endpoint_url == sqsd.url]

    def test_clients(sqsd):
        stubber = SimpleNamespace(enabled=True)  # what mock_aws sets
        sys.modules["moto.core.models"] = SimpleNamespace(botocore_stubber=stubber)
        assert served_by(sqsd) == {inside}
        stubber.enabled = False
        assert served_by(sqsd) == ["sqs", "sns", "sts"]
"""


@pytest.mark.parametrize(("option", "inside"), [("", ["sqs"]), ("sqsd = true", ["sqs"]), ("sqsd_over_moto = true", ["sqs", "sns", "sts"])])
def test_active_moto_keeps_sns_and_sts(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, option: str, inside: list[str]) -> None:
    for suffix in ("", "_SQS", "_SNS", "_STS"):
        monkeypatch.delenv(f"AWS_ENDPOINT_URL{suffix}", raising=False)
    pytester.makepyfile(PROJECT.format(inside=inside))
    pytester.makeini(f"[pytest]\n{option}")
    pytester.runpytest_subprocess().assert_outcomes(passed=1)
