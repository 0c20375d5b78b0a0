// Reads a range that exceeds one atomic page, so that all its pages show one state.
// tests/clients/rules.md has the rules, under "Scanning".

import { now } from "./budget";
import { RefusedError } from "./errors";
import type { ScanResponse } from "./generated/kvd/v1/kv";
import { OwnedSnapshot, RestartBudget, isLost } from "./owned-snapshot";
import { MAX_PAGE_BYTES, MAX_PAGE_KEYS, type Pager } from "./pager";

/** How many bytes a scan reads from its snapshot before it delivers the first key. */
export const READ_AHEAD = 4 << 20;

/** After a longer first page, reading ahead twice would cost more than a replicated snapshot. */
const MANY_KEYS = 1000;

/**
 * After a scan that one longest page has completed quickly, the first pages of the client's scans
 * are that long for this time. A repeated scan of such a range then needs no snapshot.
 */
const LONG_FIRST_PAGES_FOR = 60_000;

/** About what an entry takes beside its key and its value. */
const ENTRY_BYTES = 32;

/** A scan that will not start again. `pager` goes on behind `pages`. */
interface Beginning {
  snapshot: OwnedSnapshot;
  pager: Pager;
  pages: ScanResponse[];
}

/** Asks for a page that shows one state, and that may complete the call. */
export async function firstPage(pager: Pager): Promise<ScanResponse> {
  const { engine } = pager.scan;
  const maxBytes = now() < engine.longFirstPagesUntil ? MAX_PAGE_BYTES : 0;
  try {
    return await pager.next({ atomic: true, limit: MAX_PAGE_KEYS, maxBytes });
  } finally {
    if (!pager.isDone || pager.wasPageSlow) engine.longFirstPagesUntil = 0;
  }
}

/** Reads the scan of `discarded` again, from a snapshot. Its first page had `firstKeys` keys. */
export async function* pagesOfSnapshot(
  discarded: Pager,
  firstKeys: number,
  readAhead: number,
): AsyncGenerator<ScanResponse, void> {
  const replicated = firstKeys > MANY_KEYS && readAhead !== Infinity;
  const beginning = await begin(discarded, readAhead, replicated);
  const { snapshot, pager, pages } = beginning;
  const fetch = async () => {
    const page = await pager.next();
    if (pager.isDone) await snapshot.release();
    return page;
  };
  try {
    // Only this generator refers to `beginning`, so the two are garbage collected together.
    if (pager.isDone) await snapshot.release();
    else snapshot.keepAlive(beginning, "release");
    for (let page; (page = pages.shift());) yield page;
    yield* pager.rest(fetch);
  } catch (error) {
    throw isLost(error) ? withAdvice(error) : error;
  } finally {
    await beginning.snapshot.release();
  }
}

/** Reads ahead, and starts again in a replicated snapshot if the first one is lost or too weak. */
async function begin(pager: Pager, readAhead: number, replicated: boolean): Promise<Beginning> {
  const { engine, call, request } = pager.scan;
  const ranges = [{ prefix: request.prefix, start: request.start, end: request.end }];
  const restarts = new RestartBudget(engine, call);
  for (; ; replicated = true) {
    const snapshot = await OwnedSnapshot.take(engine, { ranges, replicated }, call);
    pager = pager.restartedIn(snapshot.token);
    try {
      const pages = await readPages(pager, readAhead);
      if (pager.isDone && pages.length === 1 && !pager.wasPageSlow) {
        engine.longFirstPagesUntil = now() + LONG_FIRST_PAGES_FOR;
      }
      if (pager.isDone || replicated) return { snapshot, pager, pages };
      await snapshot.release();
      readAhead = 1; // The scan is known to be long, so it delivers from its first key on.
    } catch (error) {
      await snapshot.release();
      if (!isLost(error)) throw error;
      if (!(await restarts.awaitRestart())) throw withAdvice(error);
    }
  }
}

/** Reads until the call is complete, or the entries have so many bytes. */
async function readPages(pager: Pager, bytes: number): Promise<ScanResponse[]> {
  const pages = [];
  while (bytes > 0 && !pager.isDone) {
    const page = await pager.next();
    pages.push(page);
    for (const { key, value } of page.entries) bytes -= key.length + value.length + ENTRY_BYTES;
  }
  return pages;
}

function withAdvice({ message, reason, metadata }: RefusedError): RefusedError {
  return new RefusedError(
    `${message}; the scan cannot go on in the state that it began with; run it again, or give ` +
      "atomic: false if its keys need not be of one moment",
    reason,
    metadata,
  );
}
