"""Asks for the members while a watch or a lock needs them. Thread-safe.

tests/clients/rules.md has the rule, under "Endpoints".
"""

import contextlib
import os
import weakref
from collections.abc import Iterator

from .nodes import Nodes, NoGreetingError
from .runtime import DisconnectedError, Runtime, Signal

_ASK_EVERY = 2.0


class Discovery:
    def __init__(self, nodes: Nodes, runtime: Runtime, closed: Signal) -> None:
        self._nodes = nodes
        self._runtime = runtime
        self._closed = closed
        self._process = os.getpid()
        self._users: weakref.WeakSet[object] = weakref.WeakSet()  # A watch may just be dropped.
        self._is_running = False

    def add(self, user: object) -> None:
        with self._runtime.mutex:
            self._users.add(user)
            if not self._is_running:
                self._runtime.spawn(self._run())
                self._is_running = True

    def discard(self, user: object) -> None:
        self._users.discard(user)

    @contextlib.contextmanager
    def used_by(self, user: object) -> Iterator[None]:
        self.add(user)
        try:
            yield
        finally:
            self.discard(user)

    async def _run(self) -> None:
        try:
            while await self._await_next_question():
                with contextlib.suppress(ValueError):  # The client is closed.
                    await self._ask()
        except BaseException:  # The event loop has ended.
            self._is_running = False
            raise

    async def _await_next_question(self) -> bool:
        """Returns False if nobody needs the answer any more. A greenlet outlives a fork."""
        is_over = await self._closed.wait(_ASK_EVERY) or self._process != os.getpid()
        with self._runtime.mutex:
            self._is_running = bool(self._users) and not is_over
            return self._is_running

    async def _ask(self) -> None:
        nodes = self._nodes
        passed_over: set[str] = set()
        while self._users and nodes.has_connected and (connection := nodes.acquire(passed_over)):
            is_broken = False
            try:
                if not connection.cluster_id:  # It is new, or its node was in no cluster yet.
                    await nodes.greet(connection, _ASK_EVERY)
                return await nodes.learn(connection.link, _ASK_EVERY)
            except DisconnectedError:
                is_broken = True
            except NoGreetingError:
                is_broken = connection.failure is not None
                passed_over.add(connection.address)
            finally:
                nodes.release(connection, is_broken=is_broken)
