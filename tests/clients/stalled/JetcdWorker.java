// A worker of stalled_test.py: jetcd with its default settings.
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;

ByteSequence bytes(String text) {
  return ByteSequence.from(text, UTF_8);
}

void main() throws Exception {
  var builder = Client.builder()
      .endpoints(Arrays.stream(System.getenv("ENDPOINTS").split(",")).map(one -> "http://" + one).toArray(String[]::new));
  if (System.getenv("AUTH_USER") != null) {
    builder.user(bytes(System.getenv("AUTH_USER"))).password(bytes(System.getenv("AUTH_PASSWORD")));
  }
  var client = builder.build();
  long lease = client.getLeaseClient().grant(Long.parseLong(System.getenv("TTL"))).get().getID();
  client.getLeaseClient().keepAlive(lease, Observers.observer(_ -> {}));
  var lock = client.getLockClient().lock(bytes("worker"), lease).get();
  var revisions = new LinkedBlockingQueue<Long>();
  client.getWatchClient().watch(bytes("cycle"), WatchOption.builder().withRevision(1).build(),
      response -> response.getEvents().forEach(event -> revisions.add(event.getKeyValue().getModRevision())));
  IO.println(lock.getKey().toString(UTF_8));
  while (true) {
    try {
      long written = client.getKVClient().put(bytes("cycle"), bytes("")).get(5, SECONDS).getHeader().getRevision();
      while (Objects.requireNonNull(revisions.poll(5, SECONDS), "the watch is silent") < written) {}
      IO.println("ok");
    } catch (Exception error) {
      IO.println(error);
    }
    Thread.sleep(20);
  }
}
