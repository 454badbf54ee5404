import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.server.ServerCnxn;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** Starts a server process where a test would start a server in its own JVM. The data is in the test's folder, so it survives a restart. */
public class Outside extends ServerCnxnFactory {
    private static final int STOP_SECONDS = 30;

    private InetSocketAddress address;
    private Process process;

    @Override
    public void configure(InetSocketAddress address, int maxConnections, int backlog, boolean secure) {
        this.address = address;
    }

    @Override
    public void startup(ZooKeeperServer unstarted, boolean startServer) throws IOException {
        var folder = new File(unstarted.getTxnLogFactory().getSnapDir().getParentFile(), "outside");
        var port = Integer.toString(address.getPort());
        process = new ProcessBuilder(System.getProperty("outside.script"), System.getProperty("outside.server"), folder.getPath(), port)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(new File(System.getProperty("outside.log"))))
            .start();
    }

    @Override
    public void shutdown() {
        if (process == null) {
            return;
        }
        process.destroy();
        if (process.onExit().completeOnTimeout(null, STOP_SECONDS, TimeUnit.SECONDS).join() == null) {
            process.destroyForcibly();
            throw new IllegalStateException("The server did not stop within " + STOP_SECONDS + " s of SIGTERM.");
        }
    }

    @Override
    public int getLocalPort() {
        return address.getPort();
    }

    @Override
    public InetSocketAddress getLocalAddress() {
        return address;
    }

    // The base class requires the rest. The client tests do not depend on it.
    @Override public void start() {}
    @Override public void join() {}
    @Override public void reconfigure(InetSocketAddress address) {}
    @Override public void closeAll(ServerCnxn.DisconnectReason reason) {}
    @Override public void resetAllConnectionStats() {}
    @Override public void setMaxClientCnxnsPerHost(int max) {}
    @Override public int getMaxClientCnxnsPerHost() { return 0; }
    @Override public int getSocketListenBacklog() { return -1; }
    @Override public Iterable<ServerCnxn> getConnections() { return List.of(); }
    @Override public Iterable<Map<String, Object>> getAllConnectionInfo(boolean brief) { return List.of(); }
}
