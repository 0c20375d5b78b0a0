"""The rules of a client (tests/clients/rules.md), which the blocking and the asyncio form share.

The core does no I/O and owns no thread. Its coroutines wait only through a `runtime.Runtime`, which
each form provides.
"""
