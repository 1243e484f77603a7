// npm's etcd3, as its users use it (../settings.py starts it).
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const { ExponentialBackoff } = require('cockatiel');
const { Etcd3, EtcdLockFailedError, EtcdPermissionDeniedError } = require('etcd3');

const PATIENCE = 20_000;

// While a leader is elected a call may fail.
async function again(call) {
  for (const end = Date.now() + PATIENCE; ; await sleep(50)) {
    try {
      return await call();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

async function within(promise, what) {
  const late = new AbortController();
  const timer = sleep(PATIENCE, undefined, { signal: late.signal }).then(() => assert.fail(`not in time: ${what}`), () => {});
  try {
    return await Promise.race([promise, timer]);
  } finally {
    late.abort();
  }
}

async function keys(client) {
  const config = client.namespace('js/config/');
  await config.put('a').value('3');
  await config.put('b').value('2');
  await config.put('c').value('1');
  assert.equal(await config.get('a').number(), 3);
  assert.equal(await config.get('none'), null);
  assert.deepEqual(await config.getAll().strings(), { a: '3', b: '2', c: '1' });
  assert.deepEqual(await client.getAll().prefix('js/config/').sort('Value', 'Ascend').limit(2).keys(), ['js/config/c', 'js/config/b']);
  assert.equal(await config.getAll().count(), 3);
  const changed = await client
    .if('js/config/a', 'Value', '==', '3').and('js/config/none', 'Create', '==', 0)
    .then(client.put('js/config/a').value('4'), client.get('js/config/b'))
    .else(client.get('js/config/a'))
    .commit();
  assert.ok(changed.succeeded);
  assert.equal(changed.responses[1].response_range.kvs[0].value.toString(), '2');
  // Ten at once on one key: the transactions repeat until each has counted.
  await Promise.all(Array.from({ length: 10 }, () => client.stm({ retries: 50 }).transact(async (tx) => {
    await tx.put('js/config/count').value(((await tx.get('js/config/count').number()) ?? 0) + 1);
  })));
  assert.equal(await config.get('count').number(), 10);
  assert.equal(Number((await config.delete().all()).deleted), 4);
}

async function main() {
  const { ENDPOINTS, TLS_CA, TLS_CERT, TLS_KEY, AUTH_USER, AUTH_PASSWORD } = process.env;
  const client = new Etcd3({
    // Node does not accept an IP address as a TLS server name.
    hosts: ENDPOINTS.split(',').map((host) => (TLS_CA ? `https://localhost:${host.split(':')[1]}` : `http://${host}`)),
    credentials: TLS_CA && {
      rootCertificate: readFileSync(TLS_CA), certChain: readFileSync(TLS_CERT), privateKey: readFileSync(TLS_KEY),
    },
    auth: AUTH_USER && { username: AUTH_USER, password: AUTH_PASSWORD },
    dialTimeout: 3000,
    faultHandling: { watchBackoff: new ExponentialBackoff({ initialDelay: 50, maxDelay: 500 }) }, // default: up to 30 s
  });
  await keys(client);

  const watcher = await client.watch().prefix('js/watched/').withPreviousKV().create();
  const events = [];
  watcher.on('put', (kv, before) => events.push([kv.value.toString(), before?.value.toString()]));
  watcher.on('delete', (kv) => events.push([kv.key.toString()]));
  const seen = async (count) => within((async () => { while (events.length < count) await sleep(5); })(), `event ${count}`);
  await client.put('js/watched/a').value('before');
  await seen(1);

  const lease = client.lease(10);
  let lost = null;
  lease.on('lost', (error) => { lost = error; });
  await lease.put('js/leased').value('here');
  const lock = client.lock('js/lock').ttl(10);
  await lock.acquire();
  await assert.rejects(client.lock('js/lock').acquire(), EtcdLockFailedError);
  const election = client.election('js', 10);
  const first = election.campaign('first');
  await within(once(first, 'elected'), 'a leader');
  const observer = await election.observe();
  assert.equal(observer.leader(), 'first');
  const second = election.campaign('second');
  let isSecond = false;
  second.on('elected', () => { isSecond = true; });
  second.on('error', (error) => { lost = error; });
  // In line, and watching: a candidate that loses its server before that is not repeated by the client.
  await within(once(second, '_isWaiting'), 'the second in line');
  await (await client.watch().key('js/after').create()).cancel();

  console.log('ready');
  await once(readline.createInterface({ input: process.stdin }), 'line');
  await again(() => client.put('js/probe').value(''));

  await client.put('js/watched/a').value('after');
  await seen(2);
  await client.delete().key('js/watched/a');
  await seen(3);
  assert.deepEqual(events, [['before', undefined], ['after', 'before'], ['js/watched/a']]);
  assert.equal(await client.get('js/leased').string(), 'here');
  await assert.rejects(client.lock('js/lock').acquire(), EtcdLockFailedError);
  await lock.release();
  await client.lock('js/lock').do(async () => {});
  assert.equal(isSecond, false, 'a second leader beside the first');
  await first.resign();
  await within((async () => { while (!isSecond || observer.leader() !== 'second') await sleep(5); })(), 'the next leader');
  assert.equal(lost, null);
  await lease.revoke();
  assert.equal(await client.get('js/leased'), null);
  if (TLS_CA) await assert.rejects(client.get('private').string(), EtcdPermissionDeniedError);
  await second.resign();
  await observer.cancel();
  await watcher.cancel();
  client.close();
}

main().then(() => process.exit(0), (error) => {
  console.error(error);
  process.exit(1);
});
