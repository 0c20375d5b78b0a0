"""Runs deploy/manual/http.md with a real webdis and a node, which is KVD_BIN:

    tests/python tests/deploy/http_test.py
"""

import re
import tempfile
import unittest
from pathlib import Path

import readme
from harness import ROOT, Client, Port, RespCluster

BEFORE = """```sh
trap 'kill $!; wait' EXIT
export no_proxy=127.0.0.1
```
"""

# The rights of the page's file, and its caveats.
AFTER = """```console
$ curl -s -w '%{http_code}' http://127.0.0.1:8080/GET/greeting
403
$ curl -s -w '%{http_code}' $url/FLUSHALL
403
$ curl -s -w ' %{http_code}' $url/SET/greeting
{"SET":[false,"ERR ..."]} 200
$ curl -s -X PUT --data-binary a/b.c $url/SET/app%2fsite%2ejson
{"SET":[true,"OK"]}
```
"""


class HttpGuideTest(unittest.TestCase):
    def test_curl_writes_reads_and_deletes_keys(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster, http = RespCluster(folder, ("n1",)), Port()
        self.addCleanup(cluster.end)
        cluster.start_all()

        ports = {"6379": cluster.resp("n1").split(":")[1], "8080": str(http.number)}
        page = BEFORE + (ROOT / "deploy/manual/http.md").read_text(encoding="utf-8") + AFTER
        page = re.sub("|".join(ports), lambda found: ports[found[0]], page)
        (folder / "webdis.json").write_text(re.search("```json\n([^`]*)", page)[1])
        self.assertIsNone(readme.run(readme.commands_of(page), folder))
        with Client(cluster.resp("n1")) as client:
            self.assertEqual(client("mget", "greeting", "app/site.json"), [None, b"a/b.c"])


if __name__ == "__main__":
    unittest.main(warnings="ignore")  # A Port is never closed.
