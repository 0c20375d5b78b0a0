"""Flask-Limiter's moving window: of eight simultaneous requests of a user, exactly five pass."""

import sys
from concurrent.futures import ThreadPoolExecutor

from flask import Flask, request
from flask_limiter import Limiter

app = Flask(__name__)
app.add_url_rule("/", "home", lambda: "welcome")
limiter = Limiter(lambda: request.args["user"], app=app, default_limits=["5 per hour"],
                  storage_uri=f"redis://127.0.0.1:{sys.argv[1]}/5", strategy="moving-window")


def visit(user):
    return app.test_client().get(f"/?user={user}").status_code


with ThreadPoolExecutor(8) as threads:
    for turn in map(int, sys.stdin):
        codes = sorted(threads.map(visit, [turn] * 8))
        assert codes == [200] * 5 + [429] * 3, codes
        print(turn, flush=True)
assert visit(1) == 429
limiter.reset()
assert visit(1) == 200
