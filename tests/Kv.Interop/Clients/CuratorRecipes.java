import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceCache;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.HostProvider;
import org.apache.zookeeper.data.Stat;

/**
 * Three Curator clients that use recipes without a pause. The arguments are the connection string and the session timeout in milliseconds.
 *
 * Each line of input is answered with "worked" once every client has finished five more rounds. At the end of the input the program checks the
 * state of all recipes, and that no session was lost. A failed check ends it with exit code 1.
 */
public class CuratorRecipes {
    static final AtomicInteger holders = new AtomicInteger();
    static final Set<Long> counterValues = ConcurrentHashMap.newKeySet();
    static volatile boolean isStopping;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var clients = new ArrayList<Client>();
        for (int number = 0; number < 3; number++) {
            clients.add(new Client(number, arguments[0], Integer.parseInt(arguments[1])));
        }

        clients.forEach(Thread::start);
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            int[] before = clients.stream().mapToInt(client -> client.rounds).toArray();
            await("every client works", () -> clients.stream().allMatch(client -> client.rounds >= before[client.number] + 5));
            System.out.println("worked");
        }

        isStopping = true;
        for (var client : clients) {
            client.join();
        }

        checkRecipes(clients);
        checkEndOfSession(clients);
        System.exit(0);
    }

    static void checkRecipes(List<Client> clients) throws Exception {
        int rounds = clients.stream().mapToInt(client -> client.rounds).sum();
        int disconnections = clients.stream().mapToInt(client -> client.disconnections.get()).sum();
        for (var client : clients) {
            var curator = client.curator;
            curator.getZookeeperClient().getZooKeeper().sync("/", (code, path, context) -> { }, null);
            check("the total counts every round once", client.total() == rounds);
            check("every round has its node", curator.checkExists().forPath("/rounds").getNumChildren() == rounds);
            await("the cache has every round", () -> client.cache.size() == rounds + 1);
            await("the cache has the total", () -> ByteBuffer.wrap(client.cache.get("/rounds").get().getData()).getInt() == rounds);

            // Curator repeats an increment whose reply was lost.
            long counted = client.counter.get().postValue();
            check("the counter is " + counted + " after " + rounds + " rounds", counted >= rounds && counted <= rounds + disconnections);
            check("the session is the same", curator.getZookeeperClient().getZooKeeper().getSessionId() == client.member.getEphemeralOwner());
            check("the ephemeral node is unchanged", client.member.equals(curator.checkExists().forPath("/members/" + client.number)));
            await("all instances are discovered", () -> client.instances.getInstances().size() == 3);
            await("the TTL node expires", () -> curator.checkExists().forPath("/ttl/" + client.number) == null);
            await("the mutex's container is removed", () -> curator.checkExists().forPath("/mutex") == null);
        }

        System.out.println(rounds + " rounds, " + disconnections + " disconnections");
    }

    /** The latch's leader closes its session without releasing anything. */
    static void checkEndOfSession(List<Client> clients) throws Exception {
        await("the latch has one leader", () -> clients.stream().filter(client -> client.latch.hasLeadership()).count() == 1);
        var leader = clients.stream().filter(client -> client.latch.hasLeadership()).findAny().get();
        clients.remove(leader);
        leader.curator.close();
        await("the latch has a new leader", () -> clients.stream().filter(client -> client.latch.hasLeadership()).count() == 1);
        await("the instance is gone", () -> clients.stream().allMatch(client -> client.instances.getInstances().size() == 2));
        System.out.println("mutex, transaction, cache, counter, discovery, TTL, latch");
    }

    static void check(String claim, boolean isTrue) {
        if (!isTrue) {
            throw new AssertionError("not true: " + claim);
        }
    }

    static void await(String claim, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + 90_000_000_000L;
        while (!condition.call()) {
            check(claim, System.nanoTime() < deadline);
            Thread.sleep(20);
        }
    }

    static class Client extends Thread {
        final int number;
        final CuratorFramework curator;
        final AtomicInteger disconnections = new AtomicInteger();
        final Stat member = new Stat();
        final InterProcessMutex mutex;
        final DistributedAtomicLong counter;
        final LeaderLatch latch;
        final CuratorCache cache;
        final ServiceCache<Void> instances;
        volatile int rounds;

        Client(int number, String hosts, int sessionTimeout) throws Exception {
            this.number = number;
            curator = CuratorFrameworkFactory.builder().connectString(hosts).sessionTimeoutMs(sessionTimeout).connectionTimeoutMs(sessionTimeout)
                .retryPolicy(new RetryForever(50))
                .zookeeperFactory((text, timeout, watcher, readOnly) -> new ZooKeeper(text, timeout, watcher, readOnly, new HostsInOrder(hosts, number)))
                .build();
            curator.getConnectionStateListenable().addListener((source, state) -> {
                System.err.println(java.time.LocalTime.now() + " client " + number + " " + state);
                disconnections.addAndGet(state == ConnectionState.SUSPENDED ? 1 : 0);
                if (state == ConnectionState.LOST) {
                    Runtime.getRuntime().halt(1);
                }
            });
            curator.start();
            if (number == 0) {
                curator.create().forPath("/rounds", new byte[4]);
            }

            curator.create().storingStatIn(member).creatingParentsIfNeeded().withMode(CreateMode.EPHEMERAL).forPath("/members/" + number);
            curator.create().withTtl(1000).creatingParentsIfNeeded().withMode(CreateMode.PERSISTENT_WITH_TTL).forPath("/ttl/" + number);
            mutex = new InterProcessMutex(curator, "/mutex");
            counter = new DistributedAtomicLong(curator, "/counter", new RetryForever(5));
            latch = new LeaderLatch(curator, "/latch");
            latch.start();
            cache = CuratorCache.build(curator, "/rounds");
            cache.start();
            ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class).client(curator).basePath("/services")
                .thisInstance(ServiceInstance.<Void>builder().name("web").address("127.0.0.1").port(8000 + number).build()).build();
            discovery.start();
            instances = discovery.serviceCacheBuilder().name("web").build();
            instances.start();
        }

        @Override
        public void run() {
            try {
                while (!isStopping) {
                    mutex.acquire();
                    check("one client holds the mutex", holders.incrementAndGet() == 1);
                    addRound();
                    holders.decrementAndGet();
                    mutex.release();
                    check("the counter gives each value once", counterValues.add(counter.increment().postValue()));
                    rounds++;
                }
            } catch (Exception error) {
                throw new IllegalStateException(error);
            }
        }

        /** Only the mutex protects the total: the transaction does not check its version. */
        void addRound() throws Exception {
            var next = ByteBuffer.allocate(4).putInt(total() + 1).array();
            int disconnectionsBefore = disconnections.get();
            try {
                curator.transaction().forOperations(
                    curator.transactionOp().create().forPath("/rounds/" + number + "-" + rounds, next),
                    curator.transactionOp().setData().forPath("/rounds", next));
            } catch (KeeperException.NodeExistsException error) {
                await("only a lost reply makes Curator repeat a transaction", () -> disconnections.get() > disconnectionsBefore);
            }
        }

        int total() throws Exception {
            return ByteBuffer.wrap(curator.getData().forPath("/rounds")).getInt();
        }
    }

    /** Starts each client on another server, so that every fault hits one of them. */
    static class HostsInOrder implements HostProvider {
        final List<String> hosts;
        int next;

        HostsInOrder(String hosts, int first) {
            this.hosts = Arrays.asList(hosts.split(","));
            next = first;
        }

        @Override
        public int size() {
            return hosts.size();
        }

        @Override
        public InetSocketAddress next(long spinDelay) {
            var parts = hosts.get(next++ % hosts.size()).split(":");
            return new InetSocketAddress(parts[0], Integer.parseInt(parts[1]));
        }

        @Override
        public void onConnected() {
        }

        @Override
        public boolean updateServerList(Collection<InetSocketAddress> servers, InetSocketAddress current) {
            throw new UnsupportedOperationException("the server announced other addresses: " + servers);
        }
    }
}
