"""Django: its cache, and sessions that are kept in it. Every second user logs out."""

import sys

from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

settings.configure(SECRET_KEY="test", CACHES={"default": {
    "BACKEND": "django.core.cache.backends.redis.RedisCache", "TIMEOUT": 3600,
    "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}", "OPTIONS": {"socket_timeout": 60}}})
pages, sessions = {}, {}
assert cache.add("visits", 0) and not cache.add("visits", 7)
for turn in map(int, sys.stdin):
    new = {f"page:{turn}:{language}": [turn, language] for language in ("en", "de", "fr")}
    cache.set_many(new)
    pages.update(new)
    assert cache.incr("visits") == turn and cache.touch("visits")
    session = SessionStore()
    session["user"] = turn
    session.save()
    sessions[session.session_key] = turn if turn % 2 else None
    if turn % 2 == 0:
        session.flush()
    print(turn, flush=True)
assert cache.get_many(pages) == pages
assert {key: SessionStore(key).get("user") for key in sessions} == sessions
