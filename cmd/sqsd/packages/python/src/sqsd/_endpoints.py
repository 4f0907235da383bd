"""Decides where the clients of each service connect. The npm package has the same rules in endpoints.ts."""

import os
import re
from urllib.parse import urlsplit

SERVICES = ("SQS", "SNS", "STS")

_LOOPBACK = re.compile(r"127(\.\d+){3}|0\.0\.0\.0|::1|(.+\.)?localhost(\.localstack\.cloud)?\.?")


def is_loopback(url: str) -> bool:
    try:
        return bool(_LOOPBACK.fullmatch(urlsplit(url).hostname or ""))
    except ValueError:
        return False


def endpoint_variables(url: str) -> dict[str, str]:
    """Returns the variables that point each service at url, unless the project runs another emulator for it."""
    return {f"AWS_ENDPOINT_URL_{service}": _other_emulator(service) or url for service in SERVICES}


def sqs_endpoint() -> str:
    """Returns the environment's SQS endpoint. The test server replaces that server for all services, since topics deliver to its queues."""
    return os.environ.get("AWS_ENDPOINT_URL_SQS", "").rstrip("/")


def _other_emulator(service: str) -> str | None:
    url = os.environ.get(f"AWS_ENDPOINT_URL_{service}") or os.environ.get("AWS_ENDPOINT_URL", "")
    return url if service != "SQS" and is_loopback(url) and url.rstrip("/") != sqs_endpoint() else None
