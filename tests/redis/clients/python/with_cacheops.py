"""django-cacheops: a query is answered from the cache until one of its rows changes."""

import sys

import django
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.db import connection, reset_queries

settings.configure(
    DEBUG=True, INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "cacheops"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    CACHEOPS_REDIS=f"redis://127.0.0.1:{sys.argv[1]}/3",
    CACHEOPS={"auth.user": {"ops": "all", "timeout": 3600}})
django.setup()
call_command("migrate", verbosity=0)
users = apps.get_model("auth.User").objects


def check_staff(count, queries):
    reset_queries()
    assert len(users.filter(is_staff=True).cache(lock=True)) == count
    assert len(connection.queries) == queries, connection.queries


turn = 0
for turn in map(int, sys.stdin):
    users.create(username=f"staff{turn}", is_staff=True)
    check_staff(turn, queries=1)
    users.create(username=f"guest{turn}")
    check_staff(turn, queries=0)
    print(turn, flush=True)
for what in ("auth.User", "all"):
    call_command("invalidate", what)
    check_staff(turn, queries=1)
