"""Decides where the clients of each service connect. The npm package has the same rules in endpoints.ts."""

import configparser
import os
import re
from pathlib import Path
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


def fallback_endpoint(service: str) -> str:
    """Returns the endpoint that an SDK would use without the service's own variable."""
    return os.environ.get("AWS_ENDPOINT_URL") or _profile_endpoint(service)


def _profile_endpoint(service: str) -> str:
    config, nested = configparser.RawConfigParser(), configparser.RawConfigParser()
    name = os.environ.get("AWS_PROFILE") or "default"
    try:
        config.read(Path(os.environ.get("AWS_CONFIG_FILE", "~/.aws/config")).expanduser())
        profile = config["default" if name == "default" and "profile default" not in config else f"profile {name}"]
        nested.read_string("[service]\n" + config.get(f"services {profile.get('services')}", service, fallback=""))
    except (configparser.Error, KeyError, RuntimeError, UnicodeError):
        return ""
    return nested["service"].get("endpoint_url") or profile.get("endpoint_url", "")


def _other_emulator(service: str) -> str | None:
    url = os.environ.get(f"AWS_ENDPOINT_URL_{service}") or fallback_endpoint(service)
    return url if service != "SQS" and is_loopback(url) and url.rstrip("/") != sqs_endpoint() else None
