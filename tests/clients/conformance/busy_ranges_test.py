"""Transaction functions take turns at a busy range, and plain writers cannot starve them.

ranges_test.py has sixteen real callers at one range.
"""

import itertools
import time

from appends_test import get
from connections_test import start_mock
from driver import Json
from expect import expect, expect_equal
from operations_test import put
from ranges_test import scan
from stage import Player, Stage, scenario
from transactions_test import runs_of

RESERVATION = 0.2  # Seconds that a reservation lasts at least.


@scenario()
def a_function_over_a_range_commits_beside_steady_plain_writers_of_it(stage: Stage) -> None:
    stage.open()
    writers = stage.repeat(lambda me: me.ok("increment", key="r/n", by=1), threads=5)

    @stage.each
    def _(me: Player) -> None:
        for steps in ([scan("r/"), put("out", "")], [scan("r/"), put("r/own", "")], [scan("r/")]):
            started, request = time.monotonic(), me.send("function", steps=steps)
            request.ok()
            # The third run excludes the writers. On a busy machine its reservation may lapse.
            lapses = int((time.monotonic() - started) / RESERVATION)
            expect(len(runs_of(request)) <= 4 + lapses, f"at most {4 + lapses} runs", request.notes)
        writers[me].await_progress()
        writes_done = len(writers[me].finish())
        expect_equal(me.value_of("r/n"), str(writes_done))


@scenario()
def a_function_reserves_its_ranges_while_they_are_hot(stage: Stage) -> None:
    """The folders are those of mock_ranges.py."""
    address = start_mock(stage, "ranges")
    plain, reserved = ["scan", "commit"], ["reserve range", "scan", "commit token"]

    @stage.each
    def _(me: Player) -> None:
        def requests(folder: str, *steps: Json) -> list[str]:
            """Calls a function, and returns its requests. Repetitions count once."""
            before = str(me.value_of(f"{folder}/log"))
            me.ok("function", steps=list(steps) or [scan(f"{folder}/"), put(f"{folder}/out", "")])
            log = str(me.value_of(f"{folder}/log")).removeprefix(before).split(",")
            return [request for request, _attempts in itertools.groupby(log) if request]

        me.open([address])
        expect_equal(requests("busy"), plain + reserved)
        expect_equal(requests("busy"), reserved)
        expect_equal(requests("busy", scan("busy/")),
                     ["reserve range", "scan", "check", "release range token"])

        expect_equal(requests("calm"), plain + reserved)
        expect_equal(requests("calm"), plain)

        expect_equal(requests("keys", get("keys/k"), scan("keys/"), put("keys/out", "")),
                     ["read key", *plain, "reserve key range", *reserved[1:]])

        expect_equal(requests("last", scan("last/", reverse=True, limit=1), put("last/out", "")),
                     [*plain, *reserved, "release range token"])

        flooded = [each for each in requests("flooded") if not each.startswith("release")]
        expect_equal(flooded, [*plain, *reserved, "reserve range excluding token", *reserved[1:]])

        for folder in ("denied", "old"):
            refused = requests(folder)
            expect(refused.count("reserve range") == 1 and refused[-2:] == plain,
                   "one attempt to reserve, and then plain runs", refused)
