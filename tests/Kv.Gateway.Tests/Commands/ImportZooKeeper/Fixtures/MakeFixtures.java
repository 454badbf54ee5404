import static org.apache.zookeeper.CreateMode.*;
import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.net.InetSocketAddress;
import java.nio.file.*;
import java.util.*;
import org.apache.zookeeper.*;
import org.apache.zookeeper.data.*;
import org.apache.zookeeper.server.*;
import org.apache.zookeeper.server.persistence.SnapStream;

/**
 * Has a real ZooKeeper write the files in this folder. They were made with 3.8.0:
 *
 *   rm -r version-2 compressed; java -cp /usr/share/java/zookeeper.jar:/usr/share/java/snappy-java.jar MakeFixtures.java
 *
 * tree.txt is the tree as a client reads it after the session with the ephemeral nodes was closed.
 */
public class MakeFixtures {
    static ZooKeeper zk;

    static class Server extends ZooKeeperServer {
        Server(Path data) throws Exception { super(data.toFile(), data.toFile(), 2000); }

        void sweep() throws Exception { new ContainerManager(getZKDatabase(), firstProcessor, 60000, 10000).checkContainers(); }
    }

    public static void main(String[] arguments) throws Exception {
        System.setProperty("zookeeper.extendedTypesEnabled", "true");
        System.setProperty("zookeeper.preAllocSize", "1");
        System.setProperty("zookeeper.skipACL", "yes");
        System.setProperty("zookeeper.authProvider.1", "org.apache.zookeeper.server.auth.KeyAuthenticationProvider");
        var data = Files.createTempDirectory("zookeeper");
        var server = new Server(data);
        var listener = ServerCnxnFactory.createFactory(new InetSocketAddress("127.0.0.1", 0), 10);
        listener.startup(server);
        var address = "127.0.0.1:" + listener.getLocalPort();
        zk = new ZooKeeper(address, 30000, event -> { });

        write("/old", server, address);
        zk.setACL("/", Arrays.asList(new ACL(31, new Id("ip", "10.0.0.0/8")), new ACL(5, ZooDefs.Ids.ANYONE_ID_UNSAFE)), -1);
        create("/zookeeper/quota/old", PERSISTENT);
        zk.create("/zookeeper/quota/old/zookeeper_limits", "count=99,bytes=-1".getBytes(), OPEN_ACL_UNSAFE, PERSISTENT);
        server.getZKDatabase().rollLog();
        for (var mode : SnapStream.StreamMode.values()) {
            SnapStream.setStreamMode(mode);
            server.takeSnapshot();
        }

        write("/new", server, address);
        zk.setData("/old/text", "changed".getBytes(), -1);
        zk.setData("/", "root".getBytes(), -1);
        zk.delete("/old/empty", -1);
        create("/zookeeper/own", PERSISTENT);

        var reader = new ZooKeeper(address, 30000, event -> { });
        reader.exists("/", false);
        for (var file : data.resolve("version-2").toFile().listFiles()) {
            var folder = Files.createDirectories(Path.of(file.getName().matches(".*\\.(gz|snappy)") ? "compressed" : "version-2"));
            Files.copy(file.toPath(), folder.resolve(file.getName()));
        }

        zk.close();
        zk = reader;
        var lines = new ArrayList<String>();
        dump("/", lines);
        Files.write(Path.of("tree.txt"), lines);
        System.exit(0);
    }

    static void write(String top, Server server, String address) throws Exception {
        create(top, PERSISTENT);
        zk.create(top + "/null", null, OPEN_ACL_UNSAFE, PERSISTENT);
        zk.create(top + "/empty", new byte[0], OPEN_ACL_UNSAFE, PERSISTENT, new Stat());
        zk.create(top + "/gr\u00f6\u00dfe \u65e5", new byte[] { 0, -1, 0x42 }, OPEN_ACL_UNSAFE, PERSISTENT);
        zk.setData(create(top + "/text", PERSISTENT), "second".getBytes(), 0);
        zk.setACL(top + "/text", Arrays.asList(new ACL(31, new Id("digest", "ann:c2VjcmV0")), new ACL(1, new Id("key", "7"))), 0);
        create(top + "/queue", PERSISTENT);
        zk.delete(create(top + "/queue/n", PERSISTENT_SEQUENTIAL), -1);
        create(top + "/queue/n", PERSISTENT_SEQUENTIAL);
        create(top + "/queue/lock", EPHEMERAL_SEQUENTIAL);
        create(top + "/container", CONTAINER);
        create(top + "/container/child", PERSISTENT);
        zk.create(top + "/ttl", null, OPEN_ACL_UNSAFE, PERSISTENT_WITH_TTL, null, (1L << 40) - 1);
        zk.multi(List.of(
            Op.check(top, 0), Op.create(top + "/multi", null, OPEN_ACL_UNSAFE, PERSISTENT), Op.delete(top + "/multi", 0),
            Op.create(top + "/multi", null, OPEN_ACL_UNSAFE, CONTAINER), Op.setData(top + "/multi", new byte[] { 1 }, 0)));
        fail(() -> zk.multi(List.of(Op.create(top + "/failed", null, OPEN_ACL_UNSAFE, PERSISTENT), Op.check(top, 9), Op.delete(top + "/null", -1))));
        fail(() -> create(top, PERSISTENT));

        create(top + "/swept", CONTAINER);
        try (var other = new ZooKeeper(address, 30000, event -> { })) {
            other.create(top + "/swept/closed", null, OPEN_ACL_UNSAFE, EPHEMERAL);
        }

        server.sweep();
        while (zk.exists(top + "/swept", false) != null) {
            Thread.sleep(10);
        }
    }

    static String create(String path, CreateMode mode) throws Exception { return zk.create(path, new byte[] { 'x' }, OPEN_ACL_UNSAFE, mode); }

    static void fail(java.util.concurrent.Callable<?> request) throws Exception {
        try {
            request.call();
        } catch (KeeperException expected) {
            return;
        }

        throw new IllegalStateException("the request has succeeded");
    }

    static void dump(String path, List<String> lines) throws Exception {
        if (path.equals("/zookeeper/quota") || path.equals("/zookeeper/config")) {
            return;
        }

        var stat = new Stat();
        var data = zk.getData(path, false, stat);
        var acl = zk.getACL(path, null).stream().map(one -> one.getPerms() + ":" + one.getId().getScheme() + ":" + one.getId().getId()).toList();
        lines.add(String.join("|", path, data == null ? "null" : HexFormat.of().formatHex(data), String.join(",", acl), stat.toString().trim()));
        for (var name : new TreeSet<>(zk.getChildren(path, false))) {
            dump((path.equals("/") ? "" : path) + "/" + name, lines);
        }
    }
}
