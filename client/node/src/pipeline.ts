// Sends the attempts of all concurrent calls to one node on one stream, and notices when they get
// no answer. An open stream keeps the process alive, so it is closed when it is idle.

import type { ClientDuplexStream, StatusObject } from "@grpc/grpc-js";
import { type Budget, now } from "./budget";
import { CANNOT_SERVE, type KvdError, TimeoutError, refusedWith } from "./errors";
import type {
  PipelineRequest,
  PipelineRequest_Operation,
  PipelineResponse,
  PipelineResponse_Answer as Answer,
} from "./generated/kvd/v1/kv";
import type { Operation } from "./operations";
import { ShedError, brokenOff, fromCall, fromStatus } from "./status";
import type { SendWindow } from "./window";

type Stream = ClientDuplexStream<PipelineRequest, PipelineResponse>;

const TICK = 20;
const IDLE_AFTER = 100;
const MESSAGE_OPERATIONS = 1000;
const MESSAGE_BYTES = 256 << 10;

/** The node's own timeout is this much earlier, so that a refusal arrives before it is too late. */
const GRACE = 2 * TICK;

/** What a pipeline finds out about its node. */
export interface Observer {
  onBroken(): void;
  /** The node is silent, or has refused in a way that later calls would meet too. */
  onFailed(): void;
}

/** `index` is that of the operation. The callbacks only note the outcome. */
export interface Caller {
  onAnswer(answer: Answer, index: number): void;
  onError(error: KvdError, index: number): void;
}

interface Attempt {
  /** Undefined once gRPC has it, or the attempt is given up. */
  unsent: PipelineRequest_Operation | undefined;
  bytes: number;
  budget: Budget;
  patience: number;
  /** It waits in a queue of the node, so its time says nothing about the distance. */
  reserves: boolean;
  sentAt: number;
  sentAtTick: number;
  caller: Caller;
  index: number;
}

export class Pipeline {
  /** The shortest recent response time, which reflects the distance to the node. */
  #usualTime = 500;
  readonly #attempts = new Map<bigint, Attempt>();
  #stream: Stream | undefined;
  #hasAnswered = false;
  #tag = 0n;
  #queue: Attempt[] = [];
  #isSending = false;
  #closedAt = 0;
  #ticker: NodeJS.Timeout | undefined;

  // These count milliseconds in ticks, so that a blocked event loop does not look like silence.
  #clock = 0;
  #usedAt = 0;
  #silence = 0;
  #newestAnswered = 0;

  constructor(
    private readonly address: string,
    private readonly window: SendWindow,
    private readonly openStream: () => Stream,
    private readonly observer: Observer,
  ) {}

  /** Adapts a time limit to the distance of the node, and to the large writes in flight. */
  extend(limit: number): number {
    return limit + 2 * Math.max(this.#usualTime, this.window.delay);
  }

  /** Makes one attempt, which is lost if the node is silent for `limit` longer than usual. */
  send(operation: Operation, limit: number, budget: Budget): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.sendEach([operation], limit, budget, { onAnswer: resolve, onError: reject });
    });
  }

  /** As send(), for operations that share a message. `caller` hears of each exactly once. */
  sendEach(operations: Operation[], limit: number, budget: Budget, caller: Caller): void {
    const patience = this.extend(limit);
    const sentAt = now();
    const timeoutMs = Math.ceil(Math.max(1, Math.min(patience, budget.deadline - sentAt)));
    this.#stream ??= this.#open();
    operations.forEach(({ request, bytes }, index) => {
      const tag = ++this.#tag;
      const attempt = {
        unsent: { tag, timeoutMs, ...request },
        bytes,
        budget,
        patience,
        reserves: request.read?.reserve ?? false,
        sentAt,
        sentAtTick: this.#clock,
        caller,
        index,
      };
      this.#attempts.set(tag, attempt);
      this.#queue.push(attempt);
    });
    this.#usedAt = this.#clock;
    if (!this.#isSending) setImmediate(this.#flush, this.#stream);
    this.#isSending = true;
  }

  /** gRPC gets one message at a time, because nothing can be taken back from its buffer. */
  readonly #flush = (stream: Stream | undefined): void => {
    if (stream !== this.#stream) return;
    const operations = this.#takeMessage();
    this.#isSending = operations.length > 0;
    if (this.#isSending) stream?.write({ operations }, this.#flush.bind(this, stream));
  };

  #takeMessage(): PipelineRequest_Operation[] {
    const operations = [];
    let [taken, size] = [0, 0];
    for (const attempt of this.#queue) {
      if (attempt.unsent) {
        size += attempt.bytes;
        const isFull = operations.length === MESSAGE_OPERATIONS || size > MESSAGE_BYTES;
        if (isFull && operations.length > 0) break;
        operations.push(attempt.unsent);
        attempt.unsent = undefined;
      }
      taken++;
    }
    this.#queue.splice(0, taken);
    return operations;
  }

  #open(): Stream {
    const stream = this.openStream();
    stream.on("data", (response: PipelineResponse) => {
      if (stream === this.#stream) this.#onAnswers(response.answers);
    });
    stream.on("error", () => undefined); // "status" follows.
    stream.on("status", (status: StatusObject) => {
      if (stream === this.#stream) this.#onEnd(status);
    });
    this.#hasAnswered = false;
    if (this.#silence > 0) this.#silence += now() - this.#closedAt;
    // setImmediate() lets the answers that have arrived be read first.
    this.#ticker = setInterval(() => setImmediate(this.#tick), TICK);
    return stream;
  }

  #onAnswers(answers: Answer[]): void {
    const time = now();
    this.#hasAnswered = true;
    this.#silence = 0;
    for (const answer of answers) {
      const refusal = answer.refusal && fromStatus(answer.refusal, this.address);
      // This also learns from an answer that comes after its caller has given up.
      if (refusedWith(refusal, ...CANNOT_SERVE)) this.observer.onFailed();
      const attempt = this.#attempts.get(answer.tag);
      if (!attempt) continue;
      this.#attempts.delete(answer.tag);
      this.#newestAnswered = Math.max(this.#newestAnswered, attempt.sentAtTick);
      if (refusal) {
        attempt.caller.onError(refusal, attempt.index);
      } else {
        const longer = time - attempt.sentAt - this.#usualTime;
        if (!attempt.reserves) this.#usualTime += longer < 0 ? longer : longer / 16;
        attempt.caller.onAnswer(answer, attempt.index);
      }
    }
  }

  /** The status of a stream says nothing about its operations, unless it was refused as a whole. */
  #onEnd(status: StatusObject): void {
    const error = fromCall(status, this.address);
    const wasRefused =
      !this.#hasAnswered &&
      refusedWith(error, "NODE_TOO_OLD", "UNAUTHENTICATED", "PERMISSION_DENIED");
    const isKnown = wasRefused || error instanceof ShedError;
    this.#break(isKnown ? error : brokenOff(this.address, status.details));
  }

  readonly #tick = (): void => {
    this.#clock += TICK;
    if (this.#attempts.size > 0 || this.#silence > 0) this.#silence += TICK;
    if (this.#attempts.size === 0 && this.#clock - this.#usedAt >= IDLE_AFTER) this.#close();

    for (const [tag, attempt] of this.#attempts) {
      const { budget, patience, sentAtTick, caller, index } = attempt;
      const limit = patience + GRACE;
      const isOverdue = this.#clock - sentAtTick >= limit;
      if (!isOverdue && !budget.isOver) continue;
      // The silence adds up over attempts, so that calls with short timeouts leave a dead node too.
      if (this.#silence >= limit) {
        this.observer.onFailed();
        this.#break(this.#noAnswer());
      } else if (budget.isOver || this.#newestAnswered - sentAtTick >= limit) {
        this.#attempts.delete(tag);
        attempt.unsent = undefined;
        caller.onError(this.#noAnswer(), index);
      }
    }
  };

  #noAnswer(): TimeoutError {
    return new TimeoutError(`no answer from ${this.address}`);
  }

  #break(error: KvdError): void {
    this.#close();
    this.observer.onBroken();
    for (const { caller, index } of this.#attempts.values()) caller.onError(error, index);
    this.#attempts.clear();
  }

  #close(): void {
    const stream = this.#stream;
    this.#stream = undefined;
    this.#queue = [];
    this.#isSending = false;
    this.#closedAt = now();
    stream?.cancel();
    clearInterval(this.#ticker);
  }
}
