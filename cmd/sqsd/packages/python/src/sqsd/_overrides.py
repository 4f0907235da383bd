"""Lets a project choose another emulator after the plugin has set the per-service variables, which SDKs prefer to all other settings.

The variables stay set throughout, because they are all that keeps a subprocess from calling AWS.
"""

from __future__ import annotations

import os
import sys
from copy import copy
from importlib import import_module
from typing import Any

import pytest

from sqsd._endpoints import fallback_endpoint, is_loopback


def _is_moto_active() -> bool:
    stubber = getattr(sys.modules.get("moto.core.models"), "botocore_stubber", None)
    return bool(getattr(stubber, "enabled", False))


class Overrides:
    """Detects the SNS and STS endpoints that a project sets after this object is created."""

    def __init__(self, url: str, over_moto: bool) -> None:
        self._url = url
        self._over_moto = over_moto
        self._initial = {f"AWS_ENDPOINT_URL_{service}": fallback_endpoint(service) for service in ("SNS", "STS")}

    def export(self, patch: pytest.MonkeyPatch) -> None:
        """Updates the variables, for subprocesses."""
        for name, initial in self._initial.items():
            url = fallback_endpoint(name.removeprefix("AWS_ENDPOINT_URL_"))
            if url != initial and self._yields(name, url):
                patch.setenv(name, url)

    def install(self, patch: pytest.MonkeyPatch) -> None:
        """Makes os.environ.setdefault and new botocore clients prefer a loopback endpoint, or moto, to the plugin's values."""
        original_setdefault = os.environ.setdefault

        def setdefault(key: str, value: str) -> str:
            if self._yields(key, value):
                os.environ[key] = value
            return original_setdefault(key, value)

        patch.setattr(os.environ, "setdefault", setdefault)
        try:
            provider_class = import_module("botocore.configprovider").ConfiguredEndpointProvider
        except (ImportError, AttributeError):
            return
        original_provide = provider_class.provide

        def provide(provider: Any) -> Any:
            name = f"AWS_ENDPOINT_URL_{provider._client_name.upper()}"
            if name in self._initial:
                unset = copy(provider)
                unset._environ = {**os.environ, name: ""}
                url = original_provide(unset) or ""
                if url != self._initial[name] and self._yields(name, url):
                    return url
                if not url and not self._over_moto and os.environ.get(name) == self._url and _is_moto_active():
                    return None  # moto intercepts only the default endpoint; the guard stops a call that it lets through
            return original_provide(provider)

        patch.setattr(provider_class, "provide", provide)

    def _yields(self, name: str, url: str) -> bool:
        """Reports whether the variable still has the plugin's value, and url may replace it."""
        return name in self._initial and os.environ.get(name) in (self._url, self._initial[name]) and is_loopback(url)
