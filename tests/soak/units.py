"""Durations and sizes on the command line."""

import argparse
import re

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30


def duration(text: str) -> int:
    found = re.fullmatch(r"([1-9]\d*)([smh])", text)
    if not found:
        raise argparse.ArgumentTypeError(f"{text} is no duration, such as 90s, 10m or 1h")
    return int(found[1]) * {"s": 1, "m": 60, "h": 3600}[found[2]]


def size(text: str) -> int:
    found = re.fullmatch(r"([1-9]\d*)(|KiB|MiB|GiB)", text)
    if not found:
        raise argparse.ArgumentTypeError(f"{text} is no size, such as 100, 256MiB or 4GiB")
    return int(found[1]) * {"": 1, "KiB": KIB, "MiB": MIB, "GiB": GIB}[found[2]]
