"""Draws commands from templates.

In a template, [a|b] is one of its choices or nothing, (a|b) is one of them, {a} is there one to
three times, <a> up to a hundred times, and a word in capitals is drawn from WORDS. A semicolon ends
a command.
"""

import random
import re

Command = tuple[str, ...]

KEYS = {kind: [f"{kind.lower()}{number}" for number in (1, 1, 2, 3)]
        for kind in ("LIST", "SET", "ZSET", "HASH", "STREAM", "STRING")}
ALL_KEYS = sorted({key for keys in KEYS.values() for key in keys})
IDS = [f"{time}{sequence}" for time in range(12) for sequence in ("", "-0", "-1", "-2")]
# Left out, because Redis 7.0 and Valkey differ: scores that are not exact in binary, negative
# offsets of LIMIT, indexes beyond 32 bits, and the empty string as a number.
SCORES = ["0", "1", "1", "2", "3", "-1", "1.5", "-2.25", "1e2", "inf", "-inf", "+inf"]
WORDS = {kind: keys * 40 + ALL_KEYS for kind, keys in KEYS.items()} | {
    "KEY": ALL_KEYS,
    "ITEM": [*"aabbccdef", "", "1", "2", "10", "-3", "\r\n\0é", "long" * 40],
    "INDEX": [*map(str, range(-5, 6)), "0", "0", "-1", "-1", "100", "-100", str(2**30)],
    "COUNT": ["0", "1", "1", "2", "2", "3", "50", "-1", "-4"],
    "SKIP": ["0", "0", "1", "2", "50"],
    "SCORE": SCORES,
    "MIN": SCORES + ["-inf"] * 8 + ["(0", "(1", "(-inf"],
    "MAX": SCORES + ["+inf"] * 8 + ["(2", "(3", "(inf"],
    "FIRST": ["-", "-", "-", "+", "[", "(", "[a", "(a", "[c", "(1", "b"],
    "LAST": ["+", "+", "+", "-", "[", "[c", "(c", "[f", "(long", "+x"],
    "WEIGHT": ["1", "2", "0.5", "3"],
    "ID": IDS,
    "NEW": IDS + [f"{time}-*" for time in range(12)] * 4,
    "FROM": IDS + ["-"] * 40 + [f"({each}" for each in IDS[::3]],
    "TO": IDS + ["+"] * 40 + [f"({each}" for each in IDS[::3]],
    "GROUP": ["g", "g", "g", "gg", ""],
    "READER": ["ann", "ann", "an", "bob", ""],
    "UNREAD": [">"],
    "AGE": ["0", "0", "0", "-1", "3600000"],
    "SIDE": ["left", "RIGHT"],
    "GLOB": ["*", "?", "[a-c]", "l*g", "[^a]*", "1*"],
    "BITS": ["u1", "u4", "u8", "u63", "i1", "i5", "i16", "i64", "u64"],
    "OFFSET": ["0", "3", "17", "#0", "#2", "100"],
    "NUMBER": ["0", "1", "-1", "7", "200", "-200", str(2**62)],
}
# In large collections, commands must also reach the middle.
LARGE_WORDS = WORDS | {name: WORDS[name] * times + list(map(str, more)) for name, times, more in (
    ("ITEM", 4, [f"{'abcdef'[number % 6] * (number % 23)}{number}" for number in range(200)]),
    ("INDEX", 2, range(-150, 150, 7)), ("COUNT", 1, (9, 30, 120)), ("SKIP", 1, (9, 30)),
    ("SCORE", 3, range(60)), ("MIN", 1, range(0, 40, 3)), ("MAX", 1, range(20, 60, 3)))}
LARGE_WORDS |= {
    "VALUE": [random.Random(size).randbytes(size).hex() for size in (9, 2044, 2048, 2049, 6000)],
    "PLACE": ["0", "1", "1023", "1024", "4095", "4096", "9000", "40000"]}
NONSENSE = ["nonsense", "1.5", "nan", "1x", "1 "]

# These are drawn more often, so that collections are seldom empty.
FILLING = """
(lpush|rpush) LIST {ITEM} {ITEM}
sadd SET {ITEM} {ITEM}
zadd ZSET {SCORE ITEM} {SCORE ITEM}
hset HASH {ITEM ITEM}
xadd STREAM NEW {ITEM ITEM}
xreadgroup group GROUP READER [count COUNT] streams STREAM UNREAD
""".strip().splitlines()

BULK = """
(lpush|rpush) LIST <ITEM>
(sadd|sadd|srem) SET <ITEM>
zadd (ZSET <SCORE ITEM>|ZSET <SCORE ITEM>|level <0 ITEM>)
hset HASH <ITEM ITEM>
(zrem ZSET|hdel HASH) <ITEM>
<xadd new 1-* a ITEM;> <xadd new 5-* b ITEM;> xadd new 8-* c ITEM; rename new STREAM
""".strip().splitlines()

LARGE_VALUES = """
(set|append|getset|setnx) STRING VALUE
setrange STRING PLACE (VALUE|ITEM)
getrange STRING PLACE (PLACE|-1)
setbit STRING PLACE (0|1)
getbit STRING PLACE
bitcount STRING [PLACE (PLACE|-1) [bit]]
bitpos STRING (0|1) [PLACE [-1 [bit]]]
bitop (and|or|xor) STRING {STRING}
bitfield STRING {(get i64 PLACE|incrby u63 PLACE NUMBER|set i64 8190 NUMBER)}
(rename|copy) STRING STRING
(lpush|rpush) LIST {(VALUE|ITEM)}
lset LIST INDEX VALUE
linsert LIST (before|after) (VALUE|ITEM) (VALUE|ITEM)
(lrem LIST COUNT|lpos LIST) VALUE
hset HASH {(ITEM|ITEM|VALUE) VALUE}
xadd STREAM NEW {ITEM VALUE}
""".strip().splitlines()

ORDINARY = """
(lpushx|rpushx) LIST {ITEM}
(lpop|rpop) LIST [COUNT]
llen LIST
lindex LIST INDEX
(lrange|ltrim) LIST INDEX INDEX
lset LIST INDEX ITEM
linsert LIST (before|after) ITEM ITEM
lrem LIST COUNT ITEM
lpos LIST ITEM [rank COUNT] [count COUNT] [maxlen COUNT]
lmove LIST LIST SIDE SIDE
rpoplpush LIST LIST
lmpop (1 LIST|2 LIST LIST) SIDE [count COUNT]
(srem|smismember) SET {ITEM}
(scard|smembers) SET
sismember SET ITEM
smove SET SET ITEM
srandmember SET [COUNT]
(sinter|sunion|sdiff) {SET}
(sinterstore|sunionstore|sdiffstore) SET {SET}
sintercard (1 SET|2 SET SET) [limit COUNT]
zadd ZSET [nx|xx] [gt|lt] [ch] {SCORE ITEM}
zadd ZSET [nx|xx] [gt|lt] incr SCORE ITEM
zincrby ZSET SCORE ITEM
(zrem|zmscore) ZSET {ITEM}
zcard ZSET
zscore ZSET ITEM
(zcount|zremrangebyscore) ZSET MIN MAX
zremrangebyrank ZSET INDEX INDEX
zrange ZSET INDEX INDEX [rev] [withscores]
zrange ZSET (MIN MAX|MAX MIN rev) byscore [limit SKIP COUNT] [withscores]
zrevrange ZSET INDEX INDEX [withscores]
(zrangebyscore ZSET MIN MAX|zrevrangebyscore ZSET MAX MIN) [withscores] [limit SKIP COUNT]
zrangestore ZSET ZSET (INDEX INDEX [rev]|MIN MAX byscore [limit SKIP COUNT])
(zpopmin|zpopmax) ZSET [COUNT]
zmpop (1 ZSET|2 ZSET ZSET) (min|max) [count COUNT]
zrandmember ZSET [COUNT [withscores]]
(zunion|zinter) 2 ZSET (ZSET|SET) [weights WEIGHT WEIGHT] [aggregate (sum|min|max)] [withscores]
(zunionstore|zinterstore) ZSET 2 (ZSET|SET) ZSET [weights WEIGHT WEIGHT] [aggregate (sum|min|max)]
zdiff (1 ZSET|2 ZSET ZSET|3 SET ZSET ZSET) [withscores]
zdiffstore ZSET 2 ZSET (ZSET|SET)
zintercard 2 ZSET (ZSET|SET) [limit COUNT]
hmset HASH {ITEM ITEM}
hsetnx HASH ITEM ITEM
(hget|hexists|hstrlen) HASH ITEM
(hdel|hmget) HASH {ITEM}
(hlen|hkeys|hvals|hgetall) HASH
hincrby HASH ITEM COUNT
hincrbyfloat HASH ITEM WEIGHT
hrandfield HASH [COUNT [withvalues]]
xadd STREAM [nomkstream] [maxlen [=] COUNT|minid [=] ID] NEW {ITEM ITEM}
xlen STREAM
(xrange STREAM FROM TO|xrevrange STREAM TO FROM) [count COUNT]
xdel STREAM {ID}
xtrim STREAM (maxlen [=] COUNT|minid [=] ID)
xread [count COUNT] streams (STREAM ID|STREAM STREAM (ID|$) ID)
xreadgroup group GROUP READER [count COUNT] [noack] streams STREAM (ID|0|UNREAD)
xack STREAM GROUP {ID} {ID}
xpending STREAM GROUP [[idle AGE] FROM TO COUNT [READER]]
xclaim STREAM GROUP READER AGE {ID} {ID} [force] [justid] [retrycount COUNT] [lastid ID]
xclaim STREAM GROUP READER 0 {ID} {ID} (idle 7200000|time 1000|time -5) force
xautoclaim STREAM GROUP READER AGE FROM [count COUNT] [justid]
(set|append|getset|setnx) STRING ITEM
(get|strlen|getdel) STRING
mget {KEY}
(del|exists|type|persist|pexpiretime) KEY
(rename|renamenx) (LIST LIST|SET SET|ZSET ZSET|HASH HASH|STREAM STREAM)
copy (LIST LIST|SET SET|ZSET ZSET|HASH HASH|STREAM STREAM) [db (0|1)] [replace]
move KEY (0|1)
""".strip().splitlines()

# These are sent as drawn. With a wrong word or in a script, they could wait, or have more than one
# right reply.
EXACT = """
(blpop|brpop) {LIST} 0.002
blmove LIST LIST SIDE SIDE 0.002
brpoplpush LIST LIST 0.002
blmpop 0.002 2 LIST LIST SIDE [count COUNT]
(bzpopmin|bzpopmax) {ZSET} 0.002
bzmpop 0.002 2 ZSET ZSET (min|max) [count COUNT]
xread block 2 streams STREAM (ID|$)
xadd new NEW a b; xsetid new ID [entriesadded COUNT] [maxdeletedid ID]; rename new STREAM
xinfo stream STREAM [full [count COUNT]]
xinfo (groups STREAM|consumers STREAM GROUP)
{xgroup create STREAM GROUP 0;} xgroup create STREAM GROUP (ID|$) [mkstream] [entriesread COUNT]
xgroup create stream1 g 0; xreadgroup group g READER count COUNT streams stream1 UNREAD
xgroup (setid STREAM GROUP (ID|0|$) [entriesread COUNT]|destroy STREAM GROUP)
xgroup (createconsumer|delconsumer) STREAM GROUP READER
xreadgroup group GROUP READER block 2 streams stream1 stream2 UNREAD (UNREAD|0)
bitfield STRING {(get BITS OFFSET|[overflow (wrap|sat|fail)] (set|incrby) BITS OFFSET NUMBER)}
bitfield_ro STRING {get BITS OFFSET}
copy SET popped; spop popped [COUNT]; scard popped; del popped
(sscan SET|hscan HASH|zscan ZSET) 0 [match GLOB] count 1000
(zrank|zrevrank) ZSET ITEM
zadd level {0 ITEM} {0 ITEM}
(zlexcount|zremrangebylex) level FIRST LAST
(zrangebylex level FIRST LAST|zrevrangebylex level LAST FIRST) [limit SKIP COUNT]
(zrange|zrangestore ZSET) level (FIRST LAST|LAST FIRST rev) bylex [limit SKIP COUNT]
(sort|sort_ro) (LIST|SET|ZSET) [limit SKIP COUNT] [get # [get string*|get hash*->a]] [desc] alpha
sort (LIST|SET|ZSET) alpha store LIST
rpush numbers {NUMBER} {SCORE}; sort numbers [desc]; del numbers
pexpireat KEY 4000000000000
select (0|0|1)
""".strip().splitlines()


class RandomCommands:
    def __init__(self, seed: int, size: str) -> None:
        self.random = random.Random(seed)
        self._words = WORDS if size == "small" else LARGE_WORDS
        further = {"large": BULK * 3, "values": BULK + LARGE_VALUES * 4}.get(size, [])
        self._templates = FILLING * 5 + ORDINARY + EXACT + further
        if size == "values":  # A large element would make the name of a key too long.
            self._templates = [each for each in self._templates if "get string*" not in each]

    def draw(self) -> list[Command]:
        """The commands of one template. Some have a wrong word, or run in a script."""
        template = self.random.choice(self._templates)
        commands = [self._fill(text) for text in self._expand(template).split(";")]
        luck = self.random.random()
        if template in EXACT + BULK + LARGE_VALUES or luck > 0.25:
            return commands
        if luck > 0.22:  # The script keeps what the command has written.
            return [("eval", "redis.pcall(unpack(ARGV)) error('late')", "0", *commands[0])]
        if luck > 0.1:
            return [("eval", "return redis.pcall(unpack(ARGV))", "0", *commands[0])]
        return [self._spoil(commands[0])]

    def _expand(self, template: str) -> str:
        def choose(group: re.Match[str]) -> str:
            is_left_out = group[1] == "[" and self.random.random() < 0.5
            return "" if is_left_out else self.random.choice(group[2].split("|"))

        def repeat(group: re.Match[str]) -> str:
            return f"{group[2]} " * self.random.randint(1, 3 if group[1] == "{" else 100)

        text = re.sub(r"([{<])(.*?)[}>]", repeat, template)
        while "(" in text or "[" in text:
            text = re.sub(r"([(\[])([^()\[\]]*)[)\]]", choose, text)
        return text

    def _fill(self, text: str) -> Command:
        return tuple(self.random.choice(self._words.get(word, [word])) for word in text.split())

    def _spoil(self, words: Command) -> Command:
        at, wrong = self.random.randint(1, len(words)), self.random.choice(NONSENSE)
        return self.random.choice((words[:at], (*words[:at], wrong, *words[at + 1:])))
