"""cashews: deleting a tag makes exactly the results that carry it be computed again."""

import asyncio
import itertools
import sys

from cashews import cache

cache.setup(f"redis://127.0.0.1:{sys.argv[1]}/6")
computations = itertools.count()


@cache(ttl="1h", key="items:{user}:{page}", tags=["items", "user:{user}"])
async def items(user, page):
    return next(computations)


async def pages(user):
    return {await items(user, page) for page in range(3)}


async def main():
    kept = await pages("other")
    for turn in map(int, sys.stdin):
        first = await pages(turn)
        assert await pages(turn) == first
        await cache.delete_tags(f"user:{turn}")
        assert first.isdisjoint(await pages(turn)) and await pages("other") == kept
        print(turn, flush=True)
    await cache.delete_tags("items")
    assert kept.isdisjoint(await pages("other"))
    await cache.close()


asyncio.run(main())
