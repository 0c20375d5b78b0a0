"""Real programs: a web application in each language counts its requests exactly."""

import http.client
import select
import signal

from driver import Program
from expect import PATIENCE, Hang, expect, expect_each_once, expect_equal
from stage import CLIENTS, Player, Stage, scenario


def post(port: int, path: str) -> int:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
    try:
        connection.request("POST", path)
        response = connection.getresponse()
        body = response.read()
    except TimeoutError:
        raise Hang(f"no answer after {PATIENCE} s to POST {path}") from None
    finally:
        connection.close()
    expect(response.status == 200, f"200 for POST {path}", (response.status, body))
    return int(body)


@scenario(without=("cpp", "cpp-shared", "python-aio"))
def a_web_application_counts_exactly_through_a_kill_of_each_node(stage: Stage) -> None:
    environment = {"KVCTL_ENDPOINTS": ",".join(stage.nodes.endpoints()), "KVCTL_TIMEOUT": "20s"}

    @stage.each
    def ports(me: Player) -> int:
        web = Program([CLIENTS / me.name / "web"], environment)
        me.programs.append(web)
        if not select.select([web.stdout], [], [], PATIENCE)[0]:
            raise Hang(f"the web application prints no port within {PATIENCE} s")
        line = web.stdout.readline()
        expect(line.strip().isdigit(), "the port as the first line", line)
        return int(line)

    callers = stage.repeat(lambda me: post(ports[me], f"/count/{me.name}"), threads=6)
    for name in stage.nodes.names:
        stage.nodes.kill(name)
        stage.each(lambda me: callers[me].await_progress())
        stage.nodes.heal()

    @stage.each
    def _(me: Player) -> None:
        counts = callers[me].finish()
        expect_each_once(counts)
        expect_equal(stage.nodes.value_of(f"visits/{me.name}"), str(len(counts)))
        me.programs[0].process.terminate()
        me.programs[0].expect_end("SIGTERM", 0, -signal.SIGTERM)
