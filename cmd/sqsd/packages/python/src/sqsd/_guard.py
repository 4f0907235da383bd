"""Stops botocore and aiobotocore clients that the environment did not redirect."""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module
from typing import Any

import pytest

from sqsd._endpoints import SERVICES


def guard(patch: pytest.MonkeyPatch, is_allowed: Callable[[str, str], bool], advice: str) -> None:
    """Fails the test before a request is sent, unless is_allowed accepts its service and endpoint."""
    try:
        # botocore has no hook that reaches existing clients. aiobotocore inherits make_request.
        endpoint_class = import_module("botocore.endpoint").Endpoint
    except ImportError:
        return
    make_request, send = endpoint_class.make_request, endpoint_class._send

    def check(endpoint: Any) -> None:
        __tracebackhide__ = True
        service = endpoint._endpoint_prefix.upper()
        if service in SERVICES and not is_allowed(service, endpoint.host.rstrip("/")):
            # pytest.fail raises a BaseException, which a worker's error handling does not swallow.
            pytest.fail(f"This {service} client points at {endpoint.host}, not at sqsd. {advice}")

    def guarded_make_request(endpoint: Any, *args: Any, **kwargs: Any) -> Any:
        # Signing can already call AWS to refresh credentials, so check first. But moto may still intercept the signed request.
        if "moto" not in sys.modules or type(endpoint) is not endpoint_class:
            check(endpoint)
        return make_request(endpoint, *args, **kwargs)

    def guarded_send(endpoint: Any, *args: Any, **kwargs: Any) -> Any:
        check(endpoint)
        return send(endpoint, *args, **kwargs)

    patch.setattr(endpoint_class, "make_request", guarded_make_request)
    patch.setattr(endpoint_class, "_send", guarded_send)
