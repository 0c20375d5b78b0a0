// A tour of kvd from Node: values that are bytes, a condition, a count that stays exact whatever
// breaks, a refusal, and a pipeline.
//
//     ../run node 127.0.0.1:7400,127.0.0.1:7410
//
// installs the packages of package.json, and runs this. The proto files are read as they are.
'use strict';

const assert = require('node:assert');
const {randomBytes} = require('node:crypto');
const path = require('node:path');
const {setTimeout: sleep} = require('node:timers/promises');
const grpc = require('@grpc/grpc-js');
const protoLoader = require('@grpc/proto-loader');

const definitions = protoLoader.loadSync(
    ['kvd/v1/kv.proto', 'kvd/v1/cluster.proto', 'google/rpc/status.proto',
     'google/rpc/error_details.proto'], {
      includeDirs: [path.join(__dirname, '../../../proto')],
      longs: String,
      defaults: true,
      oneofs: true,
    });
const {kvd} = grpc.loadPackageDefinition(definitions);
const Status = definitions['google.rpc.Status'];
const ErrorInfo = definitions['google.rpc.ErrorInfo'];

// Refusals that pass. Nothing was applied, so that anything may be sent again.
const PASSING =
    new Set(['NO_MAJORITY', 'NODE_DRAINING', 'NODE_JOINING', 'NOT_OWNER', 'OVERLOADED']);
const LOST = new Set([grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED]);

// Of every channel; proto/README.md says why.
const OPTIONS = {
  'grpc.service_config': JSON.stringify({loadBalancingConfig: [{round_robin: {}}]}),
  'grpc.enable_http_proxy': 0,
  'grpc.max_receive_message_length': 5 << 20,
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
};

// The write may or may not have been applied.
class OutcomeUnknown extends Error {}

// What a node says about a call that failed; undefined if no node said anything.
function refusalOf(error) {
  const [bytes] = error.metadata?.get('grpc-status-details-bin') ?? [];
  const details = bytes ? Status.deserialize(bytes).details : [];
  const info = details.find((detail) => detail.type_url.endsWith('/google.rpc.ErrorInfo'));
  return info && ErrorInfo.deserialize(info.value);
}

// Calls any of the endpoints, and another one if that fails. One call at a time.
class Client {
  constructor(endpoints) {
    this.kv = new kvd.v1.KV(`ipv4:${endpoints}`, grpc.credentials.createInsecure(), OPTIONS);
    this.cluster = new kvd.v1.Cluster(
        '', grpc.credentials.createInsecure(), {channelOverride: this.kv.getChannel()});
    this.baseUntil = 0;
    this.number = randomBytes(8).readBigUInt64BE().toString();
    this.writes = 0;
  }

  // Names a write, so that it is applied at most once however often it is sent.
  async once(write) {
    if (performance.now() >= this.baseUntil) {
      this.base = (await this.call('ping', {})).base;
      this.baseUntil = performance.now() + 10_000;
    }
    const sequence = ++this.writes;  // All before it are answered, or given up.
    const requestId = {client: this.number, sequence, doneBelow: sequence, base: this.base};
    return {...write, requestId};
  }

  // Repeats the call for `timeout` milliseconds, until a node has answered it. Writes need once().
  async call(method, request, timeout = 10_000) {
    const deadline = Date.now() + timeout;
    const service = method === 'ping' ? this.cluster : this.kv;
    let lost = false;  // Whether an earlier sending may have been applied.
    for (;;) {
      try {
        return await new Promise((resolve, reject) => {
          service[method](request, {deadline: Date.now() + 2000},
                          (error, answer) => error ? reject(error) : resolve(answer));
        });
      } catch (error) {
        const info = refusalOf(error);
        if (info?.reason === 'BASE_TOO_OLD' && !lost) {
          request.requestId.base = info.metadata.base;
          continue;
        }
        const unanswered = info ? info.reason === 'OUTCOME_UNKNOWN' : LOST.has(error.code);
        lost ||= unanswered;
        if (!(unanswered || PASSING.has(info?.reason)) || Date.now() > deadline) {
          if (lost && request.requestId) throw new OutcomeUnknown(`outcome unknown: ${error.message}`);
          throw error;
        }
      }
      await sleep(50);
    }
  }

  // Any number of operations on one stream; the answers in the same order.
  async pipeline(operations) {
    const stream = this.kv.pipeline({deadline: Date.now() + 10_000});
    stream.write({operations: operations.map((operation, tag) => ({tag, ...operation}))});
    stream.end();  // Up to 1000 in each message.
    const answers = [];  // They come as they are done.
    for await (const message of stream) {
      for (const answer of message.answers) answers[answer.tag] = answer;
    }
    return answers;
  }
}

async function tour(client) {
  const key = Buffer.from('tour/greeting');
  const value = Buffer.from('hello\0world\xff', 'latin1');
  const put = await client.call('put', await client.once({key, value}));
  console.log(`put       version ${put.version}`);

  const got = await client.call('get', {key});
  assert(got.found && got.value.equals(value));  // An absent key is an answer: found is false.
  console.log(`get       ${got.value.length} bytes, version ${got.version}`);

  // Version 0: only if the key is absent. A condition that does not hold is an answer, too.
  const again = await client.call(
      'put', await client.once({key, value: Buffer.from('again'), ifVersion: 0}));
  assert(!again.written);
  console.log(`put       not written, the key is at version ${again.actualVersion}`);

  const count = await client.call(
      'increment', await client.once({key: Buffer.from('tour/count')}));
  console.log(`count     ${count.value}`);

  try {
    await client.call('increment', await client.once({key}));
  } catch (error) {
    const info = refusalOf(error);
    if (!info) throw error;
    console.log(`refused   ${info.reason}, field ${info.metadata.field}`);
  }

  const keys = Array.from({length: 100}, (_, i) => Buffer.from(`tour/${i}`));
  const puts = await client.pipeline(keys.map((key) => ({put: {key, value: key}})));
  const gets = await client.pipeline(keys.map((key) => ({get: {key}})));
  const written = puts.filter((answer) => answer.result === 'put').length;  // Else: 'refusal'.
  const read = gets.filter((answer, i) => answer.get?.value.equals(keys[i])).length;
  console.log(`pipeline  ${written} written, ${read} read`);
}

if (process.argv.length !== 3) {
  console.error('usage: tour.js HOST:PORT[,HOST:PORT..], for example 127.0.0.1:7400');
  process.exit(1);
}
const client = new Client(process.argv[2]);
tour(client)
    .catch((error) => {
      console.error(`tour.js: ${error.message}`);
      process.exitCode = 1;
    })
    .finally(() => client.kv.close());
