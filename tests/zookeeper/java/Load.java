import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/**
 * Load HOST:PORT,... SESSIONS DEPTH: sends requests with ZooKeeper's asynchronous client, DEPTH in flight for each session.
 *
 * <p>Each input line, "set|create|get REQUESTS SECONDS", starts a run that ends at the first of the two limits. The answer is a line
 * "REQUESTS SECONDS". One process serves all runs, so that the client stays compiled. A failed request or a wrong value ends the process.
 */
public class Load {
    private static final int VALUE_BYTES = 100;
    private static final int SESSION_TIMEOUT_MS = 30_000;

    /** A session, and the node that it sets and gets. */
    private record Session(ZooKeeper client, String path) {}

    private final String operation;
    private final String parent;
    private final AtomicLong remaining;
    private final long deadline;
    private final CountDownLatch inFlight;
    private final LongAdder answered = new LongAdder();

    private Load(String operation, String parent, long requests, long deadline, int inFlight) {
        this.operation = operation;
        this.parent = parent;
        this.remaining = new AtomicLong(requests);
        this.deadline = deadline;
        this.inFlight = new CountDownLatch(inFlight);
    }

    public static void main(String[] arguments) throws Exception {
        var sessions = connect(arguments[0].split(","), Integer.parseInt(arguments[1]));
        var depth = Integer.parseInt(arguments[2]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (var line = input.readLine(); line != null; line = input.readLine()) {
            var words = line.split(" ");
            var start = System.nanoTime();
            var deadline = start + (long) (Double.parseDouble(words[2]) * 1e9);
            var run = new Load(words[0], sessions.get(0).path(), Long.parseLong(words[1]), deadline, sessions.size() * depth);
            for (var i = 0; i < depth; i++) {
                sessions.forEach(run::sendNext);
            }
            run.inFlight.await();
            var seconds = (System.nanoTime() - start) / 1e9;
            for (var session : sessions) {
                check(session.path(), session.client().getData(session.path(), false, null));
            }
            System.out.println(run.answered.sum() + " " + seconds);
        }
        for (var session : sessions) {
            session.client().close();
        }
    }

    /** Spreads the sessions evenly. Given all servers, the client would choose at random, and the leader's share would vary between runs. */
    private static List<Session> connect(String[] servers, int count) throws Exception {
        var sessions = new ArrayList<Session>();
        for (var i = 0; i < count; i++) {
            var client = new ZooKeeper(servers[i % servers.length], SESSION_TIMEOUT_MS, event -> {});
            var path = client.create("/load", new byte[0], Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL);
            client.setData(path, valueOf(path, System.nanoTime()), -1);
            sessions.add(new Session(client, path));
        }
        return sessions;
    }

    private void sendNext(Session session) {
        if (System.nanoTime() - deadline >= 0 || remaining.getAndDecrement() <= 0) {
            inFlight.countDown();
            return;
        }
        var client = session.client();
        switch (operation) {
            case "set" -> client.setData(session.path(), valueOf(session.path(), System.nanoTime()), -1,
                (code, path, context, stat) -> onAnswer(session, code), null);
            case "get" -> client.getData(session.path(), false, (code, path, context, data, stat) -> {
                if (code == 0) {
                    check(path, data);
                }
                onAnswer(session, code);
            }, null);
            case "create" -> client.create(parent + "/n", valueOf(parent, System.nanoTime()), Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL,
                (code, path, context, name) -> onAnswer(session, code), null);
            default -> throw new IllegalArgumentException("The operation must be set, create or get, not " + operation);
        }
    }

    /** The number of the write, and bytes that follow from it and from the path. */
    private static byte[] valueOf(String path, long write) {
        var value = new byte[VALUE_BYTES];
        new SplittableRandom(31 * write + path.hashCode()).nextBytes(value);
        return ByteBuffer.wrap(value).putLong(write).array();
    }

    private static void check(String path, byte[] value) {
        if (value.length != VALUE_BYTES || !Arrays.equals(value, valueOf(path, ByteBuffer.wrap(value).getLong()))) {
            System.err.println("The value of " + path + " is wrong");
            System.exit(1);
        }
    }

    private void onAnswer(Session session, int code) {
        if (code != 0) {
            System.err.println(operation + " failed: " + KeeperException.Code.get(code));
            System.exit(1);
        }
        answered.increment();
        sendNext(session);
    }
}
