"""What the plugin prints. These tests also run under old versions of pytest, without boto3 or assertion rewriting."""

import pytest


def test_a_project_that_does_not_use_sqsd_is_unaffected(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("def test_passes(): pass\ndef test_fails(): assert False")
    result = pytester.runpytest("--assert=plain", "-q", "-W", "error")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.no_fnmatch_line("*faults*")


def test_unfired_faults_are_reported_and_fail_no_test(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\nsqsd_queues = queues.conf\nfilterwarnings = error")
    pytester.makefile(".conf", queues="queues { jobs {} }")
    pytester.makepyfile("""
        def test_passes(sqsd):
            sqsd.fail_next("SendMessage", queue="jbos")

        def test_fails(sqsd):
            sqsd.lose_next_response("Publish", topic="jobs")
            assert False
    """)
    result = pytester.runpytest("--assert=plain")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["*Injected faults*", "*not a topic", "*faults that never fired*", "*test_passes: *did you mean jobs*"])
