"""A watch reports every deletion, and a strict one every change, or it fails.

The mock plays the scripts of `ForgetfulNode`. watches_test.py has a real absence.
"""

from connections_test import start_mock
from driver import Json, Request
from expect import expect, expect_equal, expect_fields
from stage import Player, Stage, scenario
from watches_test import await_event, events_of, story_of


def expect_story(request: Request, *story: str) -> None:
    await_event(request, story[-1])
    expect_equal(story_of(request), list(story))


def expect_history_lost(request: Request, option: str, *story: str) -> None:
    """The error must name `option`, in the spelling of its language."""
    error = request.error("refused")
    expect_fields(error, reason="HISTORY_LOST")
    expect(option in error["message"].lower().replace("_", ""), f"the option {option}", error)
    expect_equal(story_of(request), list(story))


@scenario()
def a_restart_becomes_the_deletions_of_the_known_keys_that_it_covers(stage: Stage) -> None:
    address = start_mock(stage, "forgetful")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        plain = me.send("watch", prefix="pages/")
        expect_story(plain, *(f"put pages/{key}" for key in "abcdefg"), "deleted pages/f",
                     "deleted pages/b", "put pages/a", "put pages/h",
                     "deleted pages/c", "deleted pages/e", "put pages/d",
                     "deleted pages/d", "put pages/end")
        expect_equal(events_of(plain.notes)[8]["version"], 0)

        asking = me.send("watch", prefix="pages/", restarts=True)
        await_event(asking, "put pages/end")
        kinds = [event["kind"] for event in events_of(asking.notes)]
        expect_equal((kinds.count("restart"), kinds.count("deleted")), (3, 1))


@scenario()
def a_watch_that_does_not_know_its_keys_fails_at_a_restart(stage: Stage) -> None:
    address = start_mock(stage, "forgetful")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        starts: list[Json] = [{"resume": "1"}, {"from_now": True}]
        for start in starts:
            expect_history_lost(me.send("watch", prefix="pages/", **start), "restarts",
                                "deleted pages/f")
            await_event(me.send("watch", prefix="pages/", restarts=True, **start), "put pages/end")
            expect_story(me.send("watch", key="one/", **start), "deleted one/", "put one/")


@scenario()
def a_watch_remembers_four_mebibytes_of_names(stage: Stage) -> None:
    address = start_mock(stage, "forgetful")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        too_many, replaced = (me.send("watch", prefix=name) for name in ("many/", "replaced/"))
        expect_fields(too_many.error("refused"), reason="HISTORY_LOST")
        await_event(replaced, "deleted replaced/a")


@scenario()
def a_strict_watch_fails_at_merged_changes_once_it_has_caught_up(stage: Stage) -> None:
    address = start_mock(stage, "forgetful")

    @stage.each
    def _(me: Player) -> None:
        me.open([address])
        story = [f"put merged/{key}" for key in "abcd"]
        first = me.send("watch", prefix="merged/", strict=True)
        expect_history_lost(first, "samehistory", *story[:3])
        tokens = [note["resume"] for note in first.notes if note.get("resume")]
        for handled, token in enumerate(tokens, 1):  # The first is from within the first state.
            expect_history_lost(me.send("watch", prefix="merged/", strict=True, resume=token),
                                "samehistory", *story[handled:3])
            expect_story(me.send("watch", prefix="merged/", same_history=True, resume=token),
                         *story[handled:])
        expect_equal(len(tokens), 3)
        for restarts in (False, True):
            expect_history_lost(me.send("watch", key="one/", strict=True, restarts=restarts),
                                "samehistory", "put one/")
