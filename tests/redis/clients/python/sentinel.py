"""redis-py through Sentinel, for tests/redis/failover."""

import sys
import time

from redis import RedisError, Sentinel

master = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]]).master_for("kvd")
for line in sys.stdin:
    while True:
        try:
            master.set("redis-py", line)
            print(master.info("server")["tcp_port"], flush=True)
            break
        except RedisError as error:
            print(repr(error), file=sys.stderr)
            time.sleep(0.05)
