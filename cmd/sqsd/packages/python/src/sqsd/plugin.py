"""The pytest plugin. Each pytest process, and so each xdist worker, has at most one server.

pytest loads this module in every project that shares the environment, so it does nothing until a project opts in or a test asks for it.
For the same reason it must load under old versions of pytest and pluggy.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator, Iterable, Iterator
from itertools import chain
from typing import Any
from weakref import WeakKeyDictionary

import pytest

from sqsd import Sqsd, SqsdError
from sqsd._endpoints import is_loopback, sqs_endpoint
from sqsd._guard import guard
from sqsd._overrides import Overrides

# pytest.Stash needs pytest 7.
_SERVERS: WeakKeyDictionary[pytest.Config | pytest.Item, Sqsd] = WeakKeyDictionary()
_OVERRIDES: WeakKeyDictionary[pytest.Config, Overrides] = WeakKeyDictionary()
_UNFIRED: WeakKeyDictionary[pytest.Item, list[str]] = WeakKeyDictionary()

# These would select the developer's own credentials, or be sent along with the dummy ones.
_CREDENTIAL_VARIABLES = ("AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("sqsd", "point AWS SDKs at sqsd for the whole session, before test modules are imported", type="bool", default=False)
    parser.addini("sqsd_region", "region of sqsd and its clients", default="us-east-1")
    parser.addini("sqsd_account", "account ID in sqsd's queue URLs and ARNs")
    parser.addini("sqsd_over_moto", "send SNS and STS calls to sqsd even inside moto's mock_aws", type="bool", default=False)
    parser.addini("sqsd_queues", "queue file whose queues and topics sqsd creates, relative to the root directory")


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    if early_config.getini("sqsd"):
        patch = pytest.MonkeyPatch()
        early_config.add_cleanup(patch.undo)
        try:
            _OVERRIDES[early_config] = _set_environment(patch, early_config)
        except SqsdError as error:
            raise pytest.UsageError(error) from None
        guard(patch, lambda _, url: is_loopback(url), "Create it without an endpoint, or with one on loopback.")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "sqsd_chaos(seeds, by='body', **rates): run the test with fault injection once per seed; seeds is a count or a range"
    )


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if marker := metafunc.definition.get_closest_marker("sqsd_chaos"):
        metafunc.parametrize("sqsd_seed", _seeds(marker), ids="seed{}".format)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    outcome = yield
    if outcome.excinfo or item not in _SERVERS:
        return
    report = outcome.get_result()
    if report.failed:
        try:
            text = _SERVERS[item].report()
        except SqsdError as error:  # an exception in this hook would abort the session
            text = str(error)
        if text:
            report.sections.append(("Injected faults", text))
    if unfired := _UNFIRED.pop(item, None):
        report.sqsd_unfired = unfired  # xdist sends a report's attributes to the controller


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    # A warning would fail the tests of projects that turn warnings into errors.
    reports = chain.from_iterable(terminalreporter.stats.values())
    if lines := [f"{report.nodeid}: {line}" for report in reports for line in getattr(report, "sqsd_unfired", [])]:
        terminalreporter.section("sqsd: aimed faults that never fired", yellow=True)
        terminalreporter.line("\n".join(lines))


@pytest.fixture
def sqsd(request: pytest.FixtureRequest, sqsd_seed: int | None) -> Iterator[Sqsd]:
    """An SQS and SNS server with empty queues. AWS SDKs find it through the environment."""
    server = _server(request.config)
    with pytest.MonkeyPatch.context() as patch, server.isolated():
        if overrides := _OVERRIDES.get(request.config):
            overrides.export(patch)
        else:
            _reject_earlier_clients(patch, server)
        _set_environment(patch, request.config)
        if sqsd_seed is not None:
            marker = request.node.get_closest_marker("sqsd_chaos")
            server.chaos(sqsd_seed, **{name: value for name, value in marker.kwargs.items() if name != "seeds"})
        _SERVERS[request.node] = server
        yield server
        _UNFIRED[request.node] = server.unfired_faults()


@pytest.fixture
def sqsd_seed() -> int | None:
    """The current seed of a test marked sqsd_chaos, and otherwise None."""
    return None


@pytest.fixture(autouse=True)
def _sqsd_first(request: pytest.FixtureRequest, sqsd_seed: int | None) -> None:
    """Sets up sqsd before the test's other fixtures, which may create clients and queues without depending on it."""
    if request.config.getini("sqsd") or "sqsd" in request.fixturenames or sqsd_seed is not None:
        request.getfixturevalue("sqsd")


def _server(config: pytest.Config) -> Sqsd:
    if config not in _SERVERS:
        queues = config.getini("sqsd_queues")
        server = Sqsd(
            region=config.getini("sqsd_region"), account=config.getini("sqsd_account"), queues=config.rootpath / queues if queues else None
        )
        config.add_cleanup(server.stop)
        _SERVERS[config] = server
    return _SERVERS[config]


def _seeds(marker: pytest.Mark) -> list[int]:
    seeds = marker.args[0] if len(marker.args) == 1 else marker.kwargs.get("seeds")
    if isinstance(seeds, int):
        seeds = range(seeds)
    listed = list(seeds) if isinstance(seeds, Iterable) else []
    if not listed or not all(isinstance(seed, int) for seed in listed):
        pytest.fail("sqsd_chaos needs a count or a range of seeds, as in sqsd_chaos(100) or sqsd_chaos(range(5, 9))", pytrace=False)
    return listed


def _set_environment(patch: pytest.MonkeyPatch, config: pytest.Config) -> Overrides:
    server = _server(config)
    for name in _CREDENTIAL_VARIABLES:
        patch.delenv(name, raising=False)
    for name, value in server.env.items():
        patch.setenv(name, value)
    if any(name.lower() == "http_proxy" for name in os.environ):
        exempt = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
        if exempt != "*":
            patch.setenv("no_proxy", f"{exempt},127.0.0.1" if exempt else "127.0.0.1")
    overrides = Overrides(server.url, config.getini("sqsd_over_moto"))
    overrides.install(patch)
    return overrides


def _reject_earlier_clients(patch: pytest.MonkeyPatch, server: Sqsd) -> None:
    """Guards against clients that were created before the fixture, and so have the shell's endpoints and credentials."""
    replaced = sqs_endpoint()
    guard(
        patch,
        lambda service, url: url == server.url or (service != "SQS" and is_loopback(url) and url != replaced),
        "If it is created at import, add `sqsd = true` to pytest.ini or to [tool.pytest.ini_options] in pyproject.toml.",
    )
    if "boto3" in sys.modules:  # its default session caches the shell's credentials and profile
        patch.setattr("boto3.DEFAULT_SESSION", None)
