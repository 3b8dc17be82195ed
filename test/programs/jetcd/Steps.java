// The steps of jetcd.ts. Each line of the input names a method.
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import java.io.File;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;

public class Steps {
  static final int WAIT_SECONDS = 60;
  static final long TTL = 600;
  static final ByteSequence COUNTER = bytes("java/counter");
  static final ByteSequence LOCK = bytes("java/lock");

  final Client client;
  final KV kv;
  final BlockingQueue<Long> watchedVersions = new LinkedBlockingQueue<>();
  long written;
  long received;
  long lease;
  ByteSequence heldKey;

  Steps(String urls, String user, String password, String ca, String cert, String key) throws Exception {
    client = Client.builder()
        .endpoints(urls.split(","))
        .authority("localhost")
        .user(bytes(user))
        .password(bytes(password))
        .sslContext(tls -> tls.trustManager(new File(ca)).keyManager(new File(cert), new File(key)))
        .build();
    kv = client.getKVClient();
  }

  public static void main(String[] args) {
    try {
      var steps = new Steps(args[0], args[1], args[2], args[3], args[4], args[5]);
      var input = new Scanner(System.in);
      for (int number = 1; input.hasNextLine(); number++) {
        Steps.class.getDeclaredMethod(input.nextLine()).invoke(steps);
        System.out.println("call " + number + " returned");
      }
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
    // The client's threads would keep the process alive.
    System.exit(0);
  }

  void useKeys() throws Exception {
    var key = bytes("java/key");
    var isNew = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.version(0));
    for (var isFirst : new boolean[] {true, false}) {
      var put = Op.put(key, bytes("first: " + isFirst), PutOption.DEFAULT);
      equal(await(kv.txn().If(isNew).Then(put).commit()).isSucceeded(), isFirst);
    }
    equal(await(kv.get(key)).getKvs().get(0).getValue(), bytes("first: true"));
    equal(await(kv.delete(key)).getDeleted(), 1L);
    var refusal = await(kv.get(bytes("other/key")).handle((response, error) -> String.valueOf(error)));
    if (!refusal.contains("permission denied")) throw new AssertionError(refusal);
  }

  void watchAndLock() throws Exception {
    client.getWatchClient().watch(COUNTER, WatchOption.builder().withRevision(1).build(), response ->
        response.getEvents().forEach(event -> watchedVersions.add(event.getKeyValue().getVersion())));
    lease = await(client.getLeaseClient().grant(TTL)).getID();
    heldKey = await(client.getLockClient().lock(LOCK, lease)).getKey();
  }

  void write() throws Exception {
    for (var put : Stream.generate(() -> kv.put(COUNTER, bytes(""))).limit(16).toList()) {
      await(put);
      written++;
    }
  }

  void hasLostNothing() throws Exception {
    equal(await(kv.get(COUNTER)).getKvs().get(0).getVersion(), written);
    while (received < written) equal(watchedVersions.poll(WAIT_SECONDS, SECONDS), ++received);
    equal(await(client.getLeaseClient().keepAliveOnce(lease)).getTTL(), TTL);
    equal(await(kv.get(heldKey)).getCount(), 1L);
  }

  void passLock() throws Exception {
    var rivalLease = await(client.getLeaseClient().grant(TTL)).getID();
    var rival = client.getLockClient().lock(LOCK, rivalLease);
    var released = await(client.getLockClient().unlock(heldKey)).getHeader().getRevision();
    equal(await(rival).getHeader().getRevision() >= released, true);
    heldKey = await(rival).getKey();
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  static <T> T await(CompletableFuture<T> outcome) throws Exception {
    return outcome.get(WAIT_SECONDS, SECONDS);
  }

  static void equal(Object actual, Object expected) {
    if (!expected.equals(actual)) throw new AssertionError(actual + " instead of " + expected);
  }
}
