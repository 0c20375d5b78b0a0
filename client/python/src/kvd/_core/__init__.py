"""The rules of a client (proto/README.md), which the blocking and the asyncio form share.

The core does no I/O and owns no thread. Its coroutines wait only through a `runtime.Runtime`, which
each form provides.
"""
